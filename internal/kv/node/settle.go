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
	newsTimeout = 500 * time.Millisecond
)

// stoppingReply is the error for calls that were not executed before the node stopped.
const stoppingReply = command.ClusterDown + " this node is stopping: the command was not executed"

// onReplicaOutcome handles a call that a local replica has finished with.
func (n *Node) answered(c *replica.Request, o replica.Outcome) {
	if !c.IsWrite() && o == replica.Done && n.hold(c) {
		return
	}
	if c.Published && o == replica.Done {
		n.afterDelivery(c.Deadline, func() { n.settle(c, o) })
		return
	}
	n.settle(c, o)
}

// handleOutcome replies to or retries a call, given its outcome on a local replica or another node.
func (n *Node) settle(c *replica.Request, o replica.Outcome) {
	if origin, ok := c.Origin.(*remoteOrigin); ok {
		if o == replica.Waiting {
			n.tellWaiting(*origin, c)
			return
		}
		if c.IsWrite() && c.Wait == nil && !isErrand(c) && o == replica.NotExecuted {
			n.refusals.refuse(origin.from, c.Partition)
		}
		n.answerRemote(*origin, c, o)
		return
	}
	if _, ok := c.Origin.(ownWrite); ok {
		if o == replica.NotExecuted {
			// If another node rejected it, the next local write is marked as first, which clears this record.
			n.refusals.refuse(n.id, c.Partition)
		}
		again := o == replica.NotExecuted && c.Deadline > n.clock.Monotonic() && !c.Call.Client.HasLeft() && !n.isStopping()
		c.Waited = c.Waited || again // set before another goroutine can send it
		later, due := n.waiting.leave(c, again)
		if due {
			defer n.tryAgain(c.Partition)
		}
		if again {
			if later {
				n.tryLater(n.view.Load(), c)
			}
			return
		}
	}
	switch o {
	case replica.Done:
		n.reply(c)
	case replica.Waiting:
		n.blocks(c)
	case replica.Unknown:
		if c.Wait != nil {
			c.Wait.Lost = true // the next leader can resolve the outcome
			n.later(n.view.Load(), c)
			return
		}
		n.failUnknown(c)
	case replica.NotExecuted:
		n.later(n.view.Load(), c)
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
func (n *Node) later(v *view, c *replica.Request) {
	// Evaluate each condition once, so that a concurrent change cannot select the wrong reply.
	stopping, left, late := n.isStopping(), c.Call.Client.HasLeft(), c.Deadline <= n.clock.Monotonic()
	inVain := stopping || left || late
	switch {
	case inVain && c.MayHaveHappened():
		n.failUnknown(c)
	case stopping:
		n.fail(c, stoppingReply)
	case isErrand(c) && !inVain:
		n.afterFunc(retryAfter, func() { n.send(c, false) }) // priority commands bypass the queue
	case left:
		n.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader, and the client has disconnected: the command "+
			"was not executed", c.Partition))
	case !late:
		c.Waited = true
		if n.waiting.join(c) {
			n.tryLater(v, c)
		} // otherwise a retry of the queue is already scheduled
	case c.Call.Cluster && n.moved(v, v.routing.leader(c.Partition), c):
		n.reply(c) // redirect, although this node could not get a reply from that leader
	default:
		n.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader: the command was not executed", c.Partition))
	}
}

// scheduleRetry retries the queue that holds c after a leader change or a short delay.
func (n *Node) tryLater(v *view, c *replica.Request) {
	left := c.Deadline - n.clock.Monotonic()
	known, wait := v.routing.leader(c.Partition), time.Duration(0) // no delay if the leader has changed
	switch known {
	case "":
		wait = newsTimeout
	case c.Asked:
		if wait = retryAfter; v.isOutdated(c) {
			wait = 0
		}
	}
	var once sync.Once
	again := func() { once.Do(func() { n.tryAgain(c.Partition) }) }
	forget := v.routing.onChange(c.Partition, again)
	n.afterFunc(min(wait, time.Duration(left)), func() { forget(); again() })
	if v.routing.leader(c.Partition) != known { // learned just before onChange
		forget()
		again()
	}
}

// retryQueued routes the queued calls of a partition again, in order.
func (n *Node) tryAgain(partition uint32) {
	calls := n.waiting.takeAll(partition)
	if len(calls) == 0 {
		return
	}
	for _, c := range calls {
		if c.Call.Client.HasLeft() {
			n.later(n.view.Load(), c)
		} else {
			n.send(c, true)
		}
	}
	if c := n.waiting.gone(partition); c != nil {
		n.tryLater(n.view.Load(), c)
	}
}

// expireQueued fails the queued calls whose deadline has passed.
func (n *Node) endWaits(now int64) {
	for _, c := range n.waiting.takeExpired(now) {
		n.later(n.view.Load(), c)
	}
}
