package coordinator

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// A change of the database layout is one transaction, so the coordinator has no progress to record:
//
//	the spec has another layout than the map     ChangeLayout: a node runs the transaction
//	a node reports a change that the map lacks   the map records it

// initialLayout returns the layout of a new cluster. The spec must be valid.
func (s *Spec) initialLayout() ring.Layout {
	if s.Databases == ring.Whole {
		return ring.Whole
	}
	grouped, _ := ring.Grouped(s.KeyGroups...)
	return grouped
}

// wantedLayout returns the layout that the spec asks of an existing cluster.
func (s *Spec) wantedLayout(current ring.Layout) ring.Layout {
	wanted := Spec{Databases: current.WithoutKeyGroups(), KeyGroups: current.KeyGroups()}
	if s.ChangeDatabases {
		wanted.Databases = s.Databases
	}
	if s.ChangeKeyGroups {
		wanted.KeyGroups = s.KeyGroups
	}
	return wanted.initialLayout()
}

// updateLayout records in next the latest change that a node reports.
func (p *planner) updateLayout(next *cluster.Map) {
	for _, n := range p.nodes {
		next.LayoutChange = next.LayoutChange.Latest(n.status.LayoutChange)
	}
	if next.LayoutChange != p.m.LayoutChange {
		p.event("DatabasesChanged", "the database layout is now %s: database 0 is %s", next.Layout(), describeLayout(next.Layout()))
	}
}

func describeLayout(l ring.Layout) string {
	if l.IsSinglePartition(0) {
		return "in one partition"
	}
	return "spread over all partitions"
}

// planLayout asks the leader of partition 0 to change the layout, if the spec has another one.
func (p *planner) planLayout() {
	to, after := p.spec.wantedLayout(p.m.Layout()), p.m.LayoutChange.Count
	if to == p.m.Layout() || p.isStandby() || p.m.NeedsUpgrade() {
		return
	}
	p.Remaining.Layout = fmt.Sprintf("changing the database layout from %s to %s", p.m.Layout(), to)
	if p.m.Settings.Sync == cluster.SyncInterval { // one partition could lose the keys that the others have already deleted
		p.block(ReasonDatabasesUnchanged, "the database layout stays %s, because with sync: Interval a power loss during the change could "+
			"lose all keys that move. Set sync to Always until the change is complete", p.m.Layout())
		return
	}
	first := p.groups[0].leader
	if first != nil {
		if a := first.node.status.LayoutAttempt; a.After == after && a.Refusal != "" {
			p.block(ReasonDatabasesUnchanged, "the database layout stays %s, and no data was changed: %s. Give the nodes more capacity, "+
				"delete keys, or set the layout back to %[1]s", p.m.Layout(), a.Refusal)
		}
	}
	if reason := p.layoutDelayedReason(); reason != "" {
		p.Remaining.Layout += "; delayed because " + reason
	} else if !p.isChangingLayout() {
		p.partitionStep(0, Step{
			MemberSlot: first.node.slot.Name, Layout: &cluster.ChangeLayout{ClusterID: p.m.ClusterID, Databases: to, After: after},
			Note: "database 0 is to be " + describeLayout(to),
		})
	}
	p.note("%s", p.Remaining.Layout)
}

// isChangingLayout reports whether a node is running a change of layout.
func (p *planner) isChangingLayout() bool {
	for _, n := range p.nodes {
		if n.status.LayoutAttempt.Running {
			return true
		}
	}
	return false
}

// layoutDelayedReason returns what would interrupt a change of layout or prolong its pause, or "".
func (p *planner) layoutDelayedReason() string {
	switch {
	case !restoreFinished(p.m):
		return "a backup is being restored"
	case len(p.pendingSplits) > 0:
		return "partitions are being split"
	case p.Remaining.Merges > 0:
		return "partitions are being merged"
	case p.reconfiguringCount() > 0:
		return "replicas are moving"
	case p.anyMemberHasOldMap():
		return "some nodes have an older cluster map"
	}
	return p.splitsDelayedReason()
}
