package node

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

const (
	// retryAfter is the delay before a call is resent to a leader that rejected it, unless the leader changes first.
	retryAfter = 20 * time.Millisecond
	// leaderWaitTimeout bounds the wait for a leader announcement, which may be lost.
	leaderWaitTimeout = 500 * time.Millisecond
)

// stoppingReply is the error for calls that were not executed before the node stopped.
const stoppingReply = command.ClusterDown + " this node is stopping: the command was not executed"

// onReplicaOutcome handles a call that a local replica has finished with.
func (n *Node) onReplicaOutcome(c *replica.Request, o replica.Outcome) {
	if !c.IsWrite() && o == replica.Done && n.parkLongPoll(c) {
		return
	}
	if c.Published && o == replica.Done {
		n.afterDelivery(c.Deadline, func() { n.handleOutcome(c, o) })
		return
	}
	n.handleOutcome(c, o)
}

// handleOutcome replies to or retries a call, given its outcome on a local replica or another node.
func (n *Node) handleOutcome(c *replica.Request, o replica.Outcome) {
	if origin, ok := c.Origin.(*remoteOrigin); ok {
		if o == replica.Waiting {
			n.sendBlockedNotice(*origin, c)
			return
		}
		if c.IsWrite() && c.Wait == nil && !isPriority(c) && o == replica.NotExecuted {
			n.rejections.record(origin.from, c.Partition)
		}
		n.replyToRemote(*origin, c, o)
		return
	}
	if _, ok := c.Origin.(localWrite); ok {
		if o == replica.NotExecuted {
			// If another node rejected it, the next local write is marked as first, which clears this record.
			n.rejections.record(n.id, c.Partition)
		}
		again := o == replica.NotExecuted && c.Deadline > n.clock.Monotonic() && !c.Call.Client.IsDisconnected() && !n.isStopping()
		c.Waited = c.Waited || again // set before another goroutine can send it
		later, due := n.writeOrder.complete(c, again)
		if due {
			defer n.retryQueued(c.Partition)
		}
		if again {
			if later {
				n.scheduleRetry(n.view.Load(), c)
			}
			return
		}
	}
	switch o {
	case replica.Done:
		n.reply(c)
	case replica.Waiting:
		n.markBlocked(c)
	case replica.Unknown:
		if c.Wait != nil {
			c.Wait.Lost = true // the next leader can resolve the outcome
			n.retryOrFail(n.view.Load(), c)
			return
		}
		n.failUnknown(c)
	case replica.NotExecuted:
		n.retryOrFail(n.view.Load(), c)
	}
}

// failUnknown fails a local call that may or may not have been executed.
func (n *Node) failUnknown(c *replica.Request) {
	n.fail(c, fmt.Sprintf(command.UnknownResult+" partition %d did not confirm in time: the command may or may not have been executed",
		c.Partition))
}

// reply completes a local call with its current reply.
func (n *Node) reply(c *replica.Request) {
	if c.Wait != nil {
		c.Call.Client.Block(nil)
	}
	c.Call.Finish()
}

// fail completes a local call with an error.
func (n *Node) fail(c *replica.Request, message string) {
	c.Call.ReadAt = command.Position{}
	c.Call.Out.Reset()
	c.Call.Out.Error(message)
	n.reply(c)
}

// retryOrFail queues a call to be routed again after a leader change or a short delay. It fails the call instead if its
// deadline has passed, its client has disconnected or the node is stopping.
func (n *Node) retryOrFail(v *view, c *replica.Request) {
	// Evaluate each condition once, so that a concurrent change cannot select the wrong reply.
	stopping, left, late := n.isStopping(), c.Call.Client.IsDisconnected(), c.Deadline <= n.clock.Monotonic()
	giveUp := stopping || left || late
	switch {
	case giveUp && c.MayHaveExecuted():
		n.failUnknown(c)
	case stopping:
		n.fail(c, stoppingReply)
	case isPriority(c) && !giveUp:
		n.afterFunc(retryAfter, func() { n.send(c, false) }) // priority commands bypass the queue
	case left:
		n.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader, and the client has disconnected: the command "+
			"was not executed", c.Partition))
	case !late:
		c.Waited = true
		if n.writeOrder.enqueue(c) {
			n.scheduleRetry(v, c)
		} // otherwise a retry of the queue is already scheduled
	case c.Call.Cluster && n.setMovedReply(v, v.routing.leader(c.Partition), c):
		n.reply(c) // redirect, although this node could not get a reply from that leader
	default:
		n.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader: the command was not executed", c.Partition))
	}
}

// scheduleRetry retries the queue that holds c after a leader change or a short delay.
func (n *Node) scheduleRetry(v *view, c *replica.Request) {
	left := c.Deadline - n.clock.Monotonic()
	known, wait := v.routing.leader(c.Partition), time.Duration(0) // no delay if the leader has changed
	switch known {
	case "":
		wait = leaderWaitTimeout
	case c.LastNode:
		if wait = retryAfter; v.isStaleRoute(c) {
			wait = 0
		}
	}
	var once sync.Once
	again := func() { once.Do(func() { n.retryQueued(c.Partition) }) }
	forget := v.routing.onChange(c.Partition, again)
	n.afterFunc(min(wait, time.Duration(left)), func() { forget(); again() })
	if v.routing.leader(c.Partition) != known { // learned just before onChange
		forget()
		again()
	}
}

// retryQueued routes the queued calls of a partition again, in order.
func (n *Node) retryQueued(partition uint32) {
	calls := n.writeOrder.takeAll(partition)
	if len(calls) == 0 {
		return
	}
	for _, c := range calls {
		if c.Call.Client.IsDisconnected() {
			n.retryOrFail(n.view.Load(), c)
		} else {
			n.send(c, true)
		}
	}
	if c := n.writeOrder.endRetry(partition); c != nil {
		n.scheduleRetry(n.view.Load(), c)
	}
}

// expireQueued fails the queued calls whose deadline has passed.
func (n *Node) expireQueued(now int64) {
	for _, c := range n.writeOrder.takeExpired(now) {
		n.retryOrFail(n.view.Load(), c)
	}
}
