package router

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// After a merge (see replica/merge.go), a node learns from the parent's leader or its own replica that the child is
// gone. Calls for keys are routed again, behind earlier writes to either partition; see writeOrder.fenceMerge. A call
// that visits partitions one by one cannot tell which keys it has covered, so it starts over.

// SlotMap returns the assignment of slots to partitions, or nil before the node has joined a cluster.
func (r *Router) SlotMap() *ring.SlotMap {
	if v := r.view.Load(); v != nil {
		return v.SlotMap
	}
	return nil
}

// fenceNewMerges joins the write queue of each child merged since the last view to its parent's, and returns the parents.
func (r *Router) fenceNewMerges(last, next *View) (parents []uint32) {
	for child := range uint32(next.Map.Count()) {
		if next.SlotMap.IsMerged(child) && !last.SlotMap.IsMerged(child) {
			parent := next.SlotMap.CurrentOwner(child)
			r.writeOrder.fenceMerge(parent, child)
			parents = append(parents, parent)
		}
	}
	return parents
}

// isScan reports whether a command pages through the partitions with a cursor.
func isScan(spec *command.Spec) bool { return spec == scanSpec || operations.IsScan(spec) }

// spansPartitions reports whether a command's result depends on which partitions there are.
func spansPartitions(spec *command.Spec) bool {
	return spec.Scope == command.Partitions || isScan(spec)
}

// endIfMerged handles a call that cannot follow its keys after a merge, and reports whether it has finished the call.
func (r *Router) endIfMerged(v *View, req *replica.Request) bool {
	spec, gone := req.Call.Spec, v.SlotMap.IsMerged(req.Partition)
	if !gone && (v.SlotMap.Merges() == 0 || !spansPartitions(spec) || v.hasOnlySplit(req)) {
		return false
	}
	switch {
	case spec.IsForCommitRecords(): // they have moved to the parent, and the commands are idempotent
		req.Partition, req.Forwarding = v.SlotMap.CurrentOwner(req.Partition), nil
		r.trackDeadline(req)
		return false
	case !spansPartitions(spec) && !spec.IsTxnRequest():
		return false
	case req.MayHaveExecuted():
		r.failUnknown(req)
	case spec.IsTxnRequest(): // the parent may take part in the same transaction
		r.fail(req, command.ErrTxnsPaused)
	default:
		r.fail(req, command.ErrMerged)
	}
	return true
}

// hasOnlySplit reports whether some partitions still have exactly the slots for which a call was routed.
func (v *View) hasOnlySplit(req *replica.Request) bool {
	_, exact := v.SlotMap.Successors(req.Partition, req.Call.Extent)
	return exact
}

// wrapForMerges returns the call to start in place of c, in a cluster whose partitions may merge.
func (r *Router) wrapForMerges(v *View, c *command.Call, deadline int64) *command.Call {
	switch {
	case spansPartitions(c.Spec):
		return r.wrapRestartable(v, c, deadline)
	case c.Spec.NodeCoordinated && !c.Cluster:
		return r.wrapScansInTransaction(v, c)
	}
	return c
}

// wrapRestartable returns the call to route in place of one that spans partitions. c starts over if partitions merge
// before it completes.
func (r *Router) wrapRestartable(v *View, c *command.Call, deadline int64) *command.Call {
	merges, extended := v.SlotMap.Merges(), r.stalls.Deadline(stall.AnyPartition, deadline)
	args, stamps := c.Args, isScan(c.Spec) && !c.Cluster
	if stamps {
		args = slices.Clone(args)
		args[1] = command.UnstampCursor(args[1], merges)
	}
	attempt := c.NewPart(args)
	attempt.Client, attempt.OnRoute, attempt.Cluster, attempt.Listener = c.Client, c.OnRoute, c.Cluster, c.Listener
	attempt.OnComplete = func(attempt *command.Call) {
		now, reply := r.view.Load(), attempt.Out.Buf
		if bytes.HasPrefix(reply, []byte("-"+command.ErrMerged)) || !c.Spec.IsWrite() && now.SlotMap.Merges() != merges {
			r.startAlone(now, c, extended.At())
			return
		}
		if stamps && merges > 0 {
			reply = stampReply(reply, merges, false)
		}
		c.ReadAt = attempt.ReadAt
		c.Out.Take(reply)
		c.Finish()
	}
	return attempt
}
