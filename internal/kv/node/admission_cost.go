package node

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// refuseCostly removes the writes that would take too long, or for which a replica lacks the working memory. Once such a write was in the
// log, it would kill every replica, and again after each restart.
func (a *admission) refuseCostly(r *replica.Replica, writes []*replica.Request) (others, refused []*replica.Request) {
	// In a larger pod, copies of the largest values always fit, and ordinary writes need no lookup.
	spare := a.spareBytes.Load()
	countsValues := spare > 0 && spare < 2*command.MaxValueBytes
	others = writes[:0]
	for _, req := range writes {
		refusal := ""
		if mayBeRefused(req) {
			refusal = a.costRefusal(r, req.Call, countsValues)
		}
		if refusal == "" {
			others = append(others, req)
			continue
		}
		req.Call.Out.Reset()
		req.Call.Out.Error(refusal)
		refused = append(refused, req)
	}
	return others, refused
}

// mayBeRefused reports whether a write comes from a client, and has not been executed.
func mayBeRefused(req *replica.Request) bool {
	s := req.Call.Spec
	isFromClient := s.Flags&command.Internal == 0 || s.ClientArgs != nil || s.Program != nil || (s.HasKeys() && !s.TargetsPartition)
	isNew := !req.MayHaveExecuted() || (req.Wait == nil && req.Forwarding.IsCleared())
	return isFromClient && isNew && s.Step == command.NoStep && s.Flags&command.Priority == 0 && !s.IsLoggedRead()
}

// costRefusal returns the error reply for a write, or "".
func (a *admission) costRefusal(r *replica.Replica, c *command.Call, countsValues bool) string {
	var cost command.Cost
	if c.HasCost() || (countsValues && c.MayCopyValues()) {
		cost = costOf(r, c, countsValues)
	}
	if cost.Refusal != "" || a.spareBytes.Load() == 0 {
		return cost.Refusal
	}
	bytes := cost.Memory + c.RequestMemory()
	if bytes <= capacity.MinWorkingBytes {
		return ""
	}
	v := a.ledger.CheckWorking(a.clock.Monotonic(), r.Partition(), bytes, demandOf(r.Partition(), r.State(), c).Growth)
	if v.Outcome == capacity.Admit {
		return ""
	}
	return a.message(v)
}

func costOf(r *replica.Replica, c *command.Call, countsValues bool) (cost command.Cost) {
	r.State().Peek(func(st *store.Store) { cost = c.Cost(st, countsValues) })
	return cost
}
