package node

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// Calls are routed as follows:
//
//	Submit ── keys in several partitions? ──> one part per partition, merged at the end
//	   │              └── must be atomic? ──> a transaction (txn.go)
//	 route ── local leader ──> replica ──> onReplicaOutcome
//	   ├───── remote leader ──> forward ──> ForwardReply
//	   │              └───────> cluster client: MOVED (see redirect)
//	   └───── no leader, or not executed: wait for a leader and route again
//
// The wait ends at the call's deadline or when its client disconnects. A call is retried only if it cannot be executed
// twice as a result. Otherwise it fails with UNKNOWNRESULT, which no client retries automatically.

// maxCommandBytes bounds a write, so that its log entry fits into one transport record.
const maxCommandBytes = transport.MaxRecordBytes - 1<<20

// Submit implements resp.Backend. It starts the calls in order and does not wait for them.
func (n *Node) Submit(calls []*command.Call) {
	v := n.view.Load()
	now := n.clock.Monotonic()
	b := batch{node: n, now: now}
	closed := n.unavailableError(v)
	for i, c := range calls {
		b.remaining = len(calls) - i
		if closed != "" {
			c.Fail(closed)
			continue
		}
		deadline := now + (n.callTimeout + transferTime(command.CommandSize(c.Args))).Nanoseconds()
		if !c.Deadline.IsZero() {
			deadline = now + int64(time.Until(c.Deadline))
		}
		n.keyStats.record(c, now)
		if b.barrier == nil || !b.barrier.deferIfDependent(c) {
			n.start(v, &b, c, deadline)
		}
	}
	b.send()
	if b.barrier != nil {
		b.barrier.release()
	}
}

// start sends a call, or each of its parts, to its partition, or adds it to the batch.
func (n *Node) start(v *view, b *batch, c *command.Call, deadline int64) {
	if format := c.Spec.NeededFormat(c.Args); format > v.m.Format() {
		c.Fail(fmt.Sprintf("ERR '%s' is unavailable until every node runs a version that supports it (it needs log format %d, and the "+
			"cluster uses %d)",
			c.Spec.FullName, format, v.m.Format()))
		return
	}
	if c.Spec.MayBlock(c.Args) {
		b.send() // earlier writes go first
		if c.Spec.IsWrite() {
			n.startBlocking(v, c)
		} else {
			n.startBlockingRead(c)
		}
		return
	}
	if c.Cluster && (c.Spec.Scope == command.Partitions || c.Spec.Scope == command.OnePartition) {
		n.startOnLedPartitions(v, c, deadline)
		return
	}
	if c.Spec.NodeCoordinated {
		b.send() // earlier writes go first
		n.startTxn(b, c, deadline)
		return
	}
	switch {
	case c.Cluster:
	case c.Spec.MayAccessUndeclared && v.router.CrossPartition:
		c = n.wrapUndeclared(c, deadline)
	case c.Spec == scanSpec && v.router.Partitions > 1:
		c = n.wrapScan(c, deadline)
	}
	var room [4]command.Part
	parts := v.router.Route(room[:0], c)
	command.Gather(c, parts)
	client, trail := c.Client, c.OnRoute
	for _, p := range parts { // c must not be used once the last part completes
		p.Call.Client, p.Call.OnRoute = client, trail
		if trail != nil && p.Partition != command.MultiPartition && v.routing.leader(p.Partition) == n.id {
			trail(p.Partition, string(n.id)) // remote leaders are reported by send
		}
		write := p.Call.Spec.IsWrite()
		switch {
		case p.Partition == command.MultiPartition:
			b.send() // earlier writes go first
			n.startTxn(b, c, deadline)
		case !write && n.tryLeaseRead(v, b.now, p):
		case write && v.routing.leader(p.Partition) == n.id:
			b.add(p, deadline)
		default:
			b.send() // the batch may hold writes from before a leader change
			n.route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: deadline})
		}
	}
}

// tryLeaseRead is the fast path for reads: it serves a part under the local leader's lease without allocating a
// request. If it returns false, the part is unchanged.
func (n *Node) tryLeaseRead(v *view, now int64, p command.Part) bool {
	if p.Call.Spec.Program != nil || p.Call.Spec.Wait != nil || v.routing.leader(p.Partition) != n.id {
		return false
	}
	r := n.replica(p.Partition)
	if r == nil || !tryShortRead(r, p.Call, now) {
		return false
	}
	p.Call.Finish()
	return true
}

// tryShortRead serves a read under a lease, unless the read turns out to be long. In that case it changes only
// c.TakesLong and returns false.
func tryShortRead(r *replica.Replica, c *command.Call, now int64) bool {
	if c.NeedsOffload {
		return false
	}
	c.Inline = true
	answered := r.TryRead(c, now) && !c.NeedsOffload
	c.Inline = false
	return answered
}

// route assigns a sequence number to a new call and sends it.
func (n *Node) route(c *replica.Request) {
	c.Sequence = n.sequence.Add(1)
	n.send(c, false)
}

// send sends a call to the leader of its partition. again is true for calls from writeOrder.takeAll.
func (n *Node) send(c *replica.Request, again bool) {
	if c.Wait != nil || isPriority(c) {
		n.sendUnordered(c)
		return
	}
	v := n.view.Load()
	if n.rerouteAfterSplit(v, c) {
		return
	}
	if !c.IsWrite() && (c.Call.ReadAny || v.m.Settings.Reads == cluster.ReadsAny) && c.Call.Spec.Wait == nil && c.Call.Observer == nil && c.Call.Spec.Flags&command.Nestable == 0 {
		if r := n.replica(c.Partition); r != nil && r.ReadAny(c) {
			n.reply(c)
			return
		}
	}
	if c.IsWrite() && n.writeOrder.enqueueIfBlocked(c, again) {
		return
	}
	leads := v.routing.leadership(c.Partition)
	leader := leads.Leader.Node
	if trail := c.Call.OnRoute; trail != nil && leader != n.id {
		trail(c.Partition, string(leader))
	}
	switch {
	case leader == "":
		n.retryOrFail(v, c)
	case c.Forwarding != nil && c.Forwarding.LostTerm >= leads.Term:
		n.waitForSuccessor(v, c)
	case leader != n.id && c.Call.Cluster && !c.Waited:
		n.redirect(v, leads, c)
	case c.IsWrite() && len(n.writeOrder.admit([]*replica.Request{c}, leader, again)) == 0:
		// Queued behind earlier writes.
	case leader == n.id:
		c.LastNode = leader
		if c.Forwarding != nil {
			n.retargetLocally(leads.Term, c)
		}
		n.execute(c)
	default:
		c.LastNode = leader
		n.forward(leads, c)
	}
}

// execute passes a call to the local replica, which rejects it unless it is the leader.
func (n *Node) execute(c *replica.Request) {
	r := n.replica(c.Partition)
	switch {
	case r == nil:
		n.handleOutcome(c, replica.NotExecuted)
	case !c.MayHaveExecuted() && n.rejectInvalid(c.Partition, c.Call):
		n.handleOutcome(c, replica.Done)
	case c.Wait != nil, isPriority(c):
		if !r.Submit(c) {
			n.handleOutcome(c, replica.NotExecuted)
		}
	case c.IsWrite():
		n.propose([]*replica.Request{c})
	case tryShortRead(r, c.Call, n.clock.Monotonic()):
		n.onReplicaOutcome(c, replica.Done)
	case c.Call.NeedsOffload:
		n.background(func() { n.runLongRead(r, c) })
	case !r.Submit(c):
		n.handleOutcome(c, replica.NotExecuted)
	}
}

// runLongRead serves a long read. It runs on its own goroutine so that it blocks no other work.
func (n *Node) runLongRead(r *replica.Replica, c *replica.Request) {
	watchdog := n.stalls.watch(nil)
	answered := r.TryRead(c.Call, n.clock.Monotonic())
	watchdog.stop()
	switch {
	case answered:
		n.onReplicaOutcome(c, replica.Done)
	case !r.Submit(c):
		n.handleOutcome(c, replica.NotExecuted)
	}
}

// rejectInvalid reports whether a call must not reach the local replica, and if so sets its error reply. Capacity is
// checked later, when the call is proposed; see admission.
func (n *Node) rejectInvalid(partition uint32, c *command.Call) bool {
	switch {
	case c.Spec.Program != nil && catalog.Commands.Executable(c.Args) == nil:
		// Keep it out of the log, because no replica could apply it.
		c.Out.Error("ERR malformed transaction")
	case operations.ReadsUsers(c.Spec) && n.rejectIfUsersLag(c):
	case c.Spec.IsWrite() && command.CommandSize(c.Args) > maxCommandBytes:
		c.Out.Error(fmt.Sprintf("ERR the command is longer than %d bytes", maxCommandBytes))
	case n.log.Full() && n.admission.refuseEarly(partition, c):
	default:
		return false
	}
	return true
}

// propose submits admitted writes to their replicas, in order. A write that its replica rejects, or that follows a
// rejected write, has the outcome NotExecuted.
func (n *Node) propose(writes []*replica.Request) {
	for _, c := range n.rejections.admit(n.id, writes, n.submitToReplica) {
		n.handleOutcome(c, replica.NotExecuted)
	}
}

// submitToReplica submits a write to its local replica and reports whether it was accepted.
func (n *Node) submitToReplica(c *replica.Request) bool {
	r := n.replica(c.Partition)
	return r != nil && r.Submit(c)
}
