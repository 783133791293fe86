package leader

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
)

// The lock never reaches the log, so no step of its transaction follows that would release the write.
func TestWriteBehindARejectedLockProceeds(t *testing.T) {
	for name, next := range map[string]func(*testing.T, *replicatest.Harness){
		"busy": func(_ *testing.T, h *replicatest.Harness) { h.Round() },
		"idle": func(t *testing.T, h *replicatest.Harness) {
			h.Replica.Tick()
			require.True(t, h.Leader.HasQueuedWrites())
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := replicatest.New(t, Hooks)
			write := h.Request("SET", "k", "v")
			step := twophase.NewLockSet([]byte("0123456789abcdef"), 0, "").
				Lock(0, [][]byte{ring.WholePartitionKey(0, 0)}, twophase.NewCheck(0), true)
			lock := &replica.Request{Call: command.NewCall(step.Spec, step.Args, 2), Deadline: write.Deadline}
			lock.Call.Layout.Changes = 1
			h.Replica.Submit(lock)
			h.SubmitRequest(write)
			require.True(t, command.IsLayoutError(lock.Call.Out.Buf), "%q", lock.Call.Out.Buf)

			next(t, h)
			h.Ack()
			h.RequireOutcome(replica.Done, write)
			require.Equal(t, "+OK\r\n", string(write.Call.Out.Buf))
		})
	}
}

// The epoch's lock would be applied after the commit, and so be granted for a name that the new layout does not use.
func TestEpochGetsNoLockBehindAChangeOfLayout(t *testing.T) {
	h := replicatest.New(t, Hooks)
	submit := func(step twophase.Request) *replica.Request {
		req := h.Request("GET", "k") // for its deadline
		req.Call = command.NewCall(step.Spec, step.Args, 2)
		return h.SubmitRequest(req)
	}
	all, locks := ring.WholePartitionKey(0, 0), twophase.NewLockSet([]byte("a change"), 0, "")
	submit(locks.Lock(0, [][]byte{all}, twophase.NewCheck(0), true))
	h.Ack()
	_, change := twophase.ChangeLayout(all, ring.NewLayoutChange(1, ring.Spread, ring.Whole), false, 0, 0)
	step, _ := locks.Commit(map[uint32][]byte{0: twophase.AppendCommand(nil, change)})
	commit := submit(step)

	epoch := twophase.NewEpoch(command.Lock{ID: []byte("an epoch"), NoWait: true})
	calls := []twophase.SharedCall{{Shares: []twophase.Share{{Keys: [][]byte{[]byte("k")}}}}}
	epoch.Add([]byte("its call"), calls, func(*twophase.SharedCall) []byte { return nil })
	lock := submit(epoch.Lock()[0])
	h.Ack()
	h.Ack()
	require.Equal(t, "*1\r\n+OK\r\n", string(commit.Call.Out.Buf))
	require.Equal(t, "-"+command.ErrLocked+"\r\n", string(lock.Call.Out.Buf))
}

// A coordinator that is told that the step has had no effect runs the transaction again.
func TestResentStepGetsItsFirstReplyDuringAPause(t *testing.T) {
	for _, name := range []string{"ringkv.finish", "ringkv.decide"} {
		t.Run(name, func(t *testing.T) {
			h := replicatest.New(t, Hooks)
			for _, id := range []string{"lock one", "lock two"} { // the second keeps the pause from freezing the state
				lock := twophase.NewLockSet([]byte(id), 0, "").Lock(0, [][]byte{[]byte(id)}, twophase.NewCheck(0), true)
				req := h.Request("GET", "k") // for its deadline
				req.Call = command.NewCall(lock.Spec, lock.Args, 2)
				h.SubmitRequest(req)
				h.Ack()
			}
			send := func(sent replica.Forwarding) string {
				req := h.Request(name, "lock one", "", string(command.EncodeProgram(nil, nil)), "lock one")
				req.Forwarding = &sent
				h.SubmitRequest(req)
				h.Ack()
				h.RequireOutcome(replica.Done, req)
				return string(req.Call.Out.Buf)
			}
			first := h.Leader.Term()
			require.Equal(t, "*0\r\n", send(replica.Forwarding{ID: 1, Term: first}))

			h.Depose()
			h.Clock.Advance(time.Second)
			h.Lead()
			h.Replica.PauseAtPosition("backup", math.MaxInt64, func(*replica.Frozen, error) {})
			require.Equal(t, "*0\r\n", send(replica.Forwarding{ID: 1, Term: h.Leader.Term(), LostTerm: first}))
		})
	}
}
