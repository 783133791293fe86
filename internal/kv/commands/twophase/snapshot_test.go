package twophase_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// read runs a request as a leader does whose unapplied writes date from inFlightSince, or that has none if that is 0.
func (tp *twoPartitions) read(r twophase.Request, inFlightSince int64) *command.Call {
	c, at := command.NewCall(r.Spec, r.Args, 2), tp.at[r.Partition]
	c.InFlightSince = inFlightSince
	new(command.ContextPool).Read(c, at.Store, at.Now, r.Partition, 1, at.Databases)
	return c
}

// readSince returns the request for the first partition's part of a read.
func (tp *twoPartitions) readSince(since twophase.Stamp, line string) twophase.Request {
	var tx command.Transaction
	for _, c := range []*command.Call{catalogtest.Call(tp.t, line), catalogtest.Call(tp.t, "GET b")} {
		tx.Add(c.Spec, c.Args, 2)
	}
	spec, args := tx.Command(nil)
	p := twophase.NewPlan(&tp.router, command.NewCall(spec, args, 2), command.Lock{ID: id})
	return p.ReadSince(p.Participants[0], since)
}

func (tp *twoPartitions) snapshot(since twophase.Stamp, line string) twophase.Snapshot {
	s, ok := twophase.ParseSnapshot(twophase.ResultOf(tp.read(tp.readSince(since, line), 0)))
	require.True(tp.t, ok)
	return s
}

func (tp *twoPartitions) run(lines string) {
	for line := range strings.SplitSeq(lines, "; ") {
		if ms, ok := strings.CutPrefix(line, "wait "); ok {
			n, err := strconv.ParseInt(ms, 10, 64)
			require.NoError(tp.t, err)
			tp.at[0].Now += n
		} else {
			require.NotRegexp(tp.t, "^-", catalogtest.Run(tp.t, tp.at[0], strings.Fields(line)...), line)
		}
	}
}

func TestReadReportsWhetherItsKeysHaveChanged(t *testing.T) {
	const fields = "HSET a f 1 g 1 h 1; HPEXPIRE a 10 FIELDS 1 f; HPEXPIRE a 20 FIELDS 1 g"
	for _, test := range []struct {
		before, between string
		want            bool
	}{
		{"SET a 1", "SET a2 1; DEL a2; wait 100", false},
		{"SET a2 1", "DEL a2", false},
		{`SET a ""`, "SET a 1", true},
		{"SET a 1", "DEL a", true},
		{"SET a2 1", "SET a 1; DEL a", true},
		{"SET a 1", "RENAME a a2", true},
		{"SET a 1", "FLUSHALL", true},
		{"RPUSH a 1 2", "LPOP a", true},
		{"SET a 1 PX 10", "wait 10", false},
		{"SET a 1 PX 10", "wait 11", true},
		{"SET a 1 PX 10; wait 11", "wait 1", false},
		{fields, "wait 10", false},
		{fields, "wait 11", true},
		{fields + "; wait 11", "wait 9", false},
		{fields + "; wait 11", "wait 10", true},
	} {
		tp := newTwoPartitions(t)
		tp.run(test.before)
		first := tp.snapshot(twophase.Stamp{}, "EXISTS a")
		require.True(t, first.HasChanged, "there was no stamp")
		tp.run(test.between)
		second := tp.snapshot(first.Stamp, "EXISTS a")
		require.Equal(t, test.want, second.HasChanged, "%+v", test)
		require.False(t, tp.snapshot(second.Stamp, "EXISTS a").HasChanged, "%+v", test)
	}
}

func TestBatchAnswersOnlyTheReadsThatDelayNoOthers(t *testing.T) {
	tp := newTwoPartitions(t)
	tp.run("SET a 1; SET a-expired 1 PX 1; SET a-large " + strings.Repeat("v", 64<<10) + "; SADD a-long" + numbers(2000) + "; wait 2")
	locking := tp.plan("MSET a-locked 1 b 2")
	tp.step(locking.Lock(locking.Participants[0], false))
	since, inFlightSince := tp.snapshot(twophase.Stamp{}, "GET a").Stamp, tp.at[0].Now-2

	var batch twophase.ReadBatch
	var want [][]byte
	for _, line := range []string{"GET a-locked", "MGET a a-expired", "MGET a a-large", "SINTERCARD 2 a-long a-long"} {
		batch.Add(tp.readSince(since, line).Args)
		ready := tp.readSince(since, "MGET a a-missing")
		batch.Add(ready.Args)
		want = append(want, nil, tp.read(ready, 0).Out.Buf)
	}
	c := tp.read(batch.Request(0), inFlightSince)
	require.False(t, c.Locked || c.NeedsOffload)
	require.Equal(t, want, batch.Split(c.Out.Buf))
	require.Equal(t, make([][]byte, len(want)), batch.Split([]byte("-"+command.ErrTxnsPaused+"\r\n")))
}

func numbers(n int) (list string) {
	for i := range n {
		list += " n" + strconv.Itoa(i)
	}
	return list
}

func TestReplyToABatchIsBounded(t *testing.T) {
	tp := newTwoPartitions(t)
	tp.run("SET a " + strings.Repeat("v", 60<<10))
	var batch twophase.ReadBatch
	for !batch.IsFull() {
		batch.Add(tp.readSince(twophase.Stamp{}, "GET a").Args)
	}
	reply := tp.read(batch.Request(0), 0).Out.Buf
	require.Less(t, len(reply), 260<<10)
	require.NotNil(t, batch.Split(reply)[3])
	require.Nil(t, batch.Split(reply)[4])
}

func FuzzReadBatch(f *testing.F) {
	get := command.EncodeProgram(nil, command.AppendToProgram(nil, catalogtest.Args("GET a"), 2))
	set := command.EncodeProgram(nil, command.AppendToProgram(nil, catalogtest.Args("SET a 1"), 2))
	for _, program := range [][]byte{get, set, get[:4], {9}, nil} {
		f.Add(append([]byte{1, 4, 1, 1, 1, 1, byte(len(program))}, program...), uint8(1))
		f.Add(append([]byte{2, 0, byte(len(program))}, program...), uint8(2))
		f.Add(append([]byte{3, 0, byte(len(program))}, program...), uint8(2))
	}
	f.Fuzz(func(t *testing.T, parts []byte, keys uint8) {
		tp := newTwoPartitions(t)
		args := append([][]byte{[]byte("ringkv.reads"), parts}, catalogtest.Args(numbers(int(keys)))...)
		reply := tp.read(twophase.Request{Spec: catalog.Commands.Executable(args), Args: args}, 0).Out.Buf
		size, ok := command.ReplySize(reply)
		require.True(t, ok && size == len(reply), "%q", reply)
		require.Zero(t, tp.at[0].Store.Revision())
	})
}
