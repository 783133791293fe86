package router

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

func admits(w *writeOrder, req *replica.Request, to cluster.NodeID, from retrySource) bool {
	return len(w.admit([]*replica.Request{req}, to, from)) == 1
}

// endRetry returns a queued call if another retry must be scheduled.
func endRetry(w *writeOrder, partition uint32) (queued *replica.Request) {
	if !w.endRetry(partition, func(req *replica.Request) { queued = req }) {
		return nil
	}
	return queued
}

func TestInFlightWritesGoToOneNode(t *testing.T) {
	var w writeOrder
	a, b, req, d := &replica.Request{}, &replica.Request{}, &replica.Request{}, &replica.Request{}
	require.True(t, admits(&w, a, "x", notRetried))
	require.Equal(t, localWrite{first: true}, a.Origin)
	require.True(t, admits(&w, b, "x", notRetried))
	require.Equal(t, localWrite{}, b.Origin)
	require.False(t, admits(&w, req, "y", notRetried), "two writes are in flight to x")
	require.False(t, admits(&w, d, "x", notRetried), "an earlier write is queued")

	later, due := w.complete(b, false)
	require.False(t, later)
	require.False(t, due)
	require.Empty(t, w.takeAll(0), "one write is still in flight")
	_, due = w.complete(a, false)
	require.True(t, due)
	require.Equal(t, []*replica.Request{req, d}, w.takeAll(0))
	require.Nil(t, endRetry(&w, 0))
	require.Equal(t, writeQueue{to: w.queues[0].to}, w.queues[0])
}

func TestRejectedWritesRetryWhenNoneInFlight(t *testing.T) {
	var w writeOrder
	a, b, req := &replica.Request{Sequence: 1}, &replica.Request{Sequence: 2}, &replica.Request{Sequence: 3}
	require.True(t, admits(&w, a, "x", notRetried))
	require.True(t, admits(&w, b, "x", notRetried))
	later, due := w.complete(b, true) // a is still in flight
	require.True(t, later)
	require.False(t, due)
	require.Empty(t, w.takeAll(0), "a is still in flight")
	later, due = w.complete(a, true)
	require.False(t, later)
	require.True(t, due)
	require.Equal(t, []*replica.Request{a, b}, w.takeAll(0))

	require.True(t, admits(&w, a, "y", retriedFrom(0)))
	require.True(t, w.enqueueIfBlocked(req, notRetried), "c must wait behind b")
	require.Empty(t, w.takeAll(0), "b is still being retried")
	require.False(t, admits(&w, b, "y", retriedFrom(0)), "b joins c in the queue, which is sorted when it is drained")
	require.Nil(t, endRetry(&w, 0), "a is in flight, so its completion schedules the retry")
	_, due = w.complete(a, false)
	require.True(t, due)
	require.Equal(t, []*replica.Request{b, req}, w.takeAll(0))
	require.True(t, admits(&w, b, "y", retriedFrom(0)))
	require.True(t, admits(&w, req, "y", retriedFrom(0)))
	require.Nil(t, endRetry(&w, 0))
}

func TestQueueSchedulesOneRetryAtATime(t *testing.T) {
	var w writeOrder
	a, b := &replica.Request{Sequence: 1}, &replica.Request{Sequence: 2}
	require.True(t, w.enqueue(a))
	require.False(t, w.enqueue(b))
	for range 3 {
		require.Equal(t, []*replica.Request{a, b}, w.takeAll(0))
		require.True(t, w.enqueue(a), "there is no leader yet")
		require.False(t, w.enqueue(b))
		require.Nil(t, endRetry(&w, 0), "a retry is already scheduled")
	}
	require.Len(t, w.takeAll(0), 2)
	require.True(t, w.enqueueIfBlocked(a, notRetried))
	require.Equal(t, a, endRetry(&w, 0), "no retry is scheduled yet")
	require.Equal(t, []*replica.Request{a}, w.takeAll(0))
	require.Nil(t, endRetry(&w, 0))
	require.Equal(t, writeQueue{to: w.queues[0].to}, w.queues[0])
}

func TestWritesAfterRejectedWriteAreRejected(t *testing.T) {
	r := rejections{from: map[rejectionKey]bool{}}
	submitted := 0
	admit := func(from cluster.NodeID, first bool) bool {
		req := &replica.Request{Call: catalogtest.Call(t, "SET k v"), Partition: 1, Origin: &remoteOrigin{from: from, first: first}}
		return len(r.admit("self", []*replica.Request{req}, func(*replica.Request) bool { submitted++; return true })) == 0
	}
	require.True(t, admit("a", false))
	r.record("a", 1)
	require.False(t, admit("a", false))
	require.True(t, admit("b", false), "writes from another node are unaffected")
	require.True(t, admit("a", true), "the sender has seen the rejection")
	require.True(t, admit("a", false))
	require.Equal(t, 4, submitted)
}

// fencedWrites returns a writeOrder in which partition 0 has split, and two writes for its child wait in its queue.
func fencedWrites(t *testing.T) (w *writeOrder, a, b *replica.Request) {
	w, a, b = new(writeOrder), &replica.Request{Partition: 1, Sequence: 1}, &replica.Request{Partition: 1, Sequence: 2}
	beforeSplit := &replica.Request{}
	require.True(t, admits(w, beforeSplit, "x", notRetried))
	w.fenceSplit(0, 1)
	require.True(t, w.enqueueIfBlocked(a, notRetried))
	require.True(t, w.enqueueIfBlocked(b, notRetried))
	w.complete(beforeSplit, false)
	return w, a, b
}

func TestFenceCoversGrandchildren(t *testing.T) {
	w, a, b := fencedWrites(t)
	w.fenceSplit(1, 2)
	require.Empty(t, w.takeAll(1))
	req := &replica.Request{Partition: 2, Sequence: 3}
	require.False(t, admits(w, req, "x", notRetried))
	require.Equal(t, []*replica.Request{a, b, req}, w.takeAll(0))
	require.Nil(t, endRetry(w, 0))
	require.True(t, admits(w, req, "x", notRetried), "the fence has ended")
}

func TestRetryFromParentWaitsForFenceOfChild(t *testing.T) {
	for _, partition := range []uint32{1, 2} {
		w, a, b := fencedWrites(t)
		require.Len(t, w.takeAll(0), 2)
		require.True(t, admits(w, a, "x", retriedFrom(0)))
		w.fenceSplit(1, 2)
		b.Partition = partition
		require.False(t, admits(w, b, "x", retriedFrom(0)), "the second split may reject a")
		_, due := w.complete(a, true)
		require.True(t, due)
		require.Equal(t, []*replica.Request{a, b}, w.takeAll(1))
	}
}

func TestRetryFromParentWaitsForRetryOfChild(t *testing.T) {
	w, a, b := fencedWrites(t)
	require.Len(t, w.takeAll(0), 2)
	require.True(t, w.enqueue(a), "the child has no leader yet")
	require.Equal(t, []*replica.Request{a}, w.takeAll(1))
	require.False(t, admits(w, b, "x", retriedFrom(0)), "another goroutine is about to send a")
	require.Same(t, b, endRetry(w, 1))
}
