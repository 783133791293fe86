package twophase_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// twoPartitions is a cluster of two partitions, one for keys with an a and one for keys with a b.
type twoPartitions struct {
	t      *testing.T
	router routing.Router
	at     [2]*command.Context
}

func newTwoPartitions(t *testing.T) *twoPartitions {
	return &twoPartitions{
		t: t,
		router: routing.Router{
			Partitions: 2,
			Slot:       func(key []byte) uint16 { return uint16(key[0] - 'a') },
			Partition:  func(slot uint16) uint32 { return uint32(slot) },
		},
		at: [2]*command.Context{catalogtest.NewContext(), catalogtest.NewContext()},
	}
}

func (tp *twoPartitions) plan(line string) *twophase.Plan {
	call := catalogtest.Call(tp.t, line)
	parts := tp.router.Route(nil, call)
	require.Len(tp.t, parts, 1)
	require.EqualValues(tp.t, routing.MultiPartition, parts[0].Partition, line)
	return twophase.NewPlan(&tp.router, call, command.Lock{ID: id})
}

// step executes a request in its partition.
func (tp *twoPartitions) step(r twophase.Request) twophase.Result {
	c := command.NewCall(r.Spec, r.Args, 2)
	require.NoError(tp.t, catalog.Commands.Apply(tp.at[r.Partition], r.Args, &c.Out))
	return twophase.ResultOf(c)
}

func (tp *twoPartitions) get(key string) string {
	return catalogtest.Run(tp.t, tp.at[key[0]-'a'], "GET", key)
}

var id = []byte("12345678")

func TestTwoPhaseStepsApplyOnce(t *testing.T) {
	s := newTwoPartitions(t)
	p := s.plan("MSET a 1 b 2")
	first, primary := p.Participants[0], p.Participants[1]
	require.True(t, p.SetReads(first, s.step(p.Lock(first, false))))
	require.Equal(t, "$-1", s.get("a"))
	commit, finishes := p.Commit(false)
	decision := s.step(commit)
	require.Equal(t, "*1\r\n+OK\r\n", string(decision.Reply))
	require.True(t, p.SetWrites(primary, decision))
	require.Equal(t, "$1 2", s.get("b"))
	require.Equal(t, "*1\r\n+OK\r\n", string(s.step(finishes[0]).Reply))
	require.Equal(t, "$1 1", s.get("a"))
	require.Equal(t, "+OK\r\n", string(p.Reply().Buf))

	catalogtest.Run(t, s.at[0], "SET", "a", "later")
	require.Equal(t, twophase.Changed, s.step(finishes[0]).Status)
	require.Equal(t, "$5 later", s.get("a"))
	require.Equal(t, decision, s.step(twophase.Resolve(1, id)), "the primary keeps the commit record")
	s.step(twophase.DeleteRecords(1, twophase.KeepStatus, [][]byte{id}))
	require.Equal(t, twophase.Result{Status: twophase.OK}, s.step(twophase.Resolve(1, id)))
}

func TestStepsOfAbortedTransactionHaveNoEffect(t *testing.T) {
	s := newTwoPartitions(t)
	p := s.plan("MSET a 1 b 2")
	s.step(p.Lock(p.Participants[0], false))
	require.Equal(t, twophase.Aborted, s.step(twophase.Resolve(1, id)).Status)
	commit, _ := p.Commit(false)
	require.Equal(t, twophase.Aborted, s.step(commit).Status)
	require.Equal(t, "*0\r\n", string(s.step(p.Locks.Release()[0]).Reply))
	require.Equal(t, []string{"$-1", "$-1"}, []string{s.get("a"), s.get("b")})
	require.Zero(t, s.at[0].Store.Revision()+s.at[1].Store.Revision())
}

func TestRepliesDecodeToTheirStatus(t *testing.T) {
	for reply, want := range map[string]twophase.Status{
		"": twophase.Interrupted, "*0": twophase.OK, ":0": twophase.OK, "$-1": twophase.OK, "*-1": twophase.Changed,
		"-" + command.ErrLocked: twophase.Locked, "-" + command.ErrLockTimeout: twophase.Contended,
		"-" + command.ErrTxnsPaused: twophase.Paused, "-" + command.ErrAborted: twophase.Aborted,
		"-UNKNOWNRESULT": twophase.Unknown, "-CLUSTERDOWN no leader": twophase.Unavailable,
		"-OOM full": twophase.NoMemory, "-DISKFULL full": twophase.NoDisk, "-OOMPH": twophase.Refused, "-ERR LOCKED": twophase.Refused,
	} {
		if reply != "" {
			reply += "\r\n"
		}
		require.Equal(t, want, twophase.Decode([]byte(reply)).Status, "%q", reply)
	}
}

// The reply to FINISH is lost if recovery has finished the participant first.
func TestOnlySplitCommandsSurviveALostReply(t *testing.T) {
	tp := newTwoPartitions(t)
	for line, needed := range map[string]bool{"MSET a1 1 b1 1": false, "MSET a1 1 a2 1": true, "DEL a1 b1": true} {
		var tx command.Transaction
		for _, c := range []*command.Call{catalogtest.Call(t, line), catalogtest.Call(t, "INCR b")} {
			tx.Add(c.Spec, c.Args, 2)
		}
		spec, args := tx.Command(nil)
		p := twophase.NewPlan(&tp.router, command.NewCall(spec, args, 2), command.Lock{ID: id})
		require.Equal(t, !needed, p.SetWrites(p.Participants[0], twophase.Result{Status: twophase.Changed}), line)
		if !needed {
			require.True(t, p.SetWrites(p.Participants[1], twophase.Decode([]byte("*2\r\n+OK\r\n:1\r\n"))))
			require.Equal(t, "*2\r\n+OK\r\n:1\r\n", string(p.Reply().Buf))
		}
	}
}
