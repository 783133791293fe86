package node

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// refuseCostly removes the writes that would take too long, or for which a replica lacks the working memory. Once such a write was in the
// log, it would kill every replica, and again after each restart. reserved is the Cost.Lasting of the others.
func (a *admission) refuseCostly(r *replica.Replica, writes []*replica.Request) (others, refused []*replica.Request, reserved int64) {
	countsValues := a.isSmall()
	others = writes[:0]
	for _, req := range writes {
		lasting, refusal := int64(0), ""
		if mayBeRefused(req) {
			lasting, refusal = a.admitCost(r, req.Call, countsValues)
		}
		if refusal == "" {
			reserved += lasting
			others = append(others, req)
			continue
		}
		req.Call.Out.Reset()
		req.Call.Out.Error(refusal)
		refused = append(refused, req)
	}
	return others, refused, reserved
}

// isSmall reports whether copies of values may not fit into the pod. In a larger one, ordinary writes need no lookup.
func (a *admission) isSmall() bool {
	spare := a.spareBytes.Load()
	return spare > 0 && spare < 2*command.MaxValueBytes
}

// mayBeRefused reports whether a write comes from a client, and has not been executed.
func mayBeRefused(req *replica.Request) bool {
	s := req.Call.Spec
	isFromClient := s.Flags&command.Internal == 0 || s.ClientArgs != nil || s.Program != nil || (s.HasKeys() && !s.TargetsPartition)
	isNew := !req.MayHaveExecuted() || (req.Wait == nil && req.Forwarding.IsCleared())
	return isFromClient && isNew && s.Step == command.NoStep && s.Flags&command.Priority == 0 && !s.IsLoggedRead()
}

// admitCost returns the bytes that it has reserved for a write, or else its error reply.
func (a *admission) admitCost(r *replica.Replica, c *command.Call, countsValues bool) (reserved int64, refusal string) {
	var cost command.Cost
	if c.HasCost() || (countsValues && c.MayCopyValues()) {
		cost = costOf(r, c, countsValues)
	}
	if cost.Refusal != "" || a.spareBytes.Load() == 0 {
		return 0, cost.Refusal
	}
	var v capacity.Verdict
	bytes := cost.Memory + cost.Lasting + c.RequestMemory()
	if bytes > capacity.MinWorkingBytes {
		v = a.ledger.CheckWorking(a.clock.Monotonic(), r.Partition(), bytes, demandOf(r.Partition(), r.State(), c).Growth)
	}
	if v.Outcome == capacity.Admit && cost.Lasting > 0 {
		v = a.ledger.ReserveLasting(a.clock.Monotonic(), r.Partition(), cost.Lasting)
	}
	if v.Outcome != capacity.Admit {
		return 0, a.message(v)
	}
	return cost.Lasting, ""
}

func costOf(r *replica.Replica, c *command.Call, countsValues bool) (cost command.Cost) {
	r.State().Peek(func(st *store.Store) { cost = c.Cost(st, countsValues) })
	return cost
}

// maxBatchCopies limits the values that the writes of one log entry may load or copy. A replica holds them all while it applies the entry.
const maxBatchCopies = 4 << 20

// measureCopies returns what each write of a batch adds to those values.
func measureCopies(r *replica.Replica, writes []*replica.Request) (copies sizes) {
	if len(writes) < 2 {
		return copies
	}
	seen := map[string]bool{}
	r.State().View(func(st *store.Store) {
		for _, req := range writes {
			if req.Call.Spec.Step == command.NoStep {
				copies.add(req, req.Call.CopiedBytes(st, seen))
			}
		}
	})
	return copies
}

// sizes has a number of bytes for some writes of a batch.
type sizes struct {
	byWrite map[*replica.Request]int64
	total   int64
}

func (s *sizes) add(req *replica.Request, bytes int64) {
	if bytes == 0 {
		return
	}
	if s.byWrite == nil {
		s.byWrite = map[*replica.Request]int64{}
	}
	s.byWrite[req] = bytes
	s.total += bytes
}
