package txn

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// A full node treats a call in a workspace as it would in one partition. A command that may add data is refused, whatever it would add.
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
