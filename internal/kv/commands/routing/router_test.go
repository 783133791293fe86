package routing_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

func TestMergedRepliesMatchSinglePartition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		one, many := catalogtest.NewCluster(1), catalogtest.NewCluster(rapid.SampledFrom([]uint32{2, 16}).Draw(t, "partitions"))
		key := rapid.Custom(func(t *rapid.T) string { return fmt.Sprintf("k%d", rapid.IntRange(0, 30).Draw(t, "k")) })
		for range rapid.IntRange(1, 20).Draw(t, "commands") {
			keys := rapid.SliceOfN(key, 1, 10).Draw(t, "keys")
			line := rapid.SampledFrom([]string{"MGET", "DEL", "UNLINK", "EXISTS", "TOUCH", "MSETEX", "DBSIZE", "GET"}).Draw(t, "name")
			switch line {
			case "MSETEX":
				line += fmt.Sprintf(" %d", len(keys))
				for i, k := range keys {
					line += fmt.Sprintf(" %s w%d", k, i)
				}
				line += rapid.SampledFrom([]string{"", " EX 100", " KEEPTTL", " EX 0", " FOO"}).Draw(t, "options")
			case "GET":
				line += " " + keys[0]
			case "DBSIZE":
			default:
				line += " " + strings.Join(keys, " ")
			}
			proto := rapid.SampledFrom([]uint8{2, 3}).Draw(t, "proto")
			a, b := catalogtest.Call(t, line), catalogtest.Call(t, line)
			a.Out.Proto, b.Out.Proto = proto, proto
			require.Equal(t, one.Do(a), many.Do(b), line)
		}
	})
}

func TestPartialWriteErrorIsNotRetriable(t *testing.T) {
	const unavailable, unknown = command.ClusterDown + " there is no leader", command.UnknownResult + " nobody knows"
	c := catalogtest.NewCluster(16)
	for _, test := range []struct {
		line string
		fail func(part int) string // "" runs the part
		want string
	}{
		{"MSETEX 3 a 1 b 2 c 3", func(int) string { return unavailable }, "-" + unavailable},
		{"MSETEX 3 a 1 b 2 c 3", func(i int) string { return []string{"", unavailable, ""}[i] },
			"-UNKNOWNRESULT some of the keys were written, others were not: " + unavailable},
		{"MSETEX 3 a 1 b 2 c 3", func(i int) string { return []string{"", command.ErrOOM, ""}[i] },
			"-UNKNOWNRESULT some of the keys were written, others were not: " + command.ErrOOM},
		{"DEL a b c", func(i int) string { return []string{"DISKFULL no space", "", ""}[i] },
			"-UNKNOWNRESULT some of the keys were written, others were not: DISKFULL no space"},
		{"MSETEX 3 a 1 b 2 c 3", func(int) string { return command.ErrOOM }, "-" + command.ErrOOM},
		{"MSETEX 3 a 1 b 2 c 3", func(i int) string { return []string{unavailable, unknown, command.ErrOOM}[i] }, "-" + unknown},
		{"MGET a b c", func(i int) string { return []string{"", unavailable, ""}[i] }, "-" + unavailable},
	} {
		call := catalogtest.Call(t, test.line)
		parts := c.Router.Route(nil, call)
		require.Len(t, parts, 3, "the keys must map to three partitions")
		routing.Gather(call, parts)
		for i, p := range parts {
			if e := test.fail(i); e != "" {
				p.Call.Fail(e)
				continue
			}
			p.Call.Run(c.Stores[p.Partition])
			p.Call.Finish()
		}
		require.Equal(t, test.want+"\r\n", string(call.Wait()), test.line)
	}
}

func TestInvalidCallIsRejectedBeforeSplitting(t *testing.T) {
	c := catalogtest.NewCluster(16)
	require.Equal(t, "-ERR wrong number of arguments for 'mset' command\r\n", c.Do(catalogtest.Call(t, "MSET a 1 b 2 c")))
	require.Equal(t, ":0\r\n", c.Do(catalogtest.Call(t, "DBSIZE")))
}

func TestInterdependentKeysNeedATransaction(t *testing.T) {
	c := catalogtest.NewCluster(16)
	for _, line := range []string{
		"MSETNX a 1 b 2", "MSETEX 2 a 1 b 2 NX", "MSETEX 2 a 1 b 2 EX 10 xx", "RENAME a b", "RENAMENX a b", "COPY a b", "LCS a b", "BITOP OR a b",
		"BITOP OR a a b",
	} {
		call := catalogtest.Call(t, line)
		require.Equal(t, []routing.Part{{Partition: routing.MultiPartition, Call: call}}, c.Router.Route(nil, call), line)
	}
	require.Equal(t, ":1\r\n", c.Do(catalogtest.Call(t, "MSETEX 3 a 1 b 2 c 3 EX 10")))
	require.Equal(t, "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n", c.Do(catalogtest.Call(t, "MGET a b c")))
	require.Equal(t, ":10\r\n", c.Do(catalogtest.Call(t, "TTL c")))
	require.Equal(t, "-ERR syntax error\r\n", c.Do(catalogtest.Call(t, "MSETEX 2 a 1 b 2 FOO")))
	require.Equal(t, "-ERR wrong number of key-value pairs\r\n", c.Do(catalogtest.Call(t, "MSETEX 3 a 1 b 2")))
}

// TestSinglePartitionAllowsCrossSlotKeys checks that with a single partition, atomic commands accept keys in any slots, except
// from cluster clients.
func TestSinglePartitionAllowsCrossSlotKeys(t *testing.T) {
	c := catalogtest.NewCluster(1)
	require.Equal(t, ":1\r\n", c.Do(catalogtest.Call(t, "MSETNX a 1 b 2")))
	require.Equal(t, "+OK\r\n", c.Do(catalogtest.Call(t, "RENAME a c")))
	call := catalogtest.Call(t, "RENAME c b")
	call.Cluster = true
	require.Equal(t, "-"+command.ErrCrossSlot+"\r\n", c.Do(call))
}

func TestRoutingOneKeyAllocatesNothing(t *testing.T) {
	r, call := catalogtest.Router(16), catalogtest.Call(t, "GET k")
	parts := make([]routing.Part, 0, 1)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		call.Reset(call.Spec, call.Args, 2)
		parts = r.Route(parts, call)
		routing.Gather(call, parts)
	}))
}

func TestTransactionInOneSlotGoesToItsPartition(t *testing.T) {
	router := routing.Router{Partitions: 16, Slot: func(key []byte) uint16 { return uint16(key[0]) }, Partition: func(slot uint16) uint32 {
		return uint32(slot) % 16
	}}
	for _, test := range []struct {
		lines   []string
		watched string
		ok      bool
	}{
		{lines: []string{"SET a1 v", "DEL a2 a3"}, watched: "a4", ok: true},
		{lines: []string{"SET a1 v", "SET b1 v"}},
		{lines: []string{"MSET a1 v b1 v"}},
		{lines: []string{"SET a1 v"}, watched: "b1"},
		{watched: "a1", ok: true},
	} {
		var watched []command.Watched
		if test.watched != "" {
			watched = []command.Watched{{Key: []byte(test.watched)}}
		}
		var tx command.Transaction
		for _, line := range test.lines {
			queued := catalogtest.Call(t, line)
			tx.Add(queued.Spec, queued.Args, 2)
		}
		spec, args := tx.Command(watched)
		call := command.NewCall(spec, args, 2)
		parts := router.Route(nil, call)
		require.Len(t, parts, 1)
		if test.ok {
			require.EqualValues(t, 'a'%16, parts[0].Partition)
		} else {
			require.EqualValues(t, uint32(routing.MultiPartition), parts[0].Partition)
		}
	}
}
