package router

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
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
		partition, delay := c.Partition, retryDelay{}
		if again { // once it is queued, another goroutine can send it
			c.Waited, delay = true, r.retryDelayOf(r.view.Load(), c)
		}
		later, due := r.writeOrder.complete(c, again)
		if due {
			defer r.retryQueued(partition)
		}
		if again {
			if later {
				r.scheduleRetry(partition, delay)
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
		if delay := r.retryDelayOf(v, c); r.writeOrder.enqueue(c) {
			r.scheduleRetry(delay.partition, delay)
		} // otherwise a retry of the queue is already scheduled
	case c.Call.Cluster && r.setMovedReply(v, v.Leaders.Leader(c.Partition), c):
		r.reply(c) // redirect, although this node could not get a reply from that leader
	default:
		r.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader: the command was not executed", c.Partition))
	}
}

// retryDelay is what a queued call waits for: a new leader of its partition, or a timeout.
type retryDelay struct {
	leaders   *Leaders
	partition uint32
	known     cluster.NodeID // the leader when the delay was chosen
	timeout   time.Duration
}

// retryDelayOf returns the delay before a call is routed again. The caller must own the call.
func (r *Router) retryDelayOf(v *View, c *replica.Request) retryDelay {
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
	return retryDelay{leaders: v.Leaders, partition: c.Partition, known: known, timeout: min(wait, time.Duration(left))}
}

// scheduleRetry retries a queue after the delay of one of its calls. While a split is fenced, that call can be for a child partition.
func (r *Router) scheduleRetry(queue uint32, d retryDelay) {
	var once sync.Once
	again := func() { once.Do(func() { r.retryQueued(queue) }) }
	forget := d.leaders.onChange(d.partition, again)
	r.rt.AfterFunc(d.timeout, func() { forget(); again() })
	if d.leaders.Leader(d.partition) != d.known { // learned just before onChange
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
	var delay retryDelay
	if r.writeOrder.endRetry(partition, func(c *replica.Request) { delay = r.retryDelayOf(r.view.Load(), c) }) {
		r.scheduleRetry(partition, delay)
	}
}

// expireQueued fails the queued calls whose deadline has passed.
func (r *Router) expireQueued(now int64) {
	for _, c := range r.writeOrder.takeExpired(now, r.stalls.Elapsed) {
		r.retryOrFail(r.view.Load(), c)
	}
}
