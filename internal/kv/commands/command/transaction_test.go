package command_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/seeds"
)

// transactionOf builds a transaction from command lines.
func transactionOf(t testing.TB, lines ...string) *command.Transaction {
	tx := new(command.Transaction)
	for _, line := range lines {
		args := catalogtest.Args(line)
		spec := catalog.Commands.Executable(args)
		require.NotNil(t, spec, line)
		tx.Add(spec, args, 2)
	}
	return tx
}

// watchKeys simulates WATCH.
func watchKeys(t testing.TB, c *command.Context, keys ...string) []command.Watched {
	args := catalogtest.Args("ringkv.watch " + strings.Join(keys, " "))
	call := command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)
	call.Run(c)
	state, ok := command.Integers(call.Out.Buf)
	require.True(t, ok)
	var out []command.Watched
	for i, k := range keys {
		out = append(out, command.Watched{Key: []byte(k), Token: uint64(state[0])<<1 | uint64(state[1+i])})
	}
	return out
}

// execTransaction executes a transaction as a replica would and returns its reply.
func execTransaction(t testing.TB, c *command.Context, tx *command.Transaction, watched []command.Watched) string {
	spec, args := tx.Command(watched)
	var r command.Reply
	if spec.IsWrite() {
		require.NoError(t, catalog.Commands.Apply(c, args, &r))
	} else {
		call := command.NewCall(spec, args, 2)
		call.Run(c)
		r = call.Out
	}
	return strings.ReplaceAll(string(r.Buf), "\r\n", " ")
}

func TestTransactionRunsInOrderAndContinuesAfterError(t *testing.T) {
	c := catalogtest.NewContext()
	tx := transactionOf(t, "SET {k}a 1", "INCR {k}a", "SET {k}b x", "INCR {k}b", "MGET {k}a {k}b {k}c", "DEL {k}b", "GET {k}b")
	require.Equal(t, "*7 +OK :2 +OK -ERR value is not an integer or out of range *3 $1 2 $1 x $-1 :1 $-1 ", execTransaction(t, c, tx, nil))
	require.Equal(t, "*2 $1 2 :0 ", execTransaction(t, c, transactionOf(t, "GET {k}a", "EXISTS {k}b"), nil))
}

func TestTransactionIsDenyOOMOnlyIfItMayGrow(t *testing.T) {
	for line, want := range map[string]string{"SET k v": "ringkv.exec", "DEL k": "ringkv.execfree", "GET k": "ringkv.execread"} {
		spec, _ := transactionOf(t, "GET k", line, "GET k").Command(nil)
		require.Equal(t, want, spec.Name)
	}
	spec, args := new(command.Transaction).Command([]command.Watched{{Key: []byte("k")}})
	require.Equal(t, "ringkv.execread", spec.Name, "a transaction that only watches keys is a read")
	require.Equal(t, "k", string(args[2]))
}

func TestChangedWatchedKeyAbortsTransaction(t *testing.T) {
	for _, test := range []struct {
		name          string
		before, after []string
		later         int64 // elapsed milliseconds
		stops         bool
	}{
		{name: "nothing happened", before: []string{"SET k v"}},
		{name: "absent key is unchanged"},
		{name: "read", before: []string{"SET k v"}, after: []string{"GET k", "GETEX k", "TTL k"}},
		{name: "set", before: []string{"SET k v"}, after: []string{"SET k v"}, stops: true},
		{name: "created", after: []string{"SET k v"}, stops: true},
		{name: "deleted", before: []string{"SET k v"}, after: []string{"DEL k"}, stops: true},
		{name: "created and deleted", after: []string{"SET k v", "DEL k"}, stops: true},
		{name: "created and expired", after: []string{"SET k v PX 5"}, later: 10, stops: true},
		{name: "created, expired and reclaimed", after: []string{"SET k v PX 5"}, later: 10, stops: true},
		{name: "created and flushed", after: []string{"SET k v", "FLUSHALL"}, stops: true},
		{name: "deleted and recreated", before: []string{"SET k v"}, after: []string{"DEL k", "SET k v"}, stops: true},
		{name: "flushed", before: []string{"SET k v"}, after: []string{"FLUSHALL"}, stops: true},
		{name: "an absent key, flushed", before: []string{"SET o v"}, after: []string{"FLUSHALL"}},
		{name: "expiry changed", before: []string{"SET k v"}, after: []string{"EXPIRE k 100"}, stops: true},
		{name: "expired", before: []string{"SET k v PX 5"}, later: 10, stops: true},
		{name: "was expired already", before: []string{"SET k v PXAT 1700000000005"}, later: 0, after: nil},
		{name: "another key", before: []string{"SET k v", "SET o v"}, after: []string{"SET o w", "DEL o"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := catalogtest.NewContext()
			for _, line := range test.before {
				catalogtest.Run(t, c, strings.Fields(line)...)
			}
			if test.name == "was expired already" {
				c.Now += 10
			}
			watched := watchKeys(t, c, "k")
			for _, line := range test.after {
				catalogtest.Run(t, c, strings.Fields(line)...)
			}
			c.Now += test.later
			if test.name == "was expired already" || strings.HasSuffix(test.name, "removed") {
				var r command.Reply
				require.NoError(t, catalog.Commands.Apply(c, catalogtest.Args("ringkv.expire k"), &r))
				require.Equal(t, ":1\r\n", string(r.Buf))
			}
			want := "*1 +OK "
			if test.stops {
				want = "*-1 "
			}
			before := c.Store.Hash()
			require.Equal(t, want, execTransaction(t, c, transactionOf(t, "SET x y"), watched))
			if test.stops {
				require.Equal(t, before, c.Store.Hash(), "an aborted transaction changes nothing")
			}
			if !test.stops {
				require.Equal(t, "*0 ", execTransaction(t, c, new(command.Transaction), watched), "an empty transaction with watched keys succeeds")
			}
		})
	}
}

// A transaction logged by a newer version must stop the replica rather than make it diverge.
func TestUnsupportedTransactionIsNotApplied(t *testing.T) {
	good := func() [][]byte {
		_, args := transactionOf(t, "SET k v").Command(nil)
		return args
	}
	with := func(commands ...string) [][]byte {
		program := []byte{0}
		for _, line := range commands {
			program = batch.AppendCommand(program, catalogtest.Args(line))
		}
		return [][]byte{[]byte("ringkv.exec"), program, []byte("k")}
	}
	for name, args := range map[string][][]byte{
		"unknown command":   with("2 SETNEW k v"),
		"no command":        with("2"),
		"wrong arity":       with("2 SET k"),
		"internal command":  with("2 ringkv.expire k"),
		"a transaction":     with("2 ringkv.exec x k"),
		"all partitions":    with("2 FLUSHALL"),
		"connection":        with("2 PING"),
		"long protocol":     with("22 SET k v"),
		"empty program":     {[]byte("ringkv.exec"), nil, []byte("k")},
		"too many watched":  {[]byte("ringkv.exec"), []byte{2, 1, 1}, []byte("k")},
		"missing token":     {[]byte("ringkv.exec"), []byte{1}, []byte("k")},
		"cut off":           {[]byte("ringkv.exec"), good()[1][:5], []byte("k")},
		"write in the read": append([][]byte{[]byte("ringkv.execread")}, good()[1:]...),
		"no program":        good()[:1],
	} {
		c := catalogtest.NewContext()
		var r command.Reply
		require.Nil(t, catalog.Commands.Executable(args), name)
		require.True(t, errors.Is(catalog.Commands.Apply(c, args, &r), command.ErrNotApplicable), name)
		require.Zero(t, c.Store.Revision(), name)
	}
	require.NotNil(t, catalog.Commands.Executable(good()))
}

// A transaction that cannot be applied would stop every replica of its partition, so anything that a client can queue,
// valid or not, must be applicable.
func TestAnyQueuedCommandCanBeApplied(t *testing.T) {
	rng := seeds.Rand(t)
	odd := []string{"", "0", "1", "-1", "2", "9223372036854775807", "x", "k", "{k}", "NX", "EX", "GET", "\xff\x00", "u8", "AND"}
	var specs []*command.Spec
	for id := range catalog.Commands.NumSpecs() {
		if s := catalog.Commands.ByID(id); s.Flags&command.Internal == 0 && s.FitsTransaction() {
			specs = append(specs, s)
		}
	}
	require.Greater(t, len(specs), 30)
	for range 20_000 {
		tx := new(command.Transaction)
		for range 1 + rng.IntN(3) {
			spec := specs[rng.IntN(len(specs))]
			n := spec.Arity
			if n < 0 {
				n = -n + rng.IntN(4)
			}
			var args [][]byte
			for _, part := range strings.Split(spec.FullName, "|") {
				args = append(args, []byte(part))
			}
			for len(args) < n {
				args = append(args, []byte(odd[rng.IntN(len(odd))]))
			}
			tx.Add(spec, args, uint8(2+rng.IntN(2)))
		}
		spec, args := tx.Command(nil)
		require.Equal(t, spec, catalog.Commands.Executable(args), "%q", args)
	}
}

func FuzzTransaction(f *testing.F) {
	_, args := transactionOf(f, "SET k v", "GET k", "DEL k").Command([]command.Watched{{Key: []byte("k"), Token: 300}})
	f.Add(args[1], "k", "k")
	f.Fuzz(func(t *testing.T, program []byte, first, second string) {
		for _, name := range []string{"ringkv.exec", "ringkv.execfree", "ringkv.execread"} {
			args := [][]byte{[]byte(name), program, []byte(first), []byte(second)}
			a, b := catalogtest.NewContext(), catalogtest.NewContext()
			var two, three command.Reply
			three.Proto = 3
			if spec := catalog.Commands.Executable(args); spec == nil || mentionsCommand(program, "setrange", "setbit", "bitfield") {
				continue
			} else if !spec.IsWrite() {
				call := command.NewCall(spec, args, 2)
				call.Run(a)
				require.Zero(t, a.Store.Revision(), "a read-only transaction writes nothing")
				two = call.Out
			} else {
				require.NoError(t, catalog.Commands.Apply(a, args, &two))
				require.NoError(t, catalog.Commands.Apply(b, args, &three))
				require.Equal(t, a.Store.Hash(), b.Store.Hash(), "the state does not depend on the protocol")
			}
			size, ok := command.ReplySize(two.Buf)
			require.True(t, ok && size == len(two.Buf), "%q", two.Buf)
		}
	})
}

// mentionsCommand reports whether program mentions one of the named commands, which may allocate half a gigabyte.
func mentionsCommand(program []byte, names ...string) bool {
	for _, n := range names {
		if strings.Contains(strings.ToLower(string(program)), n) {
			return true
		}
	}
	return false
}

func BenchmarkTransaction(b *testing.B) {
	c := catalogtest.NewContext()
	tx := new(command.Transaction)
	for i := range 4 {
		tx.Add(catalog.Commands.Lookup([]byte("set")), catalogtest.Args(fmt.Sprintf("SET {k}%d value", i)), 2)
	}
	_, args := tx.Command(nil)
	var r command.Reply
	b.ReportAllocs()
	for b.Loop() {
		r.Reset()
		if err := catalog.Commands.Apply(c, args, &r); err != nil {
			b.Fatal(err)
		}
	}
}
