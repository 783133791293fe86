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
func (n *Node) startBlocking(v *view, c *command.Call) {
	// As in Redis, invalid arguments are rejected immediately, whatever the keys contain.
	now := n.clock.WallMillis()
	if c.Spec.Awaits != store.Stream { // a stream command only blocks if its arguments are valid
		n.validator.Read(c, emptyStore, now, 0, 1, ring.Spread)
		if c.Out.IsError() {
			c.Finish()
			return
		}
		c.Out.Reset()
	}
	n.routeBlocking(v, c, now, addSaturating(n.clock.Monotonic(), c.Spec.Wait(c.Args)))
}

// routeBlocking starts a blocking command on the partitions of its keys. start is the wall time at which the client
// blocked, and until is the monotonic time at which it times out.
func (n *Node) routeBlocking(v *view, c *command.Call, start, until int64) {
	keys := c.Spec.KeyArgs(c.Args)
	slot := v.router.Slot(c.Args[keys[0].Index])
	partition, samePartition := v.router.Partition(slot), true
	anyKey := len(c.Spec.KeySpecs) == 1 // it pops from any one of its keys
	for _, k := range keys[1:] {
		s := v.router.Slot(c.Args[k.Index])
		samePartition = samePartition && v.router.Partition(s) == partition
		if s != slot && c.Cluster || !anyKey && !samePartition && !v.router.CrossPartition {
			c.Fail(command.ErrCrossSlot)
			return
		}
	}
	switch {
	case !samePartition && anyKey:
		n.startMultiWait(v, c, start, until)
		return
	case !samePartition:
		n.startBlockingMove(partition, c, start, until)
		return
	}
	n.blockOnPartition(c, partition, start, until)
}

// emptyStore is used to validate a command's arguments by executing it.
var emptyStore = store.New(0)

// addSaturating returns monotonic + d, or math.MaxInt64 on overflow.
func addSaturating(monotonic int64, d time.Duration) int64 {
	if int64(d) > math.MaxInt64-monotonic {
		return math.MaxInt64
	}
	return monotonic + int64(d)
}

// blockOnPartition starts a blocking command on one partition. The times are as in routeBlocking.
func (n *Node) blockOnPartition(c *command.Call, partition uint32, start, until int64) {
	n.sendUnordered(&replica.Request{
		Call: c, Partition: partition, Sequence: n.sequence.Add(1), Deadline: addSaturating(until, n.callTimeout),
		Wait: &replica.Wait{ID: n.forwards.nextID(), Start: start, Until: until},
	})
}

// sendUnordered sends a blocking or priority command to the leader of its partition, bypassing writeOrder.
func (n *Node) sendUnordered(c *replica.Request) {
	v := n.view.Load()
	if before := c.Partition; c.Wait != nil && !v.routeWait(c) {
		n.routeBlocking(v, c.Call, c.Wait.Start, c.Wait.Until)
		return
	} else if c.Partition != before && c.MayHaveExecuted() {
		n.failUnknown(c) // the child cannot deduplicate against the parent
		return
	}
	leads := v.routing.leadership(c.Partition)
	switch leader := leads.Leader.Node; {
	case leader == "":
		n.retryOrFail(v, c)
	case leader == n.id:
		c.LastNode = leader
		n.execute(c)
	case c.Call.Cluster && !c.Waited && !c.Wait.Waited && !c.Wait.Lost:
		n.redirect(v, leads, c)
	default:
		c.LastNode = leader
		n.forward(leads, c)
	}
}

// markBlocked marks the client as blocked once the leader has reported that the call is waiting.
func (n *Node) markBlocked(c *replica.Request) {
	c.Call.Client.Block(func() { n.unblock(c) })
}

// unblock makes a blocked call time out now. Any goroutine may call it.
func (n *Node) unblock(c *replica.Request) {
	c.Wait.End() // in case it is resent to a new leader
	leader := n.view.Load().routing.leader(c.Partition)
	if leader == n.id {
		n.unblockLocal(c.Partition, c.Wait.ID)
	} else if leader != "" {
		n.sendUnblock(leader, c)
	}
}

// unblockLocal makes a call that is blocked on a local replica time out now.
func (n *Node) unblockLocal(partition uint32, id uint64) {
	if r := n.replica(partition); r != nil {
		n.shardOf(partition).post(event{r: r, fn: func() { r.EndWait(id) }})
	}
}
