package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// A split has three stages:
//
//	too many slots, too much data or load     the split is added to the map, which is published
//	all nodes have that map                   SplitPartition: the leader splits off half of its slots
//	the child partition has a leader          the map marks the split as done
//
// The child starts on the same nodes as its parent and then moves like any other partition. Until the parent has split,
// the child exists only in the map. merges.go undoes splits.

// minLeadersPerNode is how many partitions each node should lead when work is spread over nodes. With fewer, a
// difference of one partition unbalances the load. With more, fewer writes are batched into each log entry.
const minLeadersPerNode = 4

// EvenPartitions returns the number of partitions, a power of two, that spreads load evenly over the nodes. If each
// node holds every key, a write costs all of them about the same, and a single partition is cheapest.
func EvenPartitions(nodes, copies int) int {
	if nodes <= copies {
		return 1
	}
	return sharedPartitions(nodes)
}

// InitialPartitions returns the default number of partitions for a new cluster. A restored cluster always gets several,
// so that they load in parallel.
func InitialPartitions(nodes, copies int, isRestored bool) int {
	if isRestored {
		return sharedPartitions(nodes)
	}
	return EvenPartitions(nodes, copies)
}

// legacyPartitionCount is the default number of partitions for versions that cannot split.
const legacyPartitionCount = 64

// sharedPartitions returns the number of partitions needed to spread leader-only work, such as reads, over the nodes.
func sharedPartitions(nodes int) int {
	partitions := 1
	for partitions < minLeadersPerNode*nodes && partitions < ring.Slots {
		partitions *= 2
	}
	return partitions
}

// splitCandidate is a partition that should be split.
type splitCandidate struct {
	*group
	why string
}

// updateSplits marks completed splits as done in next, and adds new ones.
func (p *planner) updateSplits(next *cluster.Map) {
	pending := 0
	for i := range next.Splits {
		s := &next.Splits[i]
		s.Done = s.Done || slices.ContainsFunc(p.groups, func(g *group) bool {
			return int(g.partition) == next.Partitions+i && g.leader != nil
		})
		if !s.Done {
			pending++
		}
	}
	if p.isStandby() || p.splitsDisabledReason(next) != "" || p.splitsDelayedReason() != "" {
		return
	}
	budget := p.spec.MaxConcurrentMoves - pending - p.reconfiguringCount()
	var reasons []string
	from, into := map[string][]uint32{}, map[string][]uint32{}
	for _, w := range p.splitCandidates() {
		if budget <= 0 {
			break
		}
		if !w.isStable() || isChangingSlots(next, w.partition) {
			continue
		}
		budget--
		if from[w.why] == nil {
			reasons = append(reasons, w.why)
		}
		from[w.why], into[w.why] = append(from[w.why], w.partition), append(into[w.why], uint32(next.Count()))
		next.Splits = append(next.Splits, ring.Split{Parent: w.partition})
	}
	if p.SplitFor = reasons; len(reasons) > 0 {
		p.warnOfTraffic(next)
	}
	for _, why := range reasons {
		p.event("PartitionSplit", "splitting half of %s into %s: %s", formatPartitions(from[why]), formatPartitions(into[why]), why)
	}
}

// formatPartitions formats partition numbers for a message.
func formatPartitions(numbers []uint32) string {
	if len(numbers) == 1 {
		return fmt.Sprintf("partition %d", numbers[0])
	}
	return "partitions " + formatList(numbers)
}

// splitsDisabledReason returns what prevents splits until an administrator acts, or "".
func (p *planner) splitsDisabledReason(m *cluster.Map) string {
	switch {
	case !p.supportsSplits(m):
		return "some nodes run a version that cannot split partitions"
	case p.spec.Paused:
		return "rebalancing is paused"
	}
	return ""
}

// splitsDelayedReason returns what temporarily prevents new splits, or "".
func (p *planner) splitsDelayedReason() string {
	if slices.ContainsFunc(p.groups, func(g *group) bool { return g.leader == nil }) {
		return "some partitions have no leader"
	}
	return p.absentMemberReason()
}

func (p *planner) supportsSplits(m *cluster.Map) bool {
	return !p.limits.DisableSplits && (m.Format() >= formats.Splits || p.spec.MinPartitions > 0)
}

// absentMemberReason describes a member that is unresponsive or draining, or returns "" if there is none.
func (p *planner) absentMemberReason() string {
	for _, member := range p.m.Members {
		switch n := p.nodes[member.ID]; {
		case member.State == cluster.MemberLost:
		case n == nil:
			return member.Name + " is not responding"
		case n.status.Draining:
			return member.Name + " is draining"
		}
	}
	return ""
}

// wantedPartitions returns the least number of equal partitions that the cluster should have, and the reason.
func (p *planner) wantedPartitions() (count int, why string) {
	even := EvenPartitions(len(p.active), p.spec.ReplicationFactor)
	if asked := max(p.spec.Partitions, p.spec.MinPartitions); asked > even || p.limits.IgnoreNodeCount {
		return max(asked, 1), fmt.Sprintf("at least %d partitions are requested", asked)
	}
	return even, fmt.Sprintf("%d nodes need %d partitions for an even load", len(p.active), even)
}

// splitCandidates returns the partitions that should be split, in decreasing order of slot count and then data size.
func (p *planner) splitCandidates() (candidates []splitCandidate) {
	even, why := p.wantedPartitions()
	shared, load := sharedPartitions(len(p.active)), p.load()
	for _, g := range p.groups {
		switch {
		case g.slots.Len() <= 1:
		case g.slots.Len() > ring.Slots/even:
			candidates = append(candidates, splitCandidate{g, why})
		case g.weight() > p.limits.LargePartition && p.splitWouldDivideData(g):
			candidates = append(candidates, splitCandidate{g, fmt.Sprintf("they hold more than %s of data", units.Bytes(p.limits.LargePartition))})
		case g.slots.Len() > ring.Slots/shared && load.isBusy(g):
			candidates = append(candidates, splitCandidate{g, fmt.Sprintf("their keys are accessed more than %d times per second", busyLeaderRate)})
		case load.isHot(g):
			candidates = append(candidates, splitCandidate{g, fmt.Sprintf("their load is more than %d times the average", hotLoadFactor)})
		}
	}
	slices.SortStableFunc(candidates, func(a, b splitCandidate) int {
		return cmp.Or(cmp.Compare(b.slots.Len(), a.slots.Len()), cmp.Compare(b.bytes(), a.bytes()))
	})
	return candidates
}

// splitWouldDivideData reports whether another split is likely to divide the data, judging by the previous split. It
// would not if most of the data is in one slot.
func (p *planner) splitWouldDivideData(g *group) bool {
	twin := g.parent
	for _, other := range p.groups {
		if other.parent == g {
			twin = other
		}
	}
	return twin == nil || twin.bytes()*uint64(g.slots.Len())*8 >= g.bytes()*uint64(twin.slots.Len())
}

// reconfiguringCount returns the number of partitions with a membership change in progress.
func (p *planner) reconfiguringCount() (n int) {
	for _, g := range p.groups {
		if g.config != nil && (g.config.Joint() || len(g.config.Learners) > 0) {
			n++
		}
	}
	return n
}

// isChangingSlots reports whether the partition is the parent or child of an unfinished split or merge.
func isChangingSlots(m *cluster.Map, partition uint32) bool {
	for i, s := range m.Splits {
		if (!s.Done || s.Merge != 0 && !s.Merged) && (s.Parent == partition || m.Partitions+i == int(partition)) {
			return true
		}
	}
	return false
}

// isStable reports whether the group is fully replicated and no replica is being added or removed.
func (g *group) isStable() bool {
	return g.fullyReplicated(g.v.targetReplicas()) && len(g.config.Learners) == 0 &&
		!slices.ContainsFunc(g.reports, func(r replicaReport) bool {
			return r.State == cluster.ReplicaEmpty
		})
}

// planSplits sends split requests to the leaders of the parent partitions. Balancing moves wait for the splits, because
// smaller partitions balance with less data movement.
func (p *planner) planSplits() {
	if p.isStandby() {
		p.splitting = len(p.pendingSplits) > 0
		return
	}
	absent, behind := p.absentMemberReason(), p.anyMemberHasOldMap()
	for _, g := range p.pendingSplits {
		switch {
		case g.splitApplied(): // the child is about to elect a leader
		case absent != "":
			p.note("the split of partition %d is delayed: %s", g.parent.partition, absent)
			continue
		case !g.parent.isStable():
			p.note("partition %d will be split when all its replicas are healthy and none is moving", g.parent.partition)
			continue
		case !behind:
			p.partitionStep(g.parent.partition, Step{
				MemberSlot: g.parent.leader.node.slot.Name,
				Split:      &cluster.SplitPartition{ClusterID: p.m.ClusterID, Partition: g.parent.partition, Into: g.partition, Splits: g.splitIndex},
				Note:       fmt.Sprintf("slots %d to %d become a new partition", g.slots.First, g.slots.End-1),
			})
		}
		p.splitting = true
	}
	candidates := p.splitCandidates()
	p.Remaining.Splits = len(p.pendingSplits)
	if p.Remaining.Splits == 0 && len(candidates) == 0 || !p.supportsSplits(p.m) {
		return
	}
	sentence := fmt.Sprintf("%d of %d partitions need to be split", max(p.Remaining.Splits, len(candidates)), len(p.groups))
	if len(candidates) > 0 {
		sentence += ": " + candidates[0].why
	}
	if reason := p.splitsDisabledReason(p.m); reason != "" {
		p.note("%s; delayed because %s", sentence, reason)
		return
	}
	if reason := p.splitsDelayedReason(); reason != "" {
		sentence += "; delayed because " + reason
	}
	p.Remaining.Splits, p.Remaining.Splitting = max(p.Remaining.Splits, len(candidates)), sentence
	p.note("%s", sentence)
}

// anyMemberHasOldMap reports whether a responding member has not applied the current map.
func (p *planner) anyMemberHasOldMap() bool {
	return slices.ContainsFunc(p.m.Members, func(member cluster.Member) bool {
		n := p.nodes[member.ID]
		return n != nil && n.status.Revision < p.m.Revision
	})
}

// resolveSplits separates existing partitions from the children of pending splits, and assigns each its slot range.
func (v *view) resolveSplits(all []*group) {
	v.groups = all[:v.m.Partitions:v.m.Partitions]
	splits, times, lastMerge := slices.Clone(v.m.Splits), map[uint32]int{}, map[uint32]uint64{}
	for p, slots := range ring.NewSlotMap(v.m.Partitions, nil).Ranges {
		all[p].slots = slots
	}
	for i := range splits {
		s, g := &splits[i], all[v.m.Partitions+i]
		if g.parent = all[s.Parent]; s.Merged {
			// It was merged before any later split of the parent that is not merged itself.
			v.merged, lastMerge[s.Parent] = append(v.merged, g), max(lastMerge[s.Parent], s.Merge)
			continue
		}
		g.splitIndex, g.mergeBefore, g.splitSlots = times[s.Parent], lastMerge[s.Parent], g.parent.slots
		g.parent.slots, g.slots = g.splitSlots.Halves()
		times[s.Parent]++
		s.Done = s.Done || g.splitApplied() && !g.awaitsFirstLeader()
		if s.Done {
			v.groups = append(v.groups, g)
		} else {
			v.pendingSplits = append(v.pendingSplits, g)
		}
	}
	exist := *v.m
	exist.Splits = splits
	for p, slots := range exist.Ranges() {
		all[p].slots = slots
	}
	for _, g := range v.pendingSplits {
		_, g.slots = g.parent.slots.Halves()
	}
}

// splitApplied reports whether any node has applied the split that creates g.
func (g *group) splitApplied() bool {
	return len(g.reports) > 0 || g.parent.anyReport(func(r replicaReport) bool { return g.isSplitOffIn(r.ReplicaStatus) })
}

// isSplitOffIn reports whether a replica of the parent has applied the split that creates g.
func (g *group) isSplitOffIn(parent *cluster.ReplicaStatus) bool {
	return parent.Merge > g.mergeBefore || parent.Merge == g.mergeBefore && parent.Splits > g.splitIndex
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

// ranges returns the slots of the groups.
func (v *view) ranges() []ring.Range {
	out := make([]ring.Range, len(v.groups))
	for i, g := range v.groups {
		out[i] = g.slots
	}
	return out
}
