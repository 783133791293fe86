package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// In a merge, a partition (the parent) absorbs the next one (the child):
//
//	the child has been surplus for MergeDelay    the map gives it a merge number, and is published
//	the child's leader has that map              the nodes copy and freeze the child, and the parent absorbs it
//	the parent reports the merge                 the map marks the child as merged
//	all nodes have that map                      the child's replicas are deleted
//
// If the child cannot be copied, it declines, the number is removed from the map, and the delay starts again.

const (
	// maxMergedSplits is the length of the map's list of splits at which merges stop. Partition numbers are not reused, so the
	// remaining ones are kept for growth.
	maxMergedSplits = 4096
	// maxAbsorbedKeys bounds the pause in which a parent adds the keys of a child to its index.
	maxAbsorbedKeys = 3_000_000
	// smallMerge is the size up to which a partition absorbs another although it is surplus itself, so that the data is copied twice.
	smallMerge = 32 << 20
	// mergeCopies is the room that a merge needs, as a multiple of the child's size: for the copy, its index, and what the snapshot pins.
	mergeCopies = 2
)

// updateMerges records the results of merges in next, and starts new ones.
func (p *planner) updateMerges(next *cluster.Map) {
	pending, copies := 0, copyBytes{}
	for _, merge := range p.m.Merges() {
		switch parent, child := p.all[merge.Into], p.all[merge.Child]; {
		case merge.Done:
		case parent.anyReport(func(r replicaReport) bool { return r.Merge == merge.Number }):
			merge.Done = true
			next.SetMerge(merge)
			p.event("PartitionMerged", "partition %d was merged into partition %d", merge.Child, merge.Into)
		case child.anyReport(func(r replicaReport) bool { return r.Declined == merge.Number }):
			next.SetMerge(ring.Merge{Child: merge.Child})
		default:
			pending++
			copies.add(parent, child)
		}
	}
	if p.isStandby() {
		p.adoptReshapes(next)
		return
	}
	if !next.History.Equal(&p.m.History) || !next.Placement.Equal(p.m.Placement) || p.mergesBlockedReason(next) != "" || p.isChangingLayout() {
		return
	}
	changing := changingSlots(p.m)
	for _, g := range p.inOrder[1:] {
		if pending < p.spec.MaxConcurrentMoves && p.isReadyToMerge(g, changing) && copies.lackingRoom(g, p.mergesMayEvict()) == nil {
			next.SetMerge(ring.Merge{Child: g.partition, Into: g.before.partition, Number: p.m.Revision + 1})
			changing[g.partition], changing[g.before.partition] = true, true
			pending++
			copies.add(g.before, g)
		}
	}
}

// copyBytes holds the size of the copies of children that each node is building.
type copyBytes map[*node]uint64

func (c copyBytes) add(parent, child *group) {
	for _, r := range parent.reports {
		c[r.node] += child.memoryOn(r.node)
	}
}

// lackingRoom returns a node of the parent that has no room for a copy of child, or nil.
func (c copyBytes) lackingRoom(child *group, mayEvict bool) *node {
	for _, r := range child.before.reports {
		s, needed := r.node.status, mergeCopies*(c[r.node]+child.memoryOn(r.node))
		if !hasMemoryToMerge(s, needed, mayEvict) || s.HasTiering() && s.Tier.FileBytes+mergeCopies*child.bytes() > s.Tier.FileLimit ||
			s.DiskDataLimit > 0 && s.DiskData+needed > s.DiskDataLimit {
			return r.node
		}
	}
	return nil
}

// hasMemoryToMerge reports whether a node can spare the given memory without refusing writes, and unless mayEvict is set, without
// evicting keys. A cache gives up at most a third of its keys, because evicting those that the child's snapshot pins frees nothing.
func hasMemoryToMerge(s *cluster.NodeStatus, needed uint64, mayEvict bool) bool {
	used := s.MemoryUsed
	if s.HasTiering() || mayEvict && needed <= s.MemoryLimit/2 {
		used = s.MemoryRetained()
	}
	return s.MemoryLimit == 0 || used+needed <= mergeCeiling(s.MemoryLimit)
}

func mergeCeiling(memoryLimit uint64) uint64 { return memoryLimit - memoryLimit/16 }

// mergesMayEvict reports whether the user has asked for merges, and so accepts that a cache makes room for them.
func (p *planner) mergesMayEvict() bool { return p.spec.Goal == FewestPartitions }

// mergesBlockedReason returns "" if the cluster is complete, healthy and at rest, and otherwise the reason. Every node must also know
// of all earlier merges, because a parent announces only its last one.
func (p *planner) mergesBlockedReason(next *cluster.Map) string {
	switch why := cmp.Or(p.splitsDisabledReason(), p.splitsDelayedReason()); {
	case len(p.m.Splits) >= maxMergedSplits:
		return fmt.Sprintf("the cluster has split %d times, and keeps the remaining partition numbers for growth", maxMergedSplits)
	case why != "":
		return why
	case len(p.active) < p.spec.wanted() || len(next.Members) != len(p.active):
		return "nodes are joining or leaving"
	case p.anyMemberHasOldMap() || p.reconfiguringCount() > 0 || !restoreFinished(p.m):
		return "another change is in progress"
	}
	return ""
}

// isReadyToMerge reports whether a child can be merged into the partition before it now.
func (p *planner) isReadyToMerge(g *group, changing map[uint32]bool) bool {
	since, surplus := p.in.Hints.SurplusSince[g.partition]
	if !(p.mergesAtOnce(g) || surplus && p.in.Now.Sub(since) >= p.limits.MergeDelay) || p.keptReason(g) != "" {
		return false
	}
	return p.hasTurnToMerge(g) && !slices.ContainsFunc([]*group{g.before, g}, func(each *group) bool {
		return changing[each.partition] || !each.isStable() || !each.isPlaced()
	})
}

// mergesAtOnce reports whether the user waits for the merge of a surplus child, so that there is no delay.
func (p *planner) mergesAtOnce(g *group) bool {
	return p.spec.Goal == FewestPartitions && p.splitsDisabledReason() == "" && len(p.m.Splits) < maxMergedSplits &&
		g.leader != nil && g.leader.Declined == 0
}

// hasTurnToMerge reports whether a surplus child need not wait for the merge of the partition before it.
func (p *planner) hasTurnToMerge(g *group) bool {
	return p.keptReason(g.before) != "" || g.before.bytes()+g.bytes() <= smallMerge
}

// mergeRange returns the slots that are one partition once g is merged, or false if it never is.
func (g *group) mergeRange() (ring.Range, bool) {
	if g.before == nil {
		return ring.Range{}, false
	}
	both := ring.Range{First: g.before.slots.First, End: g.slots.End}
	return both, len(g.v.m.Placement.Within(both)) == 1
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

// neededByNodes is the keptReason of a partition that the placement of the replicas needs.
const neededByNodes = "the nodes need it"

// keptReason returns why g remains a partition, or "" if it is surplus. The limits are well below those at which the result would split.
func (p *planner) keptReason(g *group) string {
	slots, ok := g.mergeRange()
	equal := p.spec.requestedPartitions()
	unit, limit := ring.Slots/equal, p.limits.LargePartition/2
	switch {
	case !ok:
		return neededByNodes
	case slots.First/unit != (slots.End-1)/unit:
		return fmt.Sprintf("at least %d are requested (spec.partitions, or a default from before 0.5.0); for fewer, %s", equal, goalRemedy)
	case p.bytesIn(slots) > limit:
		return fmt.Sprintf("partitions %d and %d hold more than %s together", g.before.partition, g.partition, units.Bytes(limit))
	case g.leader != nil && g.leader.Keys > maxAbsorbedKeys:
		return fmt.Sprintf("partition %d has more than %s keys, so a merge would pause it for too long",
			g.partition, units.Count(maxAbsorbedKeys))
	case needTwoShards(g.before, g):
		return fmt.Sprintf("partitions %d and %d have too much load for one", g.before.partition, g.partition)
	}
	return ""
}

// planMerges reports the merges that are pending or may follow, and deletes the replicas of merged partitions.
func (p *planner) planMerges() {
	changing := changingSlots(p.m)
	for _, g := range p.groups {
		switch merge := g.merge(); {
		case merge.Number != 0:
			p.Remaining.Merges++
			p.Merging = append(p.Merging, g.partition)
			p.note("partition %d is being merged into partition %d", g.partition, merge.Into)
		case !p.isStandby() && p.keptReason(g) == "":
			p.Surplus = append(p.Surplus, g.partition)
			switch full := (copyBytes{}).lackingRoom(g, p.mergesMayEvict()); {
			case full == nil && p.mergesAtOnce(g) && p.hasTurnToMerge(g):
				p.Remaining.Merges++
			case full != nil && p.isReadyToMerge(g, changing):
				p.note("partition %d is not merged into partition %d, because %s lacks the capacity for a copy of it",
					g.partition, g.before.partition, full.slot.Name)
			}
		}
	}
	p.Merges = p.mergeStatus()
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
				Note: fmt.Sprintf("the partition was merged into partition %d", g.merge().Into), Proof: proof,
			})
		}
	}
}

// mergedProof checks that a replica of a merged partition is no longer needed. The map marks a merge only after a
// replica of the parent has applied it, so its entry is committed.
func mergedProof(p *planner, g *group, r replicaReport) []Check {
	last := g // the owner has absorbed it, and with it g
	for p.recorded.IsMerged(p.recorded.Absorber(last.partition)) {
		last = p.all[p.recorded.Absorber(last.partition)]
	}
	owner := p.all[p.recorded.Absorber(last.partition)]
	isBehind := func(r replicaReport) bool {
		return owner.config != nil && findReplica(owner.config.Voters, r.ID) != nil && r.Merge < last.merge().Number
	}
	// A standby keeps following while a node is down, and needs the memory. The parent's log has all that a voter needs to catch up.
	isSound := owner.leader != nil && (owner.isHealthy() || p.isStandby() && owner.available)
	hasMap := r.node.status.Revision == p.m.Revision
	currentMap := Check{"CurrentMap", hasMap, fmt.Sprintf("its node must have the cluster map of revision %d", p.m.Revision)}
	if r.State == cluster.ReplicaQuarantined {
		// It is of no use to a voter that is behind, and can be the cause: the replica that it was split from installs no snapshot
		// while it exists.
		isAvailable := owner.leader != nil && owner.available
		return []Check{currentMap, {"OwnerAvailable", isAvailable, fmt.Sprintf("partition %d must have a quorum", owner.partition)}}
	}
	return []Check{
		currentMap,
		{"OwnerSound", isSound, fmt.Sprintf("every voter of partition %d must be in sync", owner.partition)},
		{"Absorbed", !owner.anyReport(isBehind), fmt.Sprintf("every voter of partition %d must have applied the merge", owner.partition)},
	}
}
