package coordinator

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// resolveHistory separates the existing partitions from the merged ones and from the children of pending splits, and gives each its slots.
func (v *view) resolveHistory(all []*group) {
	v.all, v.recorded = all, v.m.SlotMap()
	history, isSplitting := v.m.History.Clone(), map[uint32]bool{}
	for i := range history.Splits {
		s, g := &history.Splits[i], all[v.m.Partitions+i]
		if g.parent = all[s.Parent]; s.Done || s.Merged {
			continue
		}
		g.isNextSplit = !isSplitting[s.Parent] && v.recorded.Ranges[s.Parent].CanCut(g.first())
		isSplitting[s.Parent] = true
		s.Done = g.splitApplied() && !g.awaitsFirstLeader()
	}
	slots := ring.NewSlotMap(v.m.Partitions, history)
	for _, g := range all {
		switch g.slots, g.extent = slots.Ranges[g.partition], slots.Extents[g.partition]; {
		case slots.IsMerged(g.partition):
			v.merged = append(v.merged, g)
		case slots.Exists(g.partition):
			v.groups = append(v.groups, g)
		default:
			_, g.slots = slots.Ranges[slots.Owner(g.first())].Cut(g.first())
			v.pendingSplits = append(v.pendingSplits, g)
		}
	}
	v.inOrder = slices.SortedFunc(slices.Values(v.groups), func(a, b *group) int { return cmp.Compare(a.slots.First, b.slots.First) })
	for i, g := range v.inOrder[1:] {
		g.before, v.inOrder[i].after = v.inOrder[i], g
	}
}

// first returns the first slot that the group has, had or will have.
func (g *group) first() int { return g.v.recorded.First(g.partition) }

// merge returns the merge in which another group absorbs this one.
func (g *group) merge() ring.Merge { return g.v.m.MergeOf(g.partition) }

// splitApplied reports whether any node has applied the pending split that creates g.
func (g *group) splitApplied() bool {
	return len(g.reports) > 0 || g.isNextSplit && g.parent.anyReport(func(r replicaReport) bool { return g.isSplitOffIn(r.ReplicaStatus) })
}

// isSplitOffIn reports whether a replica of the parent has applied the split that creates g.
func (g *group) isSplitOffIn(parent *cluster.ReplicaStatus) bool {
	before := g.v.m.LastMergeBefore(g.v.m.Partitions, g.partition)
	return parent.State == cluster.ReplicaRunning &&
		(parent.Merge > before || parent.Merge == before && g.v.recorded.RangeAt(g.parent.partition, parent.Extent).End <= g.first())
}

// awaitsFirstLeader reports whether g runs on a majority of its parent's nodes but has no leader yet. This normally
// lasts milliseconds.
func (g *group) awaitsFirstLeader() bool {
	running := 0
	for _, r := range g.reports {
		if r.State == cluster.ReplicaRunning {
			running++
		}
	}
	return !g.available && g.parent.leader != nil && running > len(g.parent.leader.Config.Voters)/2
}

// splitPendingOn reports whether n's replica of the parent has yet to apply the split that creates its replica of g.
func (g *group) splitPendingOn(n *node) bool {
	if g.parent == nil {
		return false
	}
	r := g.parent.replicaOn(n)
	return r != nil && r.State == cluster.ReplicaRunning && !g.isSplitOffIn(r)
}

// changingSlots returns the partitions that take part in an unfinished split or merge.
func changingSlots(m *cluster.Map) map[uint32]bool {
	changing := map[uint32]bool{}
	for i, s := range m.Splits {
		if !s.Done && !s.Merged {
			changing[s.Parent], changing[uint32(m.Partitions+i)] = true, true
		}
	}
	for _, merge := range m.Merges() {
		if merge.IsPending() {
			changing[merge.Child], changing[merge.Into] = true, true
		}
	}
	return changing
}

func (g *group) anyReport(match func(replicaReport) bool) bool {
	return slices.ContainsFunc(g.reports, match)
}
