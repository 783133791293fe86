package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// A merge undoes a split that is no longer needed:
//
//	the split has been surplus for MergeDelay    the map gives the split a merge number, and is published
//	the child's leader has that map              the nodes copy and freeze the child, and the parent absorbs it
//	the parent reports the merge                 the map marks the split as merged
//	all nodes have that map                      the child's replicas are deleted
//
// If the child cannot be copied, it declines, the number is removed from the map, and the delay starts again. Splits are undone in
// reverse order, so partitions never merge beyond the ones that the cluster was created with.

// maxMergedSplits is the length of the map's list of splits at which merges stop. Partition numbers are not reused, so the
// remaining ones are kept for growth.
const maxMergedSplits = 4096

// updateMerges records the results of merges in next, and starts new ones.
func (p *planner) updateMerges(next *cluster.Map) {
	pending, copies := 0, copyBytes{}
	for _, g := range p.groups {
		if g.parent == nil {
			continue
		}
		s := &next.Splits[int(g.partition)-next.Partitions]
		switch {
		case s.Merge == 0:
		case g.parent.anyReport(func(r replicaReport) bool { return r.Merge == s.Merge }):
			s.Merged = true
			p.event("PartitionMerged", "partition %d was merged into partition %d", g.partition, s.Parent)
		case g.anyReport(func(r replicaReport) bool { return r.Declined == s.Merge }):
			s.Merge, s.Depth = 0, 0
		default:
			pending++
			copies.add(g)
		}
	}
	if p.isStandby() {
		p.adoptReshapes(next)
		return
	}
	if !slices.Equal(next.Splits, p.m.Splits) || p.mergesBlockedReason(next) != "" || p.isChangingLayout() {
		return
	}
	load := p.load()
	for _, g := range p.groups {
		if pending < p.spec.MaxConcurrentMoves && p.isReadyToMerge(g, load) && copies.lackingRoom(g) == nil {
			s := &next.Splits[int(g.partition)-next.Partitions]
			s.Merge, s.Depth = p.m.Revision+1, g.splitIndex
			pending++
			copies.add(g)
		}
	}
}

// copyBytes holds the size of the copies of children that each node is building.
type copyBytes map[*node]uint64

func (c copyBytes) add(child *group) {
	for _, r := range child.parent.reports {
		c[r.node] += child.memoryOn(r.node)
	}
}

// lackingRoom returns a node of the parent that has no room for a copy of child, or nil. The copy gets twice the size of its data,
// for its index and for what the child's snapshot pins, and must not make the node evict keys or refuse writes.
func (c copyBytes) lackingRoom(child *group) *node {
	for _, r := range child.parent.reports {
		s, needed := r.node.status, 2*(c[r.node]+child.memoryOn(r.node))
		used := s.MemoryUsed
		if s.HasTiering() {
			used = s.MemoryRetained()
		}
		if s.HasTiering() && s.Tier.FileBytes+2*child.bytes() > s.Tier.FileLimit ||
			s.MemoryLimit > 0 && used+needed > s.MemoryLimit-s.MemoryLimit/16 ||
			s.DiskDataLimit > 0 && s.DiskData+needed > s.DiskDataLimit {
			return r.node
		}
	}
	return nil
}

// mergesBlockedReason returns "" if the cluster is complete, healthy and at rest, and otherwise the reason. Every node must also know
// of all earlier merges, because a parent announces only its last one.
func (p *planner) mergesBlockedReason(next *cluster.Map) string {
	wanted := 0
	for _, slot := range p.spec.MemberSlots {
		if slot.Wanted {
			wanted++
		}
	}
	switch why := cmp.Or(p.oldFormatReason(), p.splitsDelayedReason()); {
	case len(p.m.Splits) >= maxMergedSplits:
		return fmt.Sprintf("the cluster has split %d times, and keeps the remaining partition numbers for growth", maxMergedSplits)
	case why != "":
		return why
	case p.spec.Paused:
		return "rebalancing is paused"
	case len(p.active) < wanted || len(next.Members) != len(p.active):
		return "nodes are joining or leaving"
	case p.anyMemberHasOldMap() || p.reconfiguringCount() > 0 || !restoreFinished(p.m):
		return "another change is in progress"
	}
	return ""
}

// isReadyToMerge reports whether a child can be merged into its parent now.
func (p *planner) isReadyToMerge(g *group, l *load) bool {
	since, surplus := p.in.Hints.SurplusSince[g.partition]
	if !surplus || p.in.Now.Sub(since) < p.limits.MergeDelay || !p.isSurplus(g, l) {
		return false
	}
	return g.isLastSplit() && !p.wouldBeHot(g, l) &&
		!isChangingSlots(p.m, g.partition) && !isChangingSlots(p.m, g.parent.partition) && g.isStable() && g.parent.isStable()
}

// isLastSplit reports whether neither a child nor its parent has split since they were separated.
func (g *group) isLastSplit() bool {
	lower, upper := g.splitSlots.Halves()
	return g.parent.slots == lower && g.slots == upper
}

// wouldBeHot reports whether a child and its parent would be close to splitting again because of their load.
func (p *planner) wouldBeHot(g *group, l *load) bool {
	both, _ := l.of(g.splitSlots)
	return both >= l.hotRate(len(p.groups))*3/4
}

// bytesIn returns the weight of the partitions that start in a range of slots.
func (p *planner) bytesIn(slots ring.Range) (bytes uint64) {
	for _, g := range p.groups {
		if slots.Has(uint16(g.slots.First)) {
			bytes += g.weight()
		}
	}
	return bytes
}

// isSurplus reports whether the slots that g's split divided could be one partition again. The limits are well below
// those at which that partition would split.
func (p *planner) isSurplus(g *group, l *load) bool {
	even, _ := p.wantedPartitions()
	if g.parent == nil || g.splitSlots.Len() > ring.Slots/even {
		return false
	}
	rate, _ := l.of(g.splitSlots)
	mayBeBusy := g.splitSlots.Len() > ring.Slots/sharedPartitions(len(p.active))
	return p.bytesIn(g.splitSlots) <= p.limits.LargePartition/2 && rate < l.hotRate(even)/2 && !(mayBeBusy && rate >= busyLeaderRate/2)
}

// planMerges reports the merges that are pending or may follow, and deletes the replicas of merged partitions.
func (p *planner) planMerges() {
	load := p.load()
	for _, g := range p.groups {
		switch {
		case g.parent != nil && p.splitOf(g).Merge != 0:
			p.Remaining.Merges++
			p.Merging = append(p.Merging, g.partition)
			p.note("partition %d is being merged into partition %d", g.partition, g.parent.partition)
		case !p.isStandby() && p.isSurplus(g, load):
			p.Surplus = append(p.Surplus, g.partition)
			if full := (copyBytes{}).lackingRoom(g); full != nil && p.isReadyToMerge(g, load) {
				p.note("partition %d is not merged into partition %d, because %s lacks the capacity for a copy of it",
					g.partition, g.parent.partition, full.slot.Name)
			}
		}
	}
	p.Merges = p.mergeStatus(load)
	for _, g := range p.merged {
		if len(g.reports) > 0 {
			p.Remaining.Merges++
		}
		for _, r := range g.reports {
			p.Remaining.Cleanups++
			proof := mergedProof(p, g, r)
			if failed := firstFailed(proof); failed != nil {
				p.note("partition %d: the old replica on %s cannot be deleted yet: %s", g.partition, r.node.slot.Name, failed.Message)
				continue
			}
			p.step(Step{
				MemberSlot: r.node.slot.Name, Remove: &cluster.RemoveReplica{ClusterID: p.m.ClusterID, Partition: g.partition, ID: r.ID},
				Note: fmt.Sprintf("the partition was merged into partition %d", g.parent.partition), Proof: proof,
			})
		}
	}
}

// mergedProof checks that a replica of a merged partition is no longer needed. The map marks a merge only after a
// replica of the parent has applied it, so its entry is committed.
func mergedProof(p *planner, g *group, r replicaReport) []Check {
	last := g // the owner has absorbed it, and with it g
	for slices.Contains(p.merged, last.parent) {
		last = last.parent
	}
	owner := last.parent
	isBehind := func(r replicaReport) bool {
		return owner.config != nil && findReplica(owner.config.Voters, r.ID) != nil && r.Merge < p.splitOf(last).Merge
	}
	// A standby keeps following while a node is down, and needs the memory. The parent's log has all that a voter needs to catch up.
	isSound := owner.leader != nil && (owner.isHealthy() || p.isStandby() && owner.available)
	return []Check{
		{"CurrentMap", r.node.status.Revision == p.m.Revision, fmt.Sprintf("its node must have the cluster map of revision %d", p.m.Revision)},
		{"OwnerSound", isSound, fmt.Sprintf("every voter of partition %d must be in sync", owner.partition)},
		{"Absorbed", !owner.anyReport(isBehind), fmt.Sprintf("every voter of partition %d must have applied the merge", owner.partition)},
	}
}

// splitOf returns the split that created a child.
func (v *view) splitOf(child *group) ring.Split {
	return v.m.Splits[int(child.partition)-v.m.Partitions]
}

func (g *group) anyReport(match func(replicaReport) bool) bool {
	return slices.ContainsFunc(g.reports, match)
}
