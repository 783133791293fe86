package router

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxCommandBytes bounds a write, so that its log entry fits into one transport record.
const maxCommandBytes = transport.MaxRecordBytes - 1<<20

// isPriority reports whether a write bypasses the queued writes.
func isPriority(req *replica.Request) bool { return req.Call.Spec.Flags&command.Priority != 0 }

// keepsOrder reports whether a call that is neither blocking nor a priority command passes through writeOrder. The steps of a transaction
// do not, because an earlier write may be waiting for its locks.
func keepsOrder(req *replica.Request) bool { return req.IsWrite() && !req.Call.Spec.IsTxnRequest() }

// Submit starts the calls and does not wait for them. The calls of a client must be adjacent; pipeline.go describes their order.
func (r *Router) Submit(calls []*command.Call) {
	v := r.view.Load()
	loading := r.LoadingError(v)
	if loading != "" || v == nil {
		for _, c := range calls {
			c.Fail(cmp.Or(loading, command.ErrNoCluster))
		}
		return
	}
	for _, c := range calls {
		c.OnStandby = c.OnStandby || (c.ReadAny || v.Map.Settings.Reads == cluster.ReadsAny) && !c.Spec.IsWrite()
	}
	if r.isStandby() {
		calls = refuseOnStandby(calls)
	}
	b := localWrites{router: r, view: v, now: r.rt.Clock.Monotonic(), remaining: len(calls)}
	for len(calls) > 0 {
		calls[0].Client.OnAbandoned(&r.services.OnAbandoned)
		n := 0
		for ; n < len(calls) && calls[n].Client == calls[0].Client; n++ {
			r.adapt(v, calls[n])
			calls[n].AvoidsLocks = r.mustAvoidLocks(v, calls[n])
			if n > 0 && r.isSequential(calls[n]) && !mayLeavePartition(calls[n]) {
				r.keyStats.RecordAfter(calls[n-1], calls[n], b.now)
			} else {
				r.keyStats.Record(calls[n], b.now)
			}
		}
		if r.stageLength(v, calls[:n]) == n {
			r.startAll(v, &b, calls[:n])
		} else {
			b.remaining -= n
			(&pipeline{router: r, calls: slices.Clone(calls[:n])}).advance()
		}
		calls = calls[n:]
	}
	b.send()
}

// refuseOnStandby fails the calls that only a primary cluster serves, and returns the others.
func refuseOnStandby(calls []*command.Call) (rest []*command.Call) {
	for _, c := range calls {
		if refusal := c.StandbyRefusal(); refusal != "" {
			c.Fail(refusal)
		} else {
			rest = append(rest, c)
		}
	}
	return rest
}

func (r *Router) startAll(v *View, b *localWrites, calls []*command.Call) {
	for part := range slices.Chunk(calls, store.MaxPrefetch) {
		r.prefetch(v, part)
		for _, c := range part {
			r.start(v, b, c, r.deadlineOf(c, b.now))
			b.remaining--
		}
	}
}

// prefetch speeds up a pipeline of local reads. With several partitions, each store would get too few of the keys.
func (r *Router) prefetch(v *View, calls []*command.Call) {
	if len(calls) < store.MinPrefetch || v.SlotMap.Ranges[0] != ring.AllSlots || v.Leaders.Leader(0) != r.rt.ID {
		return
	}
	keys := make([][]byte, 0, store.MaxPrefetch)
	for _, c := range calls {
		if c.Spec.FirstKey == 1 && len(c.Args) > 1 && !c.Spec.IsWrite() {
			keys = append(keys, c.Args[1])
		}
	}
	if local := r.replicas.Get(0); local != nil && len(keys) >= store.MinPrefetch {
		local.State().Prefetch(keys)
	}
}

func (r *Router) deadlineOf(c *command.Call, now int64) int64 {
	if !c.Deadline.IsZero() {
		return now + int64(time.Until(c.Deadline))
	}
	return now + (r.rt.CallTimeout + peer.TransferTime(batch.CommandSize(c.Args))).Nanoseconds()
}

// Start starts a single call on behalf of a service. deadline is monotonic. The node must have joined a cluster.
func (r *Router) Start(c *command.Call, deadline int64) { r.startAlone(r.view.Load(), c, deadline) }

func (r *Router) startAlone(v *View, c *command.Call, deadline int64) {
	b := localWrites{router: r, view: v, now: r.rt.Clock.Monotonic(), remaining: 1}
	r.start(v, &b, c, deadline)
	b.send()
}

// start starts a call with the strategy that fits it.
func (r *Router) start(v *View, b *localWrites, c *command.Call, deadline int64) {
	if c.IsAbandoned() {
		c.Fail(command.ErrAbandoned)
		return
	}
	if format := c.Spec.NeededFormat(c.Args); format > v.Map.Format() {
		c.Fail(fmt.Sprintf("ERR %s is unavailable until every node runs a version that supports it (it needs log format %d, and the "+
			"cluster uses %d)"+command.FinalizeAdvice,
			c.Spec.Unavailable(c.Args, v.Map.Format()), format, v.Map.Format()))
		return
	}
	c.Atomic = r.isAtomic(v, c)
	var facts strategy.Facts
	facts.Describe(c, &v.Keys)
	if facts.Spans && c.Cluster && !hasOneSlot(c, v.Keys.Slot) {
		c.Fail(command.ErrCrossSlot)
		return
	}
	how := strategy.Choose(&facts)
	if v.Keys.SlotMap != nil && how != strategy.Listing {
		c = r.wrapForMerges(v, c, deadline)
	}
	switch how {
	case strategy.Direct:
		if c.Spec == scanSpec && v.Keys.Partitions > 1 {
			c = r.wrapScan(c, deadline)
		}
		r.startParts(v, b, c, deadline)
	case strategy.Tentative:
		r.startParts(v, b, r.services.Transactions.WrapUndeclared(c, deadline), deadline)
	case strategy.LedPartitions:
		r.startOnLedPartitions(v, c, deadline)
	case strategy.Block:
		b.send() // earlier writes go first
		r.services.Blocking.Start(c)
	default:
		b.send()
		r.services.Transactions.Start(c, deadline)
	}
}

// startParts sends a call, or each of its parts, to its partition, or adds it to b. A call that turns out to need several
// partitions at one instant becomes a transaction.
func (r *Router) startParts(v *View, b *localWrites, c *command.Call, deadline int64) {
	var buf [4]routing.Part
	client, onRoute := c.Client, c.OnRoute // c must not be used once it is complete, which without parts is at once
	parts := v.Keys.Route(buf[:0], c)
	r.retryPartsAlone(c, parts)
	routing.Gather(c, parts)
	for _, p := range parts {
		p.Call.Client, p.Call.OnRoute = client, onRoute
		if onRoute != nil && p.Partition != routing.MultiPartition && v.Leaders.Leader(p.Partition) == r.rt.ID {
			onRoute(p.Partition, string(r.rt.ID)) // remote leaders are reported by send
		}
		write := p.Call.Spec.IsWrite()
		switch {
		case p.Partition == routing.MultiPartition:
			b.send() // earlier writes go first
			r.services.Transactions.Start(c, deadline)
		case !write && r.tryLeaseRead(v, b.now, p):
		case write && v.Leaders.Leader(p.Partition) == r.rt.ID:
			b.add(p, deadline)
		default:
			b.send() // b may hold writes from before a leader change
			r.Route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: deadline})
		}
	}
}

// isAtomic returns command.Call.Atomic as far as the cluster's settings allow it. Reads from followers are never atomic. A
// standby shows one consistent point whatever the client has asked for, but cannot lock keys for a listing.
func (r *Router) isAtomic(v *View, c *command.Call) bool {
	if c.OnStandby && !c.Spec.IsWrite() && r.mayBeStandby() {
		return !c.Spec.IsListing() && c.Spec.IsAtomicOnRequest(c.Args)
	}
	return c.Atomic && !r.orderByPartition.Load() && (c.Spec.IsWrite() || v.Map.Settings.Reads != cluster.ReadsAny)
}

// tryLeaseRead is the fast path for reads: it serves a part under the local leader's lease without allocating a
// request. If it returns false, the part is unchanged.
func (r *Router) tryLeaseRead(v *View, now int64, p routing.Part) bool {
	if p.Call.Spec.Program != nil || p.Call.Spec.Wait != nil || v.Leaders.Leader(p.Partition) != r.rt.ID || r.isChecking() {
		return false
	}
	local := r.replicas.Get(p.Partition)
	if local == nil || !tryShortRead(local, p.Call, now) {
		return false
	}
	p.Call.Finish()
	return true
}

// tryShortRead serves a read under a lease, unless the read turns out to be long. In that case it changes only
// c.NeedsOffload and returns false.
func tryShortRead(r *replica.Replica, c *command.Call, now int64) bool {
	if c.NeedsOffload {
		return false
	}
	c.Inline = true
	answered := r.TryRead(c, now) && !c.NeedsOffload
	c.Inline = false
	return answered
}

// Route sends a new call to the leader of the partition that it names.
func (r *Router) Route(req *replica.Request) {
	req.Sequence = r.sequence.Add(1)
	if spec := req.Call.Spec; spec.LongPoll != nil {
		req.PollUntil = r.rt.Clock.Monotonic() + spec.Wait(req.Call.Args).Nanoseconds()
	}
	r.trackDeadline(req)
	r.send(req, notRetried)
}

// trackDeadline makes the deadline of a call follow the stalls of its partition, which is new or has changed.
func (r *Router) trackDeadline(req *replica.Request) {
	req.BaseDeadline = req.Deadline - r.stalls.Elapsed(req.Partition)
}

// extendDeadline adds the stalls that a local client's call has waited for outside a replica. The caller must own the call.
func (r *Router) extendDeadline(req *replica.Request) {
	if extended := req.ExtendedDeadline(r.stalls.Elapsed(req.Partition)); extended > req.Deadline {
		req.Deadline = extended
	}
}

// send sends a call to the leader of its partition.
func (r *Router) send(req *replica.Request, from retrySource) {
	r.extendDeadline(req)
	if req.Call.IsAbandoned() {
		r.retryOrFail(r.view.Load(), req) // it fails
		return
	}
	if req.Wait != nil || isPriority(req) {
		r.sendUnordered(req)
		return
	}
	v := r.view.Load()
	if r.endIfMerged(v, req) || r.rerouteAfterSplit(v, req, from) {
		return
	}
	// On a standby, a replica that lags may not know yet that its cluster has stopped being the primary.
	if !req.IsWrite() && (req.Call.ReadAny || v.Map.Settings.Reads == cluster.ReadsAny) && !r.mayBeStandby() &&
		req.Call.Spec.Wait == nil && req.Call.Observer == nil && req.Call.Spec.Flags&command.Nestable == 0 {
		if local := r.replicas.Get(req.Partition); local != nil && r.readAny(local, req) {
			return
		}
	}
	isOrdered := keepsOrder(req)
	if isOrdered && r.writeOrder.enqueueIfBlocked(req, from) {
		return
	}
	leads := v.Leaders.Leadership(req.Partition)
	leader := leads.Leader.Node
	if onRoute := req.Call.OnRoute; onRoute != nil && leader != r.rt.ID {
		onRoute(req.Partition, string(leader))
	}
	switch {
	case leader == "":
		r.retryOrFail(v, req)
	case req.Forwarding != nil && req.Forwarding.LostTerm >= leads.Term:
		r.waitForSuccessor(v, req)
	case leader != r.rt.ID && req.Call.Cluster && !req.Waited:
		r.redirect(v, leads, req)
	case isOrdered && len(r.admit(v, []*replica.Request{req}, leader, from)) == 0:
		// Queued behind earlier writes.
	case leader == r.rt.ID:
		r.executeOwn(leads.Term, req)
	default:
		req.LastNode = leader
		r.forward(leads, req)
	}
}

// executeOwn is Execute for a call that this node routes, and whose partition it leads in term.
func (r *Router) executeOwn(term uint64, req *replica.Request) {
	req.LastNode = r.rt.ID
	if req.Forwarding != nil {
		r.retargetLocally(term, req)
	}
	r.Execute(req)
}

// Execute passes a call to the local replica, which rejects it unless it is the leader.
func (r *Router) Execute(req *replica.Request) {
	if req.Wait != nil && req.Wait.Waited {
		req.Call.Admitted = true // by an earlier leader
	}
	local := r.replicas.Get(req.Partition)
	switch {
	case local == nil:
		r.handleOutcome(req, replica.NotExecuted)
	case !req.MayHaveExecuted() && r.rejectInvalid(req.Partition, req.Call):
		r.handleOutcome(req, replica.Done)
	case req.Wait != nil, isPriority(req):
		if !local.Submit(req) {
			r.handleOutcome(req, replica.NotExecuted)
		}
	case req.IsWrite():
		r.propose([]*replica.Request{req})
	case tryShortRead(local, req.Call, r.rt.Clock.Monotonic()):
		r.OnReplicaOutcome(req, replica.Done)
	case req.Call.NeedsOffload:
		r.startLongRead(local, req)
	case !local.Submit(req):
		r.handleOutcome(req, replica.NotExecuted)
	}
}

// startLongRead serves a read that is long or needs cold values. It runs on its own goroutine so that it blocks no other work.
func (r *Router) startLongRead(local *replica.Replica, req *replica.Request) {
	try := func() bool {
		watchdog := r.stalls.Watch(nil)
		defer watchdog.Stop()
		return local.TryRead(req.Call, r.rt.Clock.Monotonic())
	}
	r.offload(req, try, func(answered bool) {
		if answered {
			r.OnReplicaOutcome(req, replica.Done)
			return
		}
		req.Call.Loads.HandOver()
		if !local.Submit(req) {
			r.handleOutcome(req, replica.NotExecuted)
		}
	})
}

// rejectInvalid reports whether a call must not reach the local replica, and if so sets its error reply. Capacity is
// checked later, when the call is proposed.
func (r *Router) rejectInvalid(partition uint32, c *command.Call) bool {
	switch {
	case c.Spec.Program != nil && (catalog.Commands.Executable(c.Args) == nil || !twophase.CanFinish(c.Spec, c.Args)):
		// Keep it out of the log, because no replica could apply it, or the other participants would stay locked.
		c.Out.Error(command.ErrMalformedTxn)
	case operations.ReadsUsers(c.Spec) && r.services.Users.RejectIfLagging(c):
	case c.Spec.IsWrite() && batch.CommandSize(c.Args) > maxCommandBytes:
		c.Out.Error(fmt.Sprintf("ERR the command is longer than %d bytes", maxCommandBytes))
	case r.refuseEarly(partition, c):
	default:
		return false
	}
	return true
}

// propose submits admitted writes to their replicas, in order. A write that its replica rejects, or that follows a
// rejected write, has the outcome NotExecuted.
func (r *Router) propose(writes []*replica.Request) {
	for _, req := range r.rejections.admit(r.rt.ID, writes, r.submitToReplica) {
		r.handleOutcome(req, replica.NotExecuted)
	}
}

// submitToReplica submits a write to its local replica and reports whether it was accepted.
func (r *Router) submitToReplica(req *replica.Request) bool {
	local := r.replicas.Get(req.Partition)
	return local != nil && local.Submit(req)
}

// sendUnordered sends a blocking or priority command to the leader of its partition, bypassing writeOrder.
func (r *Router) sendUnordered(req *replica.Request) {
	v := r.view.Load()
	if req.Wait == nil && r.endIfMerged(v, req) {
		return
	}
	if before := req.Partition; req.Wait != nil && !v.routeWait(req) {
		r.services.Blocking.Restart(req)
		return
	} else if req.Partition != before && req.MayHaveExecuted() {
		r.failUnknown(req) // the child cannot deduplicate against the parent
		return
	}
	r.trackDeadline(req) // the partition may have changed
	leads := v.Leaders.Leadership(req.Partition)
	if req.Wait != nil {
		req.Wait.MarkSent(leads.Term, r.rt.Clock)
	}
	switch leader := leads.Leader.Node; {
	case leader == "":
		r.retryOrFail(v, req)
	case req.Forwarding != nil && req.Forwarding.LostTerm >= leads.Term:
		r.waitForSuccessor(v, req)
	case leader == r.rt.ID:
		r.executeOwn(leads.Term, req)
	case req.Call.Cluster && !req.Waited && !req.Wait.Waited && !req.Wait.Lost:
		r.redirect(v, leads, req)
	default:
		req.LastNode = leader
		r.forward(leads, req)
	}
}
