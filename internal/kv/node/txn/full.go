package txn

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// A full node treats a transaction as it would in one partition. A command that may add data is refused, whatever it would add.
// A script runs, and gets the error from its first write if that is such a command, so it can still delete.

func (m *member) needsRoom() bool { return m.NeedsCapacity() && !m.whenFull }

// passesFullNodes reports whether an execution obeys those rules. If not, it refuses members or prepares them to run again.
func (g *commitGroup) passesFullNodes(r *workspace.Result) bool {
	s := g.svc
	if !g.addsData() || s.ledger.HasAmpleRoom() {
		return true
	}
	partitions, _ := workspace.ByPartition(g.router, r.Keys)
	v := s.checkFull(partitions)
	switch first := g.members[0]; {
	case v.Outcome != capacity.Refuse:
		return true
	case !slices.ContainsFunc(g.members, (*member).needsRoom):
		if !v.IsFarOverLimit() || !r.MayAddData {
			return true
		}
		g.refuseGrowth(s.refusal(v))
	case len(g.members) == 1:
		g.treatAsFull(first, s.refusal(v))
	case !g.treatDeclaredAsFull():
		g.shrink(1) // find the call that has used the full partition
	}
	return false
}

// treatDeclaredAsFull calls treatAsFull for the members that declare a key in a full partition, and reports whether there were any. The
// scripts that drain a full queue thus still commit together.
func (g *commitGroup) treatDeclaredAsFull() (found bool) {
	for _, m := range slices.Clone(g.members) {
		if refusal := g.svc.Refusal(m.Call.Call); m.needsRoom() && refusal != "" {
			g.treatAsFull(m, refusal)
			found = true
		}
	}
	return found
}

func (g *commitGroup) treatAsFull(m *member, refusal string) {
	if m.Spec.RunsWhenFull(m.Args) {
		m.runWhenFull(refusal)
	} else {
		g.remove(slices.Index(g.members, m)).txn.refuse(refusal)
	}
}

// refuseGrowth handles an execution whose writes do not fit. Each call gets its own verdict.
func (g *commitGroup) refuseGrowth(message string) {
	switch m := g.members[0]; {
	case len(g.members) > 1:
		g.shrink(1)
	case !m.whenFull && (m.Spec.WhenFull != nil || g.svc.fullTransaction(m.Call.Call) != ""):
		m.runWhenFull(message)
	default:
		g.remove(0).txn.refuse(message)
	}
}

func (m *member) runWhenFull(refusal string) {
	m.Call.Call, m.whenFull = m.NewPart(m.Spec.ArgsWhenFull(m.Args, refusal)), true
}

// declaredPartitions returns the partitions of a call's declared keys.
func (s *Service) declaredPartitions(c *command.Call) []uint32 {
	keys, found := s.router.Keys(), map[uint32]bool{}
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		found[keys.Partition(keys.Slot(key))] = true
		return false
	})
	return slices.Sorted(maps.Keys(found))
}

// Refusal returns the error reply for a call that would add data to a full partition, or "".
func (s *Service) Refusal(c *command.Call) string {
	if !c.NeedsCapacity() {
		return ""
	}
	if v := s.checkFull(s.declaredPartitions(c)); v.Outcome == capacity.Refuse {
		return s.refusal(v)
	}
	return ""
}

// checkFull returns the worst refusal that a small write to one of the partitions would get, or else the zero Verdict.
func (s *Service) checkFull(partitions []uint32) (worst capacity.Verdict) {
	now, urgency := s.rt.Clock.Monotonic(), capacity.Urgency{Since: s.rt.Time.WallMillis()}
	for _, p := range partitions {
		if v := s.ledger.Check(now, capacity.Demand{Partition: p}, urgency); v.Outcome == capacity.Refuse && !worst.IsFarOverLimit() {
			worst = v
		}
	}
	return worst
}

// fullTransaction is Refusal for a transaction that can run on a full node, because only its scripts may add data.
func (s *Service) fullTransaction(c *command.Call) string {
	if !c.NeedsCapacity() || c.Spec.Program == nil || !c.Spec.RunsWhenFull(c.Args) {
		return ""
	}
	return s.Refusal(c)
}
