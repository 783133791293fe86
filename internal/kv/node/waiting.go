package node

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// writeOrder keeps clients' writes in order across retries. For each partition:
//
//   - Writes that cannot be sent yet are queued in order, and new writes queue behind them.
//   - All writes in flight go to the same node. A write for a different node waits until
//     they have completed.
//   - A rejected write is retried only when nothing is in flight. By then, the writes sent
//     after it have been rejected too (see rejections) and queued, possibly out of order.
//   - While the queue is being retried, new writes wait.
type waiting struct {
	mu    sync.Mutex
	lines []line // indexed by partition; grows on demand
}

// writeQueue is the ordering state of one partition. Whenever calls is not empty, a future takeAll is guaranteed by
// armed, due or retrying.
type line struct {
	calls    []*replica.Request // queued calls
	armed    bool               // a takeAll is scheduled
	underWay int
	to       cluster.NodeID // destination of the writes in flight
	due      bool           // retry as soon as nothing is in flight
	leaving  bool           // set from takeAll until endRetry
	// splitFenced is set on a parent whose writes in flight were all sent before its split. On the child, parentPlusOne
	// is the parent's number plus one, and new writes wait in the parent's queue.
	divided bool
	behind  uint32
}

// localWrite is the origin of an in-flight write from a local client.
type ownWrite struct {
	first bool // no earlier write was in flight
}

// queue returns a partition's queue. The pointer is valid until w.mu is released.
func (w *waiting) line(partition uint32) *line {
	if missing := int(partition) + 1 - len(w.lines); missing > 0 {
		w.lines = append(w.lines, make([]line, missing)...)
	}
	return &w.lines[partition]
}

// queueFor returns the queue that a write belongs in, which is the parent's while a split is fenced.
func (w *waiting) lineOf(partition uint32, again bool) *line {
	l := w.line(partition)
	if l.behind == 0 || again {
		return l
	}
	if parent := &w.lines[l.behind-1]; parent.divided {
		return parent
	}
	l.behind = 0
	return l
}

// fenceSplit makes new writes to parent and child wait for those sent to parent before the split. The caller must then
// call retryQueued.
func (w *waiting) divide(parent, child uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.line(max(parent, child))
	if p := &w.lines[parent]; p.underWay > 0 || len(p.calls) > 0 || p.leaving {
		p.divided = true
		w.lines[child].behind = parent + 1
	}
}

// mustWait reports whether a write has to queue behind others. again is true for writes returned by takeAll.
func (l *line) mustWait(again bool) bool {
	return len(l.calls) > 0 || (l.leaving || l.divided) && !again
}

// admit marks writes as in flight to a node and returns them, reusing the storage of writes. Writes that must wait are
// queued instead, and the caller must not touch them again.
func (w *waiting) enter(writes []*replica.Request, to cluster.NodeID, again bool) (entered []*replica.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	entered = writes[:0]
	for _, c := range writes {
		if w.lineOf(c.Partition, again).enter(c, to, again) {
			entered = append(entered, c)
		}
	}
	return entered
}

func (l *line) enter(c *replica.Request, to cluster.NodeID, again bool) bool {
	if l.mustWait(again) {
		l.calls = append(l.calls, c)
		return false
	}
	if l.underWay > 0 && l.to != to {
		l.calls, l.due = append(l.calls, c), true
		return false
	}
	c.Origin = ownWrite{first: l.underWay == 0}
	l.underWay++
	l.to = to
	return true
}

// enqueueIfBlocked queues a write if it must wait for others, and reports whether it did.
func (w *waiting) joinIfAny(c *replica.Request, again bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.lineOf(c.Partition, again)
	if !l.mustWait(again) {
		return false
	}
	l.calls = append(l.calls, c)
	return true
}

// enqueue queues a call and reports whether the caller must schedule a takeAll.
func (w *waiting) join(c *replica.Request) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.line(c.Partition)
	l.calls = append(l.calls, c)
	return l.arm()
}

// arm sets armed and reports whether the caller must schedule a takeAll.
func (l *line) arm() bool {
	was := l.armed
	l.armed = true
	return !was
}

// complete records that a write is no longer in flight. If again is set, it was not executed and is queued for retry.
// The caller must schedule a takeAll if later is true, and call it immediately if due is true.
func (w *waiting) leave(c *replica.Request, again bool) (later, due bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c.Origin = nil
	l := w.line(c.Partition)
	l.underWay--
	due = l.due && l.underWay == 0
	if again {
		l.calls = append(l.calls, c)
		later = !due && l.arm()
	}
	return later, due
}

// takeAll removes and returns a partition's queued calls in arrival order. If writes are in flight it returns nil, and
// complete reports when to call it again. After routing a non-empty result, the caller must call endRetry.
func (w *waiting) takeAll(partition uint32) []*replica.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.line(partition)
	l.armed = false
	if len(l.calls) == 0 && (l.underWay == 0 || !l.divided) {
		l.due, l.divided = false, false
		return nil
	}
	if l.underWay > 0 || l.leaving {
		l.due = true
		return nil
	}
	calls := l.calls
	slices.SortStableFunc(calls, func(a, b *replica.Request) int { return cmp.Compare(a.Sequence, b.Sequence) })
	l.calls, l.due, l.leaving = nil, false, true
	return calls
}

// endRetry ends the retry that takeAll started. If the caller must schedule another takeAll, it returns one of the
// queued calls.
func (w *waiting) gone(partition uint32) *replica.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.line(partition)
	l.leaving = false
	switch {
	case len(l.calls) == 0:
		l.due, l.divided = false, false
	case l.underWay > 0:
		l.due = true // complete triggers the retry
	case l.arm():
		return l.calls[0]
	}
	return nil
}

// takeExpired removes and returns the queued calls whose deadline has passed. They may be stuck behind writes with
// later deadlines.
func (w *waiting) takeExpired(now int64) (expired []*replica.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.lines {
		l := &w.lines[i]
		if len(l.calls) > 0 {
			l.calls = slices.DeleteFunc(l.calls, func(c *replica.Request) bool {
				if c.Deadline > now {
					return false
				}
				expired = append(expired, c)
				return true
			})
		}
	}
	return expired
}

// drain removes and returns all queued calls, sorted by partition.
func (w *waiting) giveUp() []*replica.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []*replica.Request
	for i := range w.lines {
		all = append(all, w.lines[i].calls...)
		w.lines[i].calls = nil
	}
	return all
}
