package router

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// leaderWaitTimeout bounds the wait for a leader announcement, which may be lost.
const leaderWaitTimeout = 500 * time.Millisecond

// stoppingReply is the error for calls that were not executed before the node stopped.
const stoppingReply = command.ClusterDown + " this node is stopping: the command was not executed"

// OnReplicaOutcome handles a call that a local replica has finished with.
func (r *Router) OnReplicaOutcome(c *replica.Request, o replica.Outcome) {
	if c.ParkedAt != 0 && c.Wait == nil && o == replica.Done {
		r.lockWaits.Add(1)
		r.lockWaitMillis.Add(max(0, r.rt.Clock.WallMillis()-c.ParkedAt))
	}
	if operations.IsWatch(c.Call) {
		r.services.Watches.OnPoll()
	}
	if c.Call.Spec.LongPoll != nil && !c.IsWrite() && o == replica.Done && r.services.Blocking.ParkLongPoll(c) {
		return
	}
	if c.Published && o == replica.Done {
		r.services.PubSub.AfterDelivery(c.Deadline, func() { r.handleOutcome(c, o) })
		return
	}
	r.handleOutcome(c, o)
}

// LockWaits returns how many writes have waited for a lock at a local replica, and for how long in total.
func (r *Router) LockWaits() (uint64, time.Duration) {
	return r.lockWaits.Load(), time.Duration(r.lockWaitMillis.Load()) * time.Millisecond
}

// Reject ends a call that the local replica has not executed. It is retried like any other.
func (r *Router) Reject(c *replica.Request) { r.handleOutcome(c, replica.NotExecuted) }

// handleOutcome replies to or retries a call, given its outcome on a local replica or another node.
func (r *Router) handleOutcome(c *replica.Request, o replica.Outcome) {
	if o == replica.NotExecuted {
		c.Call.DropLoads()
	}
	if origin, ok := c.Origin.(*remoteOrigin); ok {
		if o == replica.Waiting {
			r.sendBlockedNotice(*origin, c)
			return
		}
		if c.IsWrite() && c.Wait == nil && !isPriority(c) && o == replica.NotExecuted {
			r.rejections.record(origin.from, c.Partition)
		}
		if o == replica.NotExecuted && c.PollUntil != 0 && operations.IsWatch(c.Call) {
			// The sender would repeat its request, and so ask the next leader for all the changes that the poll has skipped.
			operations.ReplyProgress(c.Call)
			o = replica.Done
		}
		r.replyToRemote(*origin, c, o)
		return
	}
	if _, ok := c.Origin.(localWrite); ok {
		if o == replica.NotExecuted {
			// If another node rejected it, the next local write is marked as first, which clears this record.
			r.rejections.record(r.rt.ID, c.Partition)
			r.extendDeadline(c)
		}
		again := o == replica.NotExecuted && c.Deadline > r.rt.Clock.Monotonic() && !c.Call.Client.IsDisconnected() && !r.rt.IsStopping()
		c.Waited = c.Waited || again // set before another goroutine can send it
		later, due := r.writeOrder.complete(c, again)
		if due {
			defer r.retryQueued(c.Partition)
		}
		if again {
			if later {
				r.scheduleRetry(r.view.Load(), c.Partition, c)
			}
			return
		}
	}
	switch o {
	case replica.Done:
		r.reply(c)
	case replica.Waiting:
		r.services.Blocking.OnBlocked(c)
	case replica.Unknown:
		if c.Wait != nil {
			c.Wait.Lost = true // the next leader can resolve the outcome
			r.retryOrFail(r.view.Load(), c)
			return
		}
		r.failUnknown(c)
	case replica.NotExecuted:
		r.retryOrFail(r.view.Load(), c)
	}
}

// failUnknown fails a local call that may or may not have been executed.
func (r *Router) failUnknown(c *replica.Request) {
	r.fail(c, fmt.Sprintf(command.UnknownResult+" partition %d did not confirm in time: the command may or may not have been executed",
		c.Partition))
}

// reply completes a local call with its current reply.
func (r *Router) reply(c *replica.Request) {
	if c.Wait != nil {
		c.Call.Client.Block(nil)
	}
	c.Call.Finish()
}

// fail completes a local call with an error.
func (r *Router) fail(c *replica.Request, message string) {
	c.Call.ReadAt = command.Position{}
	c.Call.Out.Reset()
	c.Call.Out.Error(message)
	r.reply(c)
}

// retryOrFail queues a call to be routed again after a leader change or a short delay. It fails the call instead if its
// deadline has passed, its client has disconnected or the node is stopping.
func (r *Router) retryOrFail(v *View, c *replica.Request) {
	r.extendDeadline(c)
	// Evaluate each condition once, so that a concurrent change cannot select the wrong reply.
	stopping, left, late := r.rt.IsStopping(), c.Call.Client.IsDisconnected(), c.Deadline <= r.rt.Clock.Monotonic()
	giveUp := stopping || left || late
	switch {
	case giveUp && c.MayHaveExecuted():
		r.failUnknown(c)
	case stopping:
		r.fail(c, stoppingReply)
	case isPriority(c) && !giveUp:
		r.rt.AfterFunc(service.RetryAfter, func() { r.send(c, notRetried) }) // priority commands bypass the queue
	case left:
		r.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader, and the client has disconnected: the command "+
			"was not executed", c.Partition))
	case !late:
		c.Waited = true
		if r.writeOrder.enqueue(c) {
			r.scheduleRetry(v, c.Partition, c)
		} // otherwise a retry of the queue is already scheduled
	case c.Call.Cluster && r.setMovedReply(v, v.Leaders.Leader(c.Partition), c):
		r.reply(c) // redirect, although this node could not get a reply from that leader
	default:
		r.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader: the command was not executed", c.Partition))
	}
}

// scheduleRetry retries the queue that holds c after a leader change or a short delay. While a split is fenced, that can be the
// queue of the parent of c's partition.
func (r *Router) scheduleRetry(v *View, queue uint32, c *replica.Request) {
	left := c.Deadline - r.rt.Clock.Monotonic()
	known, wait := v.Leaders.Leader(c.Partition), time.Duration(0) // no delay if the leader has changed
	switch known {
	case "":
		wait = leaderWaitTimeout
	case c.LastNode:
		if wait = service.RetryAfter; v.isStaleRoute(c) {
			wait = 0
		}
	}
	var once sync.Once
	again := func() { once.Do(func() { r.retryQueued(queue) }) }
	forget := v.Leaders.onChange(c.Partition, again)
	r.rt.AfterFunc(min(wait, time.Duration(left)), func() { forget(); again() })
	if v.Leaders.Leader(c.Partition) != known { // learned just before onChange
		forget()
		again()
	}
}

// retryQueued routes the queued calls of a partition again, in order.
func (r *Router) retryQueued(partition uint32) {
	calls := r.writeOrder.takeAll(partition)
	if len(calls) == 0 {
		return
	}
	for _, c := range calls {
		if c.Call.Client.IsDisconnected() {
			r.retryOrFail(r.view.Load(), c)
		} else {
			r.send(c, retriedFrom(partition))
		}
	}
	if c := r.writeOrder.endRetry(partition); c != nil {
		r.scheduleRetry(r.view.Load(), partition, c)
	}
}

// expireQueued fails the queued calls whose deadline has passed.
func (r *Router) expireQueued(now int64) {
	for _, c := range r.writeOrder.takeExpired(now, r.stalls.Elapsed) {
		r.retryOrFail(r.view.Load(), c)
	}
}
