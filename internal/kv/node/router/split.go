package router

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// After a split (see replica/split.go), a node learns of the child partition from its own replica or from the child's
// leader, and routes the moved slots there. Calls already sent to the parent are rejected and routed again by key.
// Later calls cannot overtake them; see writeOrder.fenceSplit.

// slotMapOf returns the assignment of slots to partitions as known to this node. A child partition exists once the map
// marks its split as done or the routing table has heard of it.
func slotMapOf(m *cluster.Map, t *Leaders) *ring.SlotMap {
	history := m.History.Clone()
	for i := range history.Splits {
		s := &history.Splits[i]
		s.Done = s.Done || t.at(uint32(m.Partitions+i)).leadership.Load() != nil
	}
	var merged []uint32
	for p := range uint32(m.Count()) {
		if t.at(p).merged.Load() {
			merged = append(merged, p)
		}
	}
	return ring.NewSlotMap(m.Partitions, history, merged...)
}

// refreshSlotMap updates the view with newly discovered splits and merges.
func (r *Router) refreshSlotMap() {
	r.viewMu.Lock()
	defer r.viewMu.Unlock()
	last := r.view.Load()
	if last == nil {
		return
	}
	r.replaceView(last, r.newView(last.Map, last))
}

// replaceView installs next, and keeps writes in order across the splits and merges since last. viewMu must be held.
func (r *Router) replaceView(last, next *View) {
	r.nextView.Store(next)
	var fenced []uint32
	if last != nil {
		fenced = r.fence(last, next)
	}
	r.view.Store(next)
	r.retryLater(fenced)
}

// fence makes new writes wait for those in flight to the partitions that split or merged between two views, and returns these.
func (r *Router) fence(last, next *View) []uint32 {
	return append(r.fenceNewMerges(last, next), r.fenceNewSplits(last, next)...)
}

func (r *Router) retryLater(partitions []uint32) {
	for _, p := range partitions {
		r.rt.Background(func() { r.retryQueued(p) })
	}
}

// admit is writeOrder.admit for writes that were routed with v. If v has been replaced meanwhile, replaceView may have found nothing
// in flight to wait for, so admit sets its fences again. It also rejects the stale writes, because a leader does not notice a split
// that a merge has undone.
func (r *Router) admit(v *View, writes []*replica.Request, to cluster.NodeID, from retrySource) []*replica.Request {
	entered := r.writeOrder.admit(writes, to, from)
	next := r.nextView.Load()
	if next.SlotMap == v.SlotMap {
		return entered
	}
	r.retryLater(r.fence(v, next))
	return slices.DeleteFunc(entered, func(req *replica.Request) bool {
		isStale := next.isStaleRoute(req)
		if isStale {
			r.Reject(req)
		}
		return isStale
	})
}

// fenceNewSplits makes new writes to each child created since the last view wait for the writes in flight to its
// parent. It returns those parents.
func (r *Router) fenceNewSplits(last, next *View) (parents []uint32) {
	for i, s := range next.Map.Splits {
		child := uint32(next.Map.Partitions + i)
		if !next.SlotMap.Exists(child) || int(child) < last.Map.Count() && last.SlotMap.Exists(child) {
			continue
		}
		r.writeOrder.fenceSplit(s.Parent, child)
		parents = append(parents, s.Parent)
	}
	return parents
}

// UpdateLeader applies a leadership update, which may also reveal a split or merge. local is true if it comes from a
// local replica.
func (r *Router) UpdateLeader(v *View, updates cluster.Leadership, local bool) {
	if child := int(updates.Merged); child > 0 && child < v.Map.Count() && !v.Leaders.at(updates.Merged).merged.Swap(true) {
		r.refreshSlotMap()
	}
	if !v.Leaders.update(updates, local) {
		return
	}
	r.leadersChanged.Store(true)
	if int(updates.Partition) >= v.Map.Partitions && int(updates.Partition) < v.Map.Count() && !v.SlotMap.Exists(updates.Partition) {
		r.refreshSlotMap()
	}
}

// isStaleRoute reports whether the call must be routed again because its partition has split or merged. It is the
// router's counterpart of command.Call.IsWrongPartition.
func (v *View) isStaleRoute(req *replica.Request) bool {
	if v.Keys.SlotMap == nil {
		return false
	}
	spec := req.Call.Spec
	switch {
	case spec.IsTxnRequest():
		return false
	case v.SlotMap.IsMerged(req.Partition):
		return true
	case req.Call.Extent == v.SlotMap.Extents[req.Partition]:
		// If a split and a merge have canceled out, an earlier call of the pipeline may have been routed again between them.
		return req.Call.Sequential && req.Call.Merges != v.SlotMap.MergeCounts[req.Partition]
	case req.Call.ChecksSplits(), req.Call.Sequential: // it must not overtake an earlier call that is routed again
		return true
	}
	return spec.AnyKey(req.Call.Args, func(key []byte) bool { return v.Keys.Partition(v.Keys.Slot(key)) != req.Partition })
}

// routeWait updates the partition of a blocking call, and reports whether all its keys are still in one partition.
func (v *View) routeWait(req *replica.Request) bool {
	if v.Keys.SlotMap == nil {
		return true
	}
	keys := req.Call.Spec.KeyArgs(req.Call.Args)
	location := func(i int) uint32 { return v.Keys.Partition(v.Keys.Slot(req.Call.Args[keys[i].Index])) }
	req.Partition = location(0)
	v.Keys.StampSplits([]routing.Part{{Partition: req.Partition, Call: req.Call}})
	for i := range keys {
		if location(i) != req.Partition {
			return false
		}
	}
	return true
}

// rerouteAfterSplit handles a call whose partition has been split since it was routed. If the call still maps to one
// partition, it updates req.Partition and returns false. It returns true if it has queued, restarted or failed the call.
func (r *Router) rerouteAfterSplit(v *View, req *replica.Request, from retrySource) bool {
	if !v.isStaleRoute(req) {
		return false
	}
	if req.IsWrite() && r.writeOrder.enqueueIfBlocked(req, from) { // earlier writes must come back from the old partition first
		return true
	}
	if spec := req.Call.Spec; spec.Scope == command.Partitions {
		// A command that is atomic across partitions needs a transaction, now that its only partition has split.
		wasAlone := v.Map.Partitions == 1 && req.Partition == 0 && req.Call.Extent == 0
		if spec.Phases != nil || spec.Flags&command.Atomic != 0 && wasAlone {
			if req.MayHaveExecuted() {
				r.failUnknown(req)
			} else {
				r.startAlone(v, req.Call, req.Deadline)
			}
			return true
		}
		successors, _ := v.SlotMap.Successors(req.Partition, req.Call.Extent) // see endIfMerged
		parts := v.Keys.RouteTo(nil, req.Call, successors)
		routing.Gather(req.Call, parts)
		for _, p := range parts {
			p.Call.Client = req.Call.Client
			r.Route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: req.Deadline})
		}
		return true
	}
	if call := req.Call; r.isSequential(call) && !call.Rerouted && r.rerouteInOrder(req) {
		return true
	}
	var buf [4]routing.Part
	parts := v.Keys.Route(buf[:0], req.Call)
	stays := len(parts) == 1 && parts[0].Call == req.Call && parts[0].Partition == req.Partition
	switch {
	case stays:
		return false
	case req.MayHaveExecuted():
		r.failUnknown(req) // the child cannot deduplicate against the parent
		return true
	case len(parts) == 1 && parts[0].Call == req.Call && parts[0].Partition != routing.MultiPartition:
		req.Partition, req.Forwarding = parts[0].Partition, nil
		r.trackDeadline(req)
		return false
	}
	if len(parts) > 0 {
		r.startAlone(v, req.Call, req.Deadline)
	}
	return true
}

// rerouteInOrder keeps a stale sequential call from overtaking the earlier ones of its pipeline. It returns true if it has queued or
// failed the call.
func (r *Router) rerouteInOrder(req *replica.Request) bool {
	call := req.Call
	if req.MayHaveExecuted() { // it cannot start again as a new write, and resending it would bypass the queue
		isBehind := r.rerouted.running(call.Client) != nil
		if isBehind {
			r.failUnknown(req)
		}
		return isBehind
	}
	if call.Rerouted = true; !req.IsWrite() {
		return false
	}
	deadline := r.stalls.Deadline(stall.AnyPartition, req.Deadline)
	r.rerouted.add(call, func() { r.Start(call, deadline.At()) })
	return true
}
