package txn

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// maxBatchWait is how long a batch in flight holds back the next one. Its leader may have failed, or its reply may be lost.
const maxBatchWait = 20 * time.Millisecond

// readBatches lets a node's reads across partitions share their requests. Each partition has one batch in flight, and the requests that
// arrive meanwhile form the next, so a lone read never waits. A batch only saves work: a request that it does not answer, for whatever
// reason, is sent alone. It is safe for concurrent use.
type readBatches struct {
	svc    *Service
	mu     sync.Mutex
	queues map[readRoute]*readQueue // that have a batch in flight
}

// readRoute is what the requests of a batch have in common.
type readRoute struct {
	partition          uint32
	layoutChanges      int
	noTouch, onStandby bool
}

type readQueue struct {
	inFlight, next *readBatch // next may be nil
}

type readBatch struct {
	twophase.ReadBatch
	route    readRoute
	calls    []batchedCall
	sentAt   int64 // monotonic
	deadline int64 // the earliest of the calls
}

type batchedCall struct {
	*command.Call
	due stall.Deadline
}

// add sends a call, for which twophase.FitsReadBatch is true, to the leader of a partition.
func (bs *readBatches) add(partition uint32, c *command.Call, due stall.Deadline) {
	route, now := readRoute{partition, c.Layout.Changes, c.NoTouch, c.OnStandby}, bs.svc.rt.Clock.Monotonic()
	bs.mu.Lock()
	q := bs.queues[route]
	if q == nil {
		q = new(readQueue)
		bs.queues[route] = q
	}
	if q.next == nil {
		q.next = &readBatch{route: route, deadline: due.At()}
	}
	q.next.Add(c.Args)
	q.next.calls, q.next.deadline = append(q.next.calls, batchedCall{c, due}), min(q.next.deadline, due.At())
	ready := q.takeReady(now)
	bs.mu.Unlock()
	bs.send(ready)
}

// takeReady returns the next batch if it need not wait any longer, and otherwise nil.
func (q *readQueue) takeReady(now int64) *readBatch {
	if q.next == nil || q.inFlight != nil && !q.next.IsFull() && now-q.inFlight.sentAt < maxBatchWait.Nanoseconds() {
		return nil
	}
	q.inFlight, q.next = q.next, nil
	q.inFlight.sentAt = now
	return q.inFlight
}

// sendOverdue sends the batches that have waited for maxBatchWait.
func (bs *readBatches) sendOverdue(now int64) {
	var ready []*readBatch
	bs.mu.Lock()
	for _, q := range bs.queues {
		if b := q.takeReady(now); b != nil {
			ready = append(ready, b)
		}
	}
	bs.mu.Unlock()
	slices.SortFunc(ready, func(a, b *readBatch) int { // for a deterministic simulation
		return cmp.Or(cmp.Compare(a.deadline, b.deadline), cmp.Compare(a.route.partition, b.route.partition))
	})
	for _, b := range ready {
		bs.send(b)
	}
}

// send sends a batch, which may be nil.
func (bs *readBatches) send(b *readBatch) {
	if b == nil {
		return
	}
	r := b.Request(b.route.partition)
	c := &command.Call{Spec: r.Spec, Args: r.Args, Out: command.Reply{Proto: 2}, NoTouch: b.route.noTouch, OnStandby: b.route.onStandby}
	c.Layout.Changes = b.route.layoutChanges
	c.OnComplete = func(c *command.Call) {
		bs.send(bs.takeSuccessor(b))
		bs.deliver(b, c.Out.Buf)
	}
	bs.svc.router.Route(&replica.Request{Call: c, Partition: r.Partition, Deadline: b.deadline})
}

// takeSuccessor returns the batch that has waited for b, or nil.
func (bs *readBatches) takeSuccessor(b *readBatch) *readBatch {
	now := bs.svc.rt.Clock.Monotonic()
	bs.mu.Lock()
	defer bs.mu.Unlock()
	q := bs.queues[b.route]
	if q == nil || q.inFlight != b {
		return nil
	}
	if q.inFlight = nil; q.next == nil {
		delete(bs.queues, b.route)
	}
	return q.takeReady(now)
}

// deliver completes the calls that the reply to their batch answers, and sends the others alone.
func (bs *readBatches) deliver(b *readBatch, reply []byte) {
	for i, own := range b.Split(reply) {
		if c := &b.calls[i]; own == nil {
			bs.svc.router.Route(&replica.Request{Call: c.Call, Partition: b.route.partition, Deadline: c.due.At()})
		} else {
			c.Receive(b.route.partition, own)
			c.Finish()
		}
	}
}
