package coordinator

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A standby places its own replicas, but has the partitions and the layout of its primary. The coordinator of a cluster that is not
// the primary therefore starts no splits, merges or changes of layout. It only records in the map those that the leader of partition 0
// has found in the primary's log; see package standby.

// isStandby reports whether the cluster may not be a writable primary.
func (p *planner) isStandby() bool {
	known := false
	for _, n := range p.nodes {
		if s := n.status.Standby; s != nil && !s.Writable {
			return true
		} else if s != nil {
			known = true
		}
	}
	return !known && p.m.BeganAsStandby()
}

// adoptReshapes adds to next the splits and merges that a standby waits for. A partition cannot split while a replica moves, and its
// readers would wait for that, so the split is delayed instead.
func (p *planner) adoptReshapes(next *cluster.Map) {
	leader := p.groups[0].leader
	if leader == nil || leader.node.status.Standby == nil {
		return
	}
	next.Adopt(slices.DeleteFunc(slices.Clone(leader.node.status.Standby.Reshapes), func(r cluster.Reshape) bool {
		return slices.ContainsFunc(p.groups, func(g *group) bool {
			return g.partition == r.Parent && (g.config == nil || g.config.Joint() || len(g.config.Learners) > 0)
		})
	}))
}

// startAsStandby gives the initial map of a standby the partitions of the primary's snapshot.
func startAsStandby(m *cluster.Map) {
	start := m.Restore.Standby
	m.Partitions, m.History, m.Databases, m.LayoutChange = start.Partitions, start.History.Clone(), start.Databases, start.LayoutChange
	for _, merge := range m.Merges() {
		m.Revision = max(m.Revision, merge.Number) // see cluster.Map.Adopt
	}
}
