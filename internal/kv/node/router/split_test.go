package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// When the only partition splits, these keys stay in the parent and move to the child.
const parentKey, childKey = "b", "a"

// steppedDriver is a driver whose timers and background work run when the test says so.
type steppedDriver struct {
	recordingDriver
	pending []func()
}

// AfterFunc implements service.Scheduler.
func (d *steppedDriver) AfterFunc(_ time.Duration, f func()) { d.Background(f) }

// Background implements service.Scheduler.
func (d *steppedDriver) Background(f func()) { d.pending = append(d.pending, f) }

// step runs the functions that have been scheduled so far.
func (d *steppedDriver) step() {
	due := d.pending
	d.pending = nil
	for _, f := range due {
		f()
	}
}

func newPipelinedSet(key string) *replica.Request {
	args := [][]byte{[]byte("SET"), []byte(key), []byte("v")}
	c := command.NewCall(catalog.Commands.Executable(args), args, 2)
	c.Sequential = true
	return &replica.Request{Call: c, Deadline: time.Minute.Nanoseconds()}
}

// rejectAfterSplit returns a router whose only partition has split while the writes were in flight, and has rejected them.
func rejectAfterSplit(t *testing.T, writes ...*replica.Request) (*Router, *steppedDriver) {
	driver := &steppedDriver{}
	r := newDrivenRouter(driver)
	r.rt.ID, r.mayBeStandby, r.rejections.from = "self", func() bool { return false }, map[rejectionKey]bool{}
	r.SetMap(&cluster.Map{Partitions: 1})
	for _, req := range writes {
		require.True(t, admits(&r.writeOrder, req, "leader", notRetried))
	}
	r.SetMap(&cluster.Map{Partitions: 1, History: ring.History{Splits: []ring.Split{{Parent: 0, Done: true}}}})
	driver.step()
	for _, req := range writes {
		r.Reject(req)
	}
	return r, driver
}

// A write for the child waits in the parent's queue. If the retry went to the child's, neither partition would be written again.
func TestWritesResumeAfterSplitMovesRejectedWrite(t *testing.T) {
	routed := map[uint32]bool{}
	moved, later := newPipelinedSet(childKey), newPipelinedSet(parentKey)
	moved.Call.OnRoute = func(partition uint32, _ string) { routed[partition] = true }
	later.Call.OnRoute = moved.Call.OnRoute
	r, driver := rejectAfterSplit(t, moved)
	r.Start(later.Call, later.Deadline)
	for range 3 {
		driver.step()
	}
	require.Equal(t, map[uint32]bool{0: true, 1: true}, routed)
}

func TestReroutedWriteFailsAfterEarlierOneTimesOut(t *testing.T) {
	first, second, third := newPipelinedSet(childKey), newPipelinedSet(parentKey), newPipelinedSet(childKey)
	r, driver := rejectAfterSplit(t, first, second, third)
	driver.step()
	queued := r.writeOrder.drain()
	require.Len(t, queued, 1, "the others wait for the first write")
	r.failUnknown(queued[0])

	require.Empty(t, r.writeOrder.drain(), "a later write was started")
	require.Contains(t, string(first.Call.Wait()), command.UnknownResult)
	require.Contains(t, string(second.Call.Wait()), command.ErrAbandoned)
	require.Contains(t, string(third.Call.Wait()), command.ErrAbandoned)
}

// undoSplit merges the child of rejectAfterSplit, which restores the split count that the rejected writes were routed with.
func undoSplit(r *Router) {
	r.SetMap(&cluster.Map{Partitions: 1, History: ring.History{Splits: []ring.Split{{Parent: 0, Done: true, Merged: true}}}})
}

// requireOnlyQueued checks that no write but want is on its way to a leader.
func requireOnlyQueued(t *testing.T, r *Router, want *replica.Request) {
	t.Helper()
	queued := r.writeOrder.drain()
	require.Len(t, queued, 1)
	require.Same(t, want.Call, queued[0].Call)
}

func TestWritesStayBehindReroutedOneWhenSplitIsUndone(t *testing.T) {
	writes := []*replica.Request{newPipelinedSet(parentKey), newPipelinedSet(childKey), newPipelinedSet(parentKey)}
	r, driver := rejectAfterSplit(t, writes...)
	require.False(t, writes[1].Call.Rerouted, "the merge must come between the first write and the second")
	undoSplit(r)
	for _, req := range writes {
		driver.step()
		requireOnlyQueued(t, r, req)
		r.reply(req)
	}
}

// The goroutine that submits a pipeline is delayed between routing its second write and sending it.
func TestDelayedWriteStaysBehindReroutedOneWhenSplitIsUndone(t *testing.T) {
	first, second := newPipelinedSet(parentKey), newPipelinedSet(parentKey)
	r, driver := rejectAfterSplit(t, first)
	requireOnlyQueued(t, r, first)
	undoSplit(r)
	driver.step()

	beforeSplit := r.newView(&cluster.Map{Partitions: 1}, nil)
	require.Empty(t, r.admit(beforeSplit, []*replica.Request{second}, "leader", notRetried))
	driver.step()
	require.Empty(t, r.writeOrder.drain(), "the first write has not completed")
	r.reply(first)
	requireOnlyQueued(t, r, second)
}

// The leader rejects the first write after a split, and fails before it replies to the second.
func TestLostWriteIsNotResentAheadOfReroutedOne(t *testing.T) {
	first, second := newPipelinedSet(parentKey), newPipelinedSet(parentKey)
	second.Forwarding = &replica.Forwarding{ID: 1, Term: 7, LostTerm: 7}
	r, driver := rejectAfterSplit(t, first, second)
	driver.step()
	requireOnlyQueued(t, r, first)
	require.Contains(t, string(second.Call.Wait()), command.UnknownResult)
}
