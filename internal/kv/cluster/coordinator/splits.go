package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// A split has three stages:
//
//	splitCandidates finds a reason    the split is added to the map, which is published
//	all nodes have that map           SplitPartition: the leader splits off the upper slots
//	the child partition has a leader  the map marks the split as done
//
// The child starts on the same nodes as its parent and then moves like any other partition. Until the parent has split,
// the child exists only in the map.

// splitCandidate is a partition that should be split at a slot.
type splitCandidate struct {
	*group
	at  int
	why string
}

// updateSplits marks completed splits as done in next, and adds new ones.
func (p *planner) updateSplits(next *cluster.Map) {
	pending := 0
	for i := range next.Splits {
		s, g := &next.Splits[i], p.all[next.Partitions+i]
		if s.Done = s.Done || g.leader != nil; !s.Done {
			pending++
		}
	}
	if p.isStandby() {
		return
	}
	p.repairPendingSplit(next)
	if p.splitsDisabledReason() != "" || p.splitsDelayedReason() != "" || !next.Placement.Equal(p.m.Placement) {
		return
	}
	budget, changing := p.spec.MaxConcurrentMoves-pending-p.reconfiguringCount(), changingSlots(next)
	var reasons []string
	from, into := map[string][]uint32{}, map[string][]uint32{}
	for _, w := range p.splitCandidates() {
		if budget <= 0 {
			break
		}
		if !w.maySplit() || changing[w.partition] {
			continue
		}
		budget--
		if from[w.why] == nil {
			reasons = append(reasons, w.why)
		}
		from[w.why], into[w.why] = append(from[w.why], w.partition), append(into[w.why], next.AddSplit(w.partition, w.at))
	}
	if p.SplitFor = reasons; len(reasons) > 0 {
		p.warnOfTraffic(next)
	}
	for _, why := range reasons {
		p.event("PartitionSplit", "splitting %s off %s: %s", formatPartitions(into[why]), formatPartitions(from[why]), why)
	}
}

// repairPendingSplit gives the first pending split other slots if its parent lacks them. That happens when a cluster has planned it, and
// then followed other splits as a standby. Nodes forget no split.
func (p *planner) repairPendingSplit(next *cluster.Map) {
	i := slices.IndexFunc(p.m.Splits, func(s ring.Split) bool { return !s.Done && !s.Merged })
	if i < 0 {
		return
	}
	g, parent := p.all[p.m.Partitions+i], slices.MaxFunc(p.groups, func(a, b *group) int { return cmp.Compare(a.slots.Len(), b.slots.Len()) })
	isMerging := slices.ContainsFunc(p.m.Merges(), ring.Merge.IsPending)
	if !g.isNextSplit && len(g.reports) == 0 && !isMerging && parent.partition < g.partition {
		next.Splits[i] = ring.Split{Parent: parent.partition, At: parent.slots.Middle()}
	}
}

// formatPartitions formats partition numbers for a message.
func formatPartitions(numbers []uint32) string {
	if len(numbers) == 1 {
		return fmt.Sprintf("partition %d", numbers[0])
	}
	return "partitions " + formatList(numbers)
}

// splitsDisabledReason returns what prevents splits and merges until an administrator acts, or "".
func (p *planner) splitsDisabledReason() string {
	switch {
	case p.m.NeedsUpgrade():
		return "the log format is too old"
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

// canSplit reports whether nothing prevents new splits.
func (p *planner) canSplit() bool {
	return !p.isStandby() && p.splitsDisabledReason() == "" && p.splitsDelayedReason() == ""
}

// absentMemberReason describes a member that is unresponsive or draining, or returns "" if there is none.
func (p *planner) absentMemberReason() string {
	for _, member := range p.m.Members {
		switch n := p.nodes[member.ID]; {
		case member.State == cluster.MemberLost, n == nil && member.State == cluster.MemberLeaving && !p.holdsReplica(member.ID):
		case n == nil:
			return member.Name + " is not responding"
		case n.status.Draining:
			return member.Name + " is draining"
		case n.status.Disk.IsHung(): // it could not store the map that routes its clients to the new partitions
			return "the disk of " + member.Name + " does not respond"
		}
	}
	return ""
}

func (p *planner) holdsReplica(id cluster.NodeID) bool {
	return slices.ContainsFunc(p.groups, func(g *group) bool { return g.config == nil || onNode(g.config.Voters, id) != nil })
}

// splitCandidates returns the partitions that should be split, in decreasing order of slot count and then data size.
func (p *planner) splitCandidates() (candidates []splitCandidate) {
	equal := p.spec.requestedPartitions()
	unit := ring.Slots / equal
	for _, g := range p.groups {
		c := splitCandidate{group: g, at: g.slots.Middle()}
		switch arcs := p.m.Placement.Within(g.slots); {
		case g.slots.Len() <= 1:
		case len(arcs) > 1:
			c.at, c.why = arcs[len(arcs)/2].Slots.First, "their slots belong to several replica sets"
		case g.slots.Len() > unit:
			c.at, c.why = max(c.at/unit, g.slots.First/unit+1)*unit, fmt.Sprintf("at least %d partitions are requested", equal)
		case g.weight() > p.limits.LargePartition && g.splitWouldDivideData():
			c.why = fmt.Sprintf("they hold more than %s of data", units.Bytes(p.limits.LargePartition))
		case g.needsSecondShard():
			c.why = "they keep one CPU busy while others are idle"
		}
		if c.why != "" {
			candidates = append(candidates, c)
		}
	}
	slices.SortStableFunc(candidates, func(a, b splitCandidate) int {
		return cmp.Or(cmp.Compare(b.slots.Len(), a.slots.Len()), cmp.Compare(b.bytes(), a.bytes()))
	})
	return candidates
}

// splitWouldDivideData reports whether a split is likely to divide the data. It would not if most of it is in one slot, which shows when
// the neighbors have far less per slot.
func (g *group) splitWouldDivideData() bool {
	return !slices.ContainsFunc([]*group{g.before, g.after}, func(other *group) bool {
		return other != nil && other.bytes()*uint64(g.slots.Len())*8 < g.bytes()*uint64(other.slots.Len())
	})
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

// isStable reports whether the group has enough replicas, all are in sync, and none is being added or removed.
func (g *group) isStable() bool { return g.isStableWith(g.v.targetReplicas()) }

// maySplit is like isStable. But after the replication factor has been raised, a partition of several replica sets is split first, because
// a node that got all of it might need far more memory than in the end.
func (g *group) maySplit() bool {
	if g.straddles() && !g.anyReport(func(r replicaReport) bool { return r.State == cluster.ReplicaQuarantined }) {
		return g.isStableWith(0)
	}
	return g.isStable()
}

func (g *group) isStableWith(replicas int) bool {
	return g.config != nil && g.fullyReplicated(max(replicas, len(g.config.Voters))) && len(g.config.Learners) == 0 &&
		!g.anyReport(func(r replicaReport) bool { return r.State == cluster.ReplicaEmpty })
}

// planSplits sends split requests to the leaders of the parent partitions. Balancing moves wait for the splits, so that
// only the slots move that have to.
func (p *planner) planSplits() {
	if p.isStandby() {
		p.splitting = len(p.pendingSplits) > 0
		return
	}
	absent, behind := p.absentMemberReason(), p.anyMemberHasOldMap()
	for _, g := range p.pendingSplits {
		switch {
		case g.splitApplied(): // the child is about to elect a leader
		case !g.isNextSplit:
			continue
		case absent != "":
			p.note("the split of partition %d is delayed: %s", g.parent.partition, absent)
			continue
		case !g.parent.maySplit():
			p.note("partition %d will be split when all its replicas are healthy and none is moving", g.parent.partition)
			continue
		case !behind:
			p.partitionStep(g.parent.partition, Step{
				MemberSlot: g.parent.leader.node.slot.Name,
				Split: &cluster.SplitPartition{
					ClusterID: p.m.ClusterID, Partition: g.parent.partition, Into: g.partition, At: g.slots.First, Extent: g.parent.extent,
				},
				Note: fmt.Sprintf("slots %d to %d become a new partition", g.slots.First, g.slots.End-1),
			})
		}
		p.splitting = true
	}
	candidates := p.splitCandidates()
	p.Remaining.Splits = len(p.pendingSplits)
	if p.Remaining.Splits == 0 && len(candidates) == 0 {
		return
	}
	sentence := fmt.Sprintf("%d of %d partitions need to be split", max(p.Remaining.Splits, len(candidates)), len(p.groups))
	if len(candidates) > 0 {
		sentence += ": " + candidates[0].why
	}
	if p.spec.Paused && slices.ContainsFunc(p.groups, (*group).straddles) { // the nodes do not have their shares yet
		p.block(ReasonPaused, "rebalancing is paused: %s", sentence)
		return
	}
	reason := p.splitsDisabledReason()
	if reason != "" {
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
