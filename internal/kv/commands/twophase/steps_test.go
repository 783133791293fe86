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
			Partitions: 2, CrossPartition: true,
			Slot:      func(key []byte) uint16 { return uint16(key[0] - 'a') },
			Partition: func(slot uint16) uint32 { return uint32(slot) },
		},
		at: [2]*command.Context{catalogtest.NewContext(), catalogtest.NewContext()},
	}
}

func (tp *twoPartitions) plan(line string) *twophase.Plan {
	call := catalogtest.Call(tp.t, line)
	parts := tp.router.Route(nil, call)
	require.Len(tp.t, parts, 1)
	require.EqualValues(tp.t, routing.MultiPartition, parts[0].Partition, line)
	p, errMsg := twophase.NewPlan(&tp.router, call, 1, 1, nil)
	require.Empty(tp.t, errMsg)
	return p
}

// step executes a command of a transaction in a partition.
func (tp *twoPartitions) step(partition uint32) func(*command.Spec, [][]byte) string {
	return func(_ *command.Spec, args [][]byte) string {
		var r command.Reply
		require.NoError(tp.t, catalog.Commands.Apply(tp.at[partition], args, &r))
		return string(r.Buf)
	}
}

func (tp *twoPartitions) get(key string) string {
	return catalogtest.Run(tp.t, tp.at[key[0]-'a'], "GET", key)
}

var id = []byte("12345678")

func TestTwoPhaseStepsApplyOnce(t *testing.T) {
	s := newTwoPartitions(t)
	p := s.plan("MSET a 1 b 2")
	first := p.Participants[0]
	require.True(t, p.HandleLockReply(first, []byte(s.step(0)(p.Lock(first, &command.Lock{ID: id})))))
	require.Equal(t, "$-1", s.get("a"))
	p.PlanWrites()
	require.True(t, p.HandleFinishReply(p.Primary(), []byte(s.step(1)(p.Commit(id)))))
	require.Equal(t, "$1 2", s.get("b"))
	require.Equal(t, "*1\r\n+OK\r\n", s.step(0)(p.Finish(first, id)))
	require.Equal(t, "$1 1", s.get("a"))
	require.Equal(t, "+OK\r\n", string(p.Reply()))

	catalogtest.Run(t, s.at[0], "SET", "a", "later")
	require.Equal(t, "*-1\r\n", s.step(0)(p.Finish(first, id)))
	require.Equal(t, "$5 later", s.get("a"))
	require.Equal(t, "*1\r\n+OK\r\n", s.step(1)(twophase.Resolve(id)), "the primary keeps the commit record")
	s.step(1)(twophase.DeleteRecords(twophase.KeepStatus, [][]byte{id}))
	require.Equal(t, ":1\r\n", s.step(1)(twophase.Resolve(id)))
}

func TestStepsOfAbortedTransactionHaveNoEffect(t *testing.T) {
	s := newTwoPartitions(t)
	p := s.plan("MSET a 1 b 2")
	first := p.Participants[0]
	s.step(0)(p.Lock(first, &command.Lock{ID: id}))
	require.Equal(t, ":0\r\n", s.step(1)(twophase.Resolve(id)))
	p.PlanWrites()
	require.Equal(t, "-"+command.ErrAborted+"\r\n", s.step(1)(p.Commit(id)))
	require.Equal(t, "*0\r\n", s.step(0)(p.Release(first, id)))
	require.Equal(t, []string{"$-1", "$-1"}, []string{s.get("a"), s.get("b")})
	require.Zero(t, s.at[0].Store.Revision()+s.at[1].Store.Revision())
}

func TestPlanGathersValues(t *testing.T) {
	s := newTwoPartitions(t)
	catalogtest.Run(t, s.at[0], "RPUSH", "a", "x", "y")
	catalogtest.Run(t, s.at[0], "SET", "aa", "z", "PX", "100000")
	p := s.plan("SORT a ALPHA DESC STORE b")
	for _, at := range p.Participants {
		require.True(t, p.HandleLockReply(at, []byte(s.step(at.Partition)(p.Lock(at, &command.Lock{ID: id})))))
	}
	writers := p.PlanWrites()
	require.Equal(t, []*twophase.Participant{p.Primary()}, writers, "the unchanged source needs no write")
	s.step(1)(p.Finish(writers[0], id))
	require.Equal(t, ":2\r\n", string(p.Reply()))
	require.Equal(t, "*2 $1 y $1 x", catalogtest.Run(t, s.at[1], "LRANGE", "b", "0", "-1"))
	s.step(0)(p.Release(p.Participants[0], id))

	p = s.plan("RENAME aa bb")
	for _, at := range p.Participants {
		require.True(t, p.HandleLockReply(at, []byte(s.step(at.Partition)(p.Lock(at, &command.Lock{ID: id})))))
	}
	require.Len(t, p.PlanWrites(), 2)
	s.step(1)(p.Commit(id))
	s.step(0)(p.Finish(p.Participants[0], id))
	require.Equal(t, []string{"$-1", "$1 z"}, []string{s.get("aa"), s.get("bb")})
	require.NotEqual(t, ":-1", catalogtest.Run(t, s.at[1], "PTTL", "bb"), "the TTL moves with the key")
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
		p, errMsg := twophase.NewPlan(&tp.router, command.NewCall(spec, args, 2), 1, 1, nil)
		require.Empty(t, errMsg)
		p.PlanWrites()
		require.Equal(t, needed, p.NeedsReply(p.Participants[0]), line)
		if !needed {
			require.True(t, p.HandleFinishReply(p.Primary(), []byte("*2\r\n+OK\r\n:1\r\n")))
			require.Equal(t, "*2\r\n+OK\r\n:1\r\n", string(p.Reply()))
		}
	}
}
