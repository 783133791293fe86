package router

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// leaderWaitTimeout bounds the wait for a leader announcement, which may be lost.
const leaderWaitTimeout = 500 * time.Millisecond

// One in backlogSampling writes is checked for a backlog, since that reads the clock.
const backlogSampling = 8

// stoppingReply is the error for calls that were not executed before the node stopped.
const stoppingReply = command.ClusterDown + " this node is stopping: the command was not executed"

// OnReplicaOutcome handles a call that a local replica has finished with.
func (r *Router) OnReplicaOutcome(req *replica.Request, o replica.Outcome) {
	if req.ParkedAt != 0 && req.Wait == nil && o == replica.Done {
		r.lockWaits.Add(1)
		r.lockWaitMillis.Add(max(0, r.rt.Time.WallMillis()-req.ParkedAt))
	}
	if operations.IsWatch(req.Call) {
		r.services.Watches.OnPoll()
	}
	if req.Call.Spec.LongPoll != nil && !req.IsWrite() && o == replica.Done && r.services.Blocking.ParkLongPoll(req) {
		return
	}
	if req.Published && o == replica.Done {
		r.services.PubSub.AfterDelivery(req.Deadline, func() { r.handleOutcome(req, o) })
		return
	}
	if o == replica.Unknown && req.Peer == "" && req.Forwarding != nil {
		req.Call.Out.Reset()
		r.forwardLost(req) // the next leader knows its request ID
		return
	}
	r.handleOutcome(req, o)
}

// LockWaits returns how many writes have waited for a lock at a local replica, and for how long in total.
func (r *Router) LockWaits() (uint64, time.Duration) {
	return r.lockWaits.Load(), time.Duration(r.lockWaitMillis.Load()) * time.Millisecond
}

// Reject ends a call that the local replica has not executed. It is retried like any other.
func (r *Router) Reject(req *replica.Request) { r.handleOutcome(req, replica.NotExecuted) }

// handleOutcome replies to or retries a call, given its outcome on a local replica or another node.
func (r *Router) handleOutcome(req *replica.Request, o replica.Outcome) {
	if o == replica.NotExecuted {
		req.Call.DropLoads()
	}
	if origin, ok := req.Origin.(*remoteOrigin); ok {
		if o == replica.Waiting {
			r.sendBlockedNotice(*origin, req)
			return
		}
		if req.IsWrite() && req.Wait == nil && !isPriority(req) && !req.Call.Spec.IsTxnRequest() && o == replica.NotExecuted {
			r.rejections.record(origin.from, req.Partition)
		}
		if o == replica.NotExecuted && req.PollUntil != 0 && operations.IsWatch(req.Call) {
			// The sender would repeat its request, and so ask the next leader for all the changes that the poll has skipped.
			operations.ReplyProgress(req.Call)
			o = replica.Done
		}
		r.replyToRemote(*origin, req, o)
		return
	}
	if _, ok := req.Origin.(localWrite); ok {
		if o == replica.Done && req.Sequence%backlogSampling == 0 {
			r.checkForBacklog(req)
		}
		if o == replica.NotExecuted {
			// If another node rejected it, the next local write is marked as first, which clears this record.
			r.rejections.record(r.rt.ID, req.Partition)
			r.extendDeadline(req)
		}
		again := o == replica.NotExecuted && req.Deadline > r.rt.Clock.Monotonic() && !req.Call.Client.IsDisconnected() && !r.rt.IsStopping()
		partition, delay := req.Partition, retryDelay{}
		if again { // once it is queued, another goroutine can send it
			req.Waited, delay = true, r.retryDelayOf(r.view.Load(), req)
		}
		later, due := r.writeOrder.complete(req, again)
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
		r.reply(req)
	case replica.Waiting:
		r.services.Blocking.OnBlocked(req)
	case replica.Unknown:
		if req.Wait != nil {
			req.Wait.Lost = true // the next leader can resolve the outcome
			r.retryOrFail(r.view.Load(), req)
			return
		}
		r.failUnknown(req)
	case replica.NotExecuted:
		r.retryOrFail(r.view.Load(), req)
	}
}

// checkForBacklog reports an executed write to the stall tracker, unless it has waited for a lock or data, or has a timeout of its own.
func (r *Router) checkForBacklog(req *replica.Request) {
	c := req.Call
	if c.Client != nil && c.Spec.Step == command.NoStep && c.Deadline.IsZero() && req.Wait == nil && req.ParkedAt == 0 && !c.Out.IsError() {
		r.extendDeadline(req)
		r.stalls.Succeeded(req.Partition, req.Deadline)
	}
}

// failUnknown fails a local call that may or may not have been executed.
func (r *Router) failUnknown(req *replica.Request) {
	r.fail(req, fmt.Sprintf(command.UnknownResult+" partition %d did not confirm in time: the command may or may not have been executed",
		req.Partition))
}

// reply completes a local call with its current reply.
func (r *Router) reply(req *replica.Request) {
	if req.Wait != nil {
		req.Call.Client.Block(nil)
	}
	if failsLaterCalls(req.Call) && r.isSequential(req.Call) {
		req.Call.Client.Abandon() // the writes of the same stage may have more time left
	}
	req.Call.Finish()
}

// fail completes a local call with an error.
func (r *Router) fail(req *replica.Request, message string) {
	req.Call.ReadAt = command.Position{}
	req.Call.Out.Reset()
	req.Call.Out.Error(message)
	r.reply(req)
}

// retryOrFail queues a call to be routed again after a leader change or a short delay. It fails the call instead if its
// deadline has passed, its client has disconnected or is abandoned, or the node is stopping.
func (r *Router) retryOrFail(v *View, req *replica.Request) {
	r.extendDeadline(req)
	// Evaluate each condition once, so that a concurrent change cannot select the wrong reply.
	stopping, left, late := r.rt.IsStopping(), req.Call.Client.IsDisconnected(), req.Deadline <= r.rt.Clock.Monotonic()
	abandoned := req.Call.IsAbandoned()
	giveUp := stopping || left || late || abandoned
	switch {
	case giveUp && req.MayHaveExecuted():
		r.failUnknown(req)
	case stopping:
		r.fail(req, stoppingReply)
	case isPriority(req) && !giveUp:
		r.rt.AfterFunc(service.RetryAfter, func() { r.send(req, notRetried) }) // priority commands bypass the queue
	case req.Call.Spec.IsTxnRequest() && !giveUp: // the queue may wait for a write that waits for the transaction
		req.Waited = true
		r.afterDelay(r.retryDelayOf(v, req), func() { r.send(req, notRetried) })
	case left:
		r.fail(req, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader, and the client has disconnected: the command "+
			"was not executed", req.Partition))
	case abandoned && !late:
		r.fail(req, command.ErrAbandoned)
	case !late:
		req.Waited = true
		if delay := r.retryDelayOf(v, req); r.writeOrder.enqueue(req) {
			r.scheduleRetry(delay.partition, delay)
		} // otherwise a retry of the queue is already scheduled
	case req.Call.Cluster && r.setMovedReply(v, v.Leaders.Leader(req.Partition), req):
		r.reply(req) // redirect, although this node could not get a reply from that leader
	default:
		r.fail(req, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader: the command was not executed", req.Partition))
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
func (r *Router) retryDelayOf(v *View, req *replica.Request) retryDelay {
	left := req.Deadline - r.rt.Clock.Monotonic()
	known, wait := v.Leaders.Leader(req.Partition), time.Duration(0) // no delay if the leader has changed
	switch known {
	case "":
		wait = leaderWaitTimeout
	case req.LastNode:
		if wait = service.RetryAfter; v.isStaleRoute(req) {
			wait = 0
		}
	}
	return retryDelay{leaders: v.Leaders, partition: req.Partition, known: known, timeout: min(wait, time.Duration(left))}
}

// scheduleRetry retries a queue after the delay of one of its calls. While a split is fenced, that call can be for a child partition.
func (r *Router) scheduleRetry(queue uint32, d retryDelay) {
	r.afterDelay(d, func() { r.retryQueued(queue) })
}

func (r *Router) afterDelay(d retryDelay, then func()) {
	again := sync.OnceFunc(then)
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
	for _, req := range calls {
		if req.Call.Client.IsDisconnected() {
			r.retryOrFail(r.view.Load(), req)
		} else {
			r.send(req, retriedFrom(partition))
		}
	}
	var delay retryDelay
	if r.writeOrder.endRetry(partition, func(req *replica.Request) { delay = r.retryDelayOf(r.view.Load(), req) }) {
		r.scheduleRetry(partition, delay)
	}
}

// expireQueued fails the queued calls whose deadline has passed.
func (r *Router) expireQueued(now int64) {
	for _, req := range r.writeOrder.takeExpired(now, r.stalls.Elapsed) {
		r.retryOrFail(r.view.Load(), req)
	}
}
