package node

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

const (
	// retryAfter is the pause before a leader that did not take a call is asked
	// again, unless there is news of another one.
	retryAfter = 20 * time.Millisecond
	// newsTimeout bounds the wait for news of a leader: news may get lost.
	newsTimeout = 500 * time.Millisecond
)

// stoppingReply answers what a node did not execute before it stopped.
const stoppingReply = command.ClusterDown + " this node is stopping: the command was not executed"

// answered takes a call back from a replica here.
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

// settle decides what becomes of a call that a replica here or another node had: a reply,
// or another try.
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
			// If another node refused it, the next local write is a first one.
			n.refusals.refuse(n.id, c.Partition)
		}
		again := o == replica.NotExecuted && c.Deadline > n.clock.Monotonic() && !c.Call.Client.HasLeft() && !n.isStopping()
		c.Waited = c.Waited || again // before others can send it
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
			c.Wait.Lost = true // the next leader knows what became of it
			n.later(n.view.Load(), c)
			return
		}
		n.failUnknown(c)
	case replica.NotExecuted:
		n.later(n.view.Load(), c)
	}
}

// failUnknown completes a call of this node's own that may have been executed.
func (n *Node) failUnknown(c *replica.Request) {
	n.fail(c, fmt.Sprintf(command.UnknownResult+" partition %d did not confirm in time: the command may or may not have been executed",
		c.Partition))
}

// reply completes a call of this node's own with the reply that it has.
func (n *Node) reply(c *replica.Request) {
	if c.Wait != nil {
		c.Call.Client.Block(nil)
	}
	c.Call.Finish()
}

// fail completes a call of this node's own with an error.
func (n *Node) fail(c *replica.Request, message string) {
	c.Call.ReadAt = command.Position{}
	c.Call.Out.Reset()
	c.Call.Out.Error(message)
	n.reply(c)
}

// later routes a call again when there is news of a leader, or soon, until its
// deadline or until its client has left.
func (n *Node) later(v *view, c *replica.Request) {
	// Each is asked once: what changes meanwhile must not make the reply another one.
	stopping, left, late := n.isStopping(), c.Call.Client.HasLeft(), c.Deadline <= n.clock.Monotonic()
	inVain := stopping || left || late
	switch {
	case inVain && c.MayHaveHappened():
		n.failUnknown(c)
	case stopping:
		n.fail(c, stoppingReply)
	case isErrand(c) && !inVain:
		n.afterFunc(retryAfter, func() { n.send(c, false) }) // it waits for nobody
	case left:
		n.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader, and the client has disconnected: the command "+
			"was not executed", c.Partition))
	case !late:
		c.Waited = true
		if n.waiting.join(c) {
			n.tryLater(v, c)
		} // else it goes when the first that waits goes
	case c.Call.Cluster && n.moved(v, v.routing.leader(c.Partition), c):
		n.reply(c) // where the client is sent now is not known to answer from here
	default:
		n.fail(c, fmt.Sprintf(command.ClusterDown+" partition %d has no reachable leader: the command was not executed", c.Partition))
	}
}

// tryLater sees to it that what waits behind c goes when there is news of a leader,
// or soon.
func (n *Node) tryLater(v *view, c *replica.Request) {
	left := c.Deadline - n.clock.Monotonic()
	known, wait := v.routing.leader(c.Partition), time.Duration(0) // somebody else leads by now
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

// tryAgain routes what waits for a partition, in order.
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

// endWaits answers the calls that have waited for a leader in vain.
func (n *Node) endWaits(now int64) {
	for _, c := range n.waiting.takeExpired(now) {
		n.later(n.view.Load(), c)
	}
}
