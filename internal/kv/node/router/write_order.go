package router

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// writeOrder keeps clients' writes in order across retries. For each partition:
//
//   - Writes that cannot be sent yet are queued in order, and new writes queue behind them.
//   - All writes in flight go to the same node. A write for a different node waits until
//     they have completed.
//   - A rejected write is retried only when nothing is in flight. By then, the writes sent
//     after it have been rejected too (see rejections) and queued, possibly out of order.
//   - While the queue is being retried, new writes wait.
type writeOrder struct {
	mu     sync.Mutex
	queues []writeQueue // indexed by partition; grows on demand
}

// writeQueue is the ordering state of one partition. Whenever calls is not empty, a future takeAll is guaranteed by
// armed, due or retrying.
type writeQueue struct {
	calls    []*replica.Request // queued calls
	armed    bool               // a takeAll is scheduled
	inFlight int
	to       cluster.NodeID // destination of the writes in flight
	due      bool           // retry as soon as nothing is in flight
	retrying int            // calls of takeAll without their endRetry; more than one only after a merge
	// splitFenced is set on a parent whose writes in flight were all sent before its split. On the child, parentPlusOne
	// is the parent's number plus one, and new writes wait in the parent's queue.
	splitFenced   bool
	parentPlusOne uint32
	// mergedPlusOne is set on a merged child, which shares the queue of its parent: it is the parent's number plus one.
	mergedPlusOne uint32
	// interrupted is set if a split or merge became known during a retry, whose remaining writes must then wait too.
	interrupted bool
	// staleInFlight is set if writes in flight may have been sent before a split or merge.
	staleInFlight bool
}

// localWrite is the origin of an in-flight write from a local client.
type localWrite struct {
	first bool // no earlier write was in flight
}

// retrySource identifies the queue from which takeAll has returned a write. In any other queue, the write waits like a new one.
type retrySource uint32

const notRetried retrySource = 0

func retriedFrom(partition uint32) retrySource { return retrySource(partition + 1) }

func (s retrySource) partition() uint32 { return uint32(s - 1) }

// queue returns a partition's queue. The pointer is valid until w.mu is released.
func (w *writeOrder) queue(partition uint32) *writeQueue {
	if missing := int(partition) + 1 - len(w.queues); missing > 0 {
		w.queues = append(w.queues, make([]writeQueue, missing)...)
	}
	for w.queues[partition].mergedPlusOne != 0 {
		partition = w.queues[partition].mergedPlusOne - 1
	}
	return &w.queues[partition]
}

// queueFor returns the queue that a write belongs in, and whether that is the queue it is retried from. While splits are fenced, a
// write passes through the queues of its partition's ancestors, oldest first.
func (w *writeOrder) queueFor(partition uint32, from retrySource) (l *writeQueue, again bool) {
	l = w.queue(partition)
	again = from != notRetried && l == w.queue(from.partition())
	if l.parentPlusOne == 0 || again {
		return l, again
	}
	if ancestor, passed := w.queueFor(l.parentPlusOne-1, from); ancestor.splitFenced && !passed {
		return ancestor, false
	}
	if from == notRetried { // no ancestor is fenced
		l.parentPlusOne = 0
	}
	return l, false
}

// fenceSplit makes new writes to parent and child wait for those sent to parent before the split. The caller must then
// call retryQueued.
func (w *writeOrder) fenceSplit(parent, child uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue(max(parent, child))
	if p := w.queue(parent); p.inFlight > 0 || len(p.calls) > 0 || p.retrying > 0 {
		p.fence()
	}
	if l, _ := w.queueFor(parent, notRetried); l.splitFenced {
		w.queues[child].parentPlusOne = parent + 1
	}
}

// fenceMerge makes a child share its parent's queue, and new writes wait for those sent to either before the merge. The
// caller must then call retryQueued.
func (w *writeOrder) fenceMerge(parent, child uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue(max(parent, child))
	p, c := w.queue(parent), &w.queues[child]
	p.calls, p.inFlight, p.retrying = append(p.calls, c.calls...), p.inFlight+c.inFlight, p.retrying+c.retrying
	*c = writeQueue{mergedPlusOne: parent + 1}
	p.fence()
}

// fence makes further writes wait until those in flight, which a split or merge may have made stale, have completed.
func (q *writeQueue) fence() {
	q.splitFenced, q.staleInFlight, q.interrupted = true, q.inFlight > 0, q.retrying > 0
	q.due = q.due || q.inFlight > 0
}

// mustWait reports whether a write has to queue behind others. again is true for writes that takeAll took from this queue.
func (q *writeQueue) mustWait(again bool) bool {
	return len(q.calls) > 0 || (q.retrying > 0 || q.splitFenced) && !again || q.interrupted
}

// admit marks writes as in flight to a node and returns them, reusing the storage of writes. Writes that must wait are
// queued instead, and the caller must not touch them again.
func (w *writeOrder) admit(writes []*replica.Request, to cluster.NodeID, from retrySource) (entered []*replica.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	entered = writes[:0]
	for _, req := range writes {
		if l, again := w.queueFor(req.Partition, from); l.admit(req, to, again) {
			entered = append(entered, req)
		}
	}
	return entered
}

func (q *writeQueue) admit(req *replica.Request, to cluster.NodeID, again bool) bool {
	if q.mustWait(again) {
		q.calls = append(q.calls, req)
		return false
	}
	if q.inFlight > 0 && q.to != to {
		q.calls, q.due = append(q.calls, req), true
		return false
	}
	req.Origin = localWrite{first: q.inFlight == 0}
	q.inFlight++
	q.to = to
	return true
}

// enqueueIfBlocked queues a write if it must wait for others, and reports whether it did.
func (w *writeOrder) enqueueIfBlocked(req *replica.Request, from retrySource) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	l, again := w.queueFor(req.Partition, from)
	if !l.mustWait(again) {
		return false
	}
	l.calls = append(l.calls, req)
	return true
}

// enqueue queues a call and reports whether the caller must schedule a takeAll.
func (w *writeOrder) enqueue(req *replica.Request) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.queue(req.Partition)
	l.calls = append(l.calls, req)
	return l.arm()
}

// arm sets armed and reports whether the caller must schedule a takeAll.
func (q *writeQueue) arm() bool {
	was := q.armed
	q.armed = true
	return !was
}

// complete records that a write is no longer in flight. If again is set, it was not executed and is queued for retry.
// The caller must schedule a takeAll if later is true, and call it immediately if due is true.
func (w *writeOrder) complete(req *replica.Request, again bool) (later, due bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	req.Origin = nil
	l := w.queue(req.Partition)
	l.inFlight--
	l.staleInFlight = l.staleInFlight && l.inFlight > 0
	due = l.due && l.inFlight == 0
	if again {
		l.calls = append(l.calls, req)
		later = !due && l.arm()
	}
	return later, due
}

// takeAll removes and returns a partition's queued calls in arrival order. If writes are in flight it returns nil, and
// complete reports when to call it again. After routing a non-empty result, the caller must call endRetry.
func (w *writeOrder) takeAll(partition uint32) []*replica.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.queue(partition)
	l.armed = false
	if len(l.calls) == 0 && (l.inFlight == 0 || !l.splitFenced) {
		l.due, l.splitFenced = false, false
		return nil
	}
	if l.inFlight > 0 || l.retrying > 0 {
		l.due = true
		return nil
	}
	calls := l.calls
	slices.SortStableFunc(calls, func(a, b *replica.Request) int { return cmp.Compare(a.Sequence, b.Sequence) })
	l.calls, l.due, l.retrying = nil, false, 1
	return calls
}

// endRetry ends the retry that takeAll started, and reports whether the caller must schedule another takeAll. If so, it passes one of
// the queued calls to inspect, which runs under the lock and must not retain it.
func (w *writeOrder) endRetry(partition uint32, inspect func(*replica.Request)) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.queue(partition)
	if l.retrying--; l.retrying > 0 {
		return false
	}
	l.interrupted = false
	switch {
	case len(l.calls) == 0 && l.inFlight > 0 && l.staleInFlight:
		l.due = true
	case len(l.calls) == 0:
		l.due, l.splitFenced = false, false
	case l.inFlight > 0:
		l.due = true // complete triggers the retry
	case l.arm():
		inspect(l.calls[0])
		return true
	}
	return false
}

// takeExpired removes and returns the queued calls whose deadline has passed. They may be stuck behind writes with
// later deadlines.
func (w *writeOrder) takeExpired(now int64, stalled func(partition uint32) int64) (expired []*replica.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.queues {
		l := &w.queues[i]
		if len(l.calls) > 0 {
			l.calls = slices.DeleteFunc(l.calls, func(req *replica.Request) bool {
				if req.ExtendedDeadline(stalled(req.Partition)) > now {
					return false
				}
				expired = append(expired, req)
				return true
			})
		}
	}
	return expired
}

// drain removes and returns all queued calls, sorted by partition.
func (w *writeOrder) drain() []*replica.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []*replica.Request
	for i := range w.queues {
		all = append(all, w.queues[i].calls...)
		w.queues[i].calls = nil
	}
	return all
}
