package node

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The reply to a pop may exceed the memory budget, because the pop frees as much memory. That is not true of cold elements, and every
// replica builds the reply. A pop may therefore return only 1/coldPopShare of the memory limit from the volume.
const coldPopShare, minColdPopBytes = 8, 8 << 20

// refuseLargeColdWrites removes the writes that return or copy too much cold data, and sets their errors. It reuses the slice. l has the
// cold values that the others need. Those stay in memory, so they count as growth.
func (a *admission) refuseLargeColdWrites(r *replica.Replica, writes []*replica.Request) (others, refused []*replica.Request, l sizes) {
	limit := a.ledger.Usage().Limit
	if limit == 0 {
		return writes, nil, l
	}
	others = writes[:0]
	r.State().View(func(st *store.Store) {
		check := coldCheck{a, r.Partition(), st, max(limit/coldPopShare, minColdPopBytes), st.Tiering.ColdBytes(), &l}
		for _, req := range writes {
			if refusal := check.refusal(req); refusal == "" {
				others = append(others, req)
			} else {
				req.Call.Out.Reset()
				req.Call.Out.Error(refusal)
				refused = append(refused, req)
			}
		}
	})
	return others, refused, l
}

// coldCheck is the state of refuseLargeColdWrites.
type coldCheck struct {
	*admission
	partition uint32
	store     *store.Store
	popLimit  int64
	cold      int64 // of the partition, with the copies so far
	loads     *sizes
}

// refusal returns the error reply for a write, or "". A copy shares its source's files, but needs its own space in a new replica.
func (c *coldCheck) refusal(req *replica.Request) string {
	if req.Call.Spec.Step != command.NoStep {
		return ""
	}
	load := req.Call.ValueBytes(c.store)
	if load.All > capacity.MinWorkingBytes && mayBeRefused(req) {
		v := c.ledger.CheckWorking(c.clock.Monotonic(), c.partition, load.All, 0)
		if v.Outcome != capacity.Admit {
			return c.message(v)
		}
	}
	c.loads.add(req, load.Cold)
	if !c.store.Tiering.HasColdLeaves() || req.MayHaveExecuted() {
		return ""
	}
	if bytes := req.Call.ColdPopBytes(c.store); bytes > c.popLimit {
		return fmt.Sprintf("OOM the command would return about %s from the volume, and node %s has memory for %s: it "+
			"was not executed; use a lower count", mebibytes(bytes), c.name, mebibytes(c.popLimit))
	}
	if bytes := req.Call.ColdCopyBytes(c.store); bytes > 0 {
		if node := c.ledger.LacksColdSpace(c.clock.Monotonic(), c.partition, c.cold+bytes); node != "" {
			return fmt.Sprintf("DISKFULL node %s has no space for a copy of %s: delete data, or enlarge the volume", node, mebibytes(bytes))
		}
		c.cold += bytes
	}
	return ""
}
