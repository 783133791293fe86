package node

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Blocking commands such as BLPOP wait on the leader of their partition (see package replica). The client's node drives
// them:
//
//	startBlocking ──> sendUnordered ── leader ──> an element is available ──> reply
//	                        │            └──────> Waiting: the client is blocked
//	                        └── no leader, a new leader or a broken connection: send again
//
// They can stay in flight indefinitely, so they bypass writeOrder. That is safe because a blocked client sends no other
// commands.

// startBlocking starts a blocking command.
func (n *Node) startWait(v *view, c *command.Call) {
	// As in Redis, invalid arguments are rejected immediately, whatever the keys contain.
	now := n.clock.WallMillis()
	if c.Spec.Awaits != store.Stream { // a stream command only blocks if its arguments are valid
		n.nowhere.Read(c, emptyStore, now, 0, 1, ring.Spread)
		if c.Out.IsError() {
			c.Finish()
			return
		}
		c.Out.Reset()
	}
	n.spreadWait(v, c, now, after(n.clock.Monotonic(), c.Spec.Wait(c.Args)))
}

// routeBlocking starts a blocking command on the partitions of its keys. start is the wall time at which the client
// blocked, and until is the monotonic time at which it times out.
func (n *Node) spreadWait(v *view, c *command.Call, began, until int64) {
	keys := c.Spec.KeyArgs(c.Args)
	slot := v.router.Slot(c.Args[keys[0].Index])
	partition, together := v.router.Partition(slot), true
	alike := len(c.Spec.KeySpecs) == 1 // it pops from any one of its keys
	for _, k := range keys[1:] {
		s := v.router.Slot(c.Args[k.Index])
		together = together && v.router.Partition(s) == partition
		if s != slot && c.Cluster || !alike && !together && !v.router.Spreads {
			c.Fail(command.ErrCrossSlot)
			return
		}
	}
	switch {
	case !together && alike:
		n.startWide(v, c, began, until)
		return
	case !together:
		n.startMove(partition, c, began, until)
		return
	}
	n.beginWait(c, partition, began, until)
}

// emptyStore is used to validate a command's arguments by executing it.
var emptyStore = store.New(0)

// addSaturating returns monotonic + d, or math.MaxInt64 on overflow.
func after(monotonic int64, d time.Duration) int64 {
	if int64(d) > math.MaxInt64-monotonic {
		return math.MaxInt64
	}
	return monotonic + int64(d)
}

// blockOnPartition starts a blocking command on one partition. The times are as in routeBlocking.
func (n *Node) beginWait(c *command.Call, partition uint32, began, until int64) {
	n.ask(&replica.Request{
		Call: c, Partition: partition, Sequence: n.sequence.Add(1), Deadline: after(until, n.callTimeout),
		Wait: &replica.Wait{ID: n.forwards.number(), Began: began, Until: until},
	})
}

// sendUnordered sends a blocking or priority command to the leader of its partition, bypassing writeOrder.
func (n *Node) ask(c *replica.Request) {
	v := n.view.Load()
	if before := c.Partition; c.Wait != nil && !v.placeWait(c) {
		n.spreadWait(v, c.Call, c.Wait.Began, c.Wait.Until)
		return
	} else if c.Partition != before && c.MayHaveHappened() {
		n.failUnknown(c) // the child cannot deduplicate against the parent
		return
	}
	leads := v.routing.leading(c.Partition)
	switch leader := leads.Leader.Node; {
	case leader == "":
		n.later(v, c)
	case leader == n.id:
		c.Asked = leader
		n.execute(c)
	case c.Call.Cluster && !c.Waited && !c.Wait.Waited && !c.Wait.Lost:
		n.redirect(v, leads, c)
	default:
		c.Asked = leader
		n.forward(leads, c)
	}
}

// markBlocked marks the client as blocked once the leader has reported that the call is waiting.
func (n *Node) blocks(c *replica.Request) {
	c.Call.Client.Block(func() { n.endWait(c) })
}

// unblock makes a blocked call time out now. Any goroutine may call it.
func (n *Node) endWait(c *replica.Request) {
	c.Wait.End() // in case it is resent to a new leader
	leader := n.view.Load().routing.leader(c.Partition)
	if leader == n.id {
		n.endWaitHere(c.Partition, c.Wait.ID)
	} else if leader != "" {
		n.sendEndWait(leader, c)
	}
}

// unblockLocal makes a call that is blocked on a local replica time out now.
func (n *Node) endWaitHere(partition uint32, id uint64) {
	if r := n.replica(partition); r != nil {
		n.shardOf(partition).post(event{r: r, fn: func() { r.EndWait(id) }})
	}
}
