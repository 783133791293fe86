package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// How a partition becomes two:
//
//	it has too many slots, data or load       the map names the split, and all nodes get it
//	all nodes have that map                   SplitPartition: its leader gives half of its slots away
//	the new partition has a leader            the map says that the split is done
//
// The new partition begins on the same nodes, and moves like any other. Until its parent has split it
// exists in name only. Partitions never become fewer.

// leadsAtLeast is how many partitions each node should lead where they divide the work: with fewer, one of them
// more or less makes too much of a difference. With more, writes share fewer entries of the log.
const leadsAtLeast = 4

// EvenPartitions returns how many partitions, a power of two, so many nodes need for an even load. Where each of several
// nodes has a copy of every key, all of them do nearly the same for a write, and it is cheapest with a single partition.
func EvenPartitions(nodes, copies int) int {
	if 1 < nodes && nodes <= copies {
		return 1
	}
	return sharedPartitions(nodes)
}

// FirstPartitions returns how many partitions a new cluster begins with unless it is told. What is restored comes back in
// pieces, side by side.
func FirstPartitions(nodes, copies int, isRestored bool) int {
	if isRestored {
		return sharedPartitions(nodes)
	}
	return EvenPartitions(nodes, copies)
}

// undivided is how many partitions clusters of builds had that cannot split them.
const undivided = 64

// sharedPartitions is how many partitions let so many nodes share what only leaders do, such as reads.
func sharedPartitions(nodes int) int {
	partitions := 1
	for partitions < leadsAtLeast*nodes && partitions < ring.Slots {
		partitions *= 2
	}
	return partitions
}

// splitWish is a partition that should be two.
type splitWish struct {
	*group
	why string
}

// followSplits lets the map say which splits are done, and names new ones.
func (p *planner) followSplits(next *cluster.Map) {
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
	if p.splitsRest(next) != "" || p.splitsWait() != "" {
		return
	}
	room := p.spec.MaxConcurrentMoves - pending - p.changing()
	var reasons []string
	from, into := map[string][]uint32{}, map[string][]uint32{}
	for _, w := range p.splitWishes() {
		if room <= 0 {
			break
		}
		if !w.isStill() || isSplitting(next, w.partition) {
			continue
		}
		room--
		if from[w.why] == nil {
			reasons = append(reasons, w.why)
		}
		from[w.why], into[w.why] = append(from[w.why], w.partition), append(into[w.why], uint32(next.Count()))
		next.Splits = append(next.Splits, ring.Split{Parent: w.partition})
	}
	p.SplitFor = reasons
	for _, why := range reasons {
		p.event("PartitionSplit", "splitting half of %s into %s: %s", partitions(from[why]), partitions(into[why]), why)
	}
}

// partitions names some of them.
func partitions(numbers []uint32) string {
	if len(numbers) == 1 {
		return fmt.Sprintf("partition %d", numbers[0])
	}
	return "partitions " + list(numbers)
}

// splitsRest returns what keeps partitions from being split until somebody changes it; empty if nothing does.
func (p *planner) splitsRest(m *cluster.Map) string {
	switch {
	case !p.knowsSplits(m):
		return "some nodes run a version that cannot split partitions"
	case p.spec.Paused:
		return "rebalancing is paused"
	}
	return ""
}

// splitsWait returns what no further split is named for at the moment; empty if there is nothing.
func (p *planner) splitsWait() string {
	if slices.ContainsFunc(p.groups, func(g *group) bool { return g.leader == nil }) {
		return "some partitions have no leader"
	}
	return p.absent()
}

func (p *planner) knowsSplits(m *cluster.Map) bool {
	return !p.limits.Undivided && (m.Format() >= formats.Splits || p.spec.MinPartitions > 0)
}

// absent names a member that does not answer, or is about to stop; empty if there is none.
func (p *planner) absent() string {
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

// splitWishes returns the partitions that should be split, those with the most slots first, then those
// with the most data.
func (p *planner) splitWishes() (wishes []splitWish) {
	even, shared := EvenPartitions(len(p.active), p.spec.ReplicationFactor), sharedPartitions(len(p.active))
	why := fmt.Sprintf("%d nodes need %d partitions for an even load", len(p.active), even)
	if asked := max(p.spec.Partitions, p.spec.MinPartitions); asked > even {
		even, why = asked, fmt.Sprintf("at least %d partitions are requested", asked)
	}
	load := p.load()
	for _, g := range p.groups {
		switch {
		case g.slots.Len() <= 1:
		case g.slots.Len() > ring.Slots/even:
			wishes = append(wishes, splitWish{g, why})
		case g.bytes() > p.limits.LargePartition && p.canPart(g):
			wishes = append(wishes, splitWish{g, fmt.Sprintf("they hold more than %s of data", units.Bytes(p.limits.LargePartition))})
		case g.slots.Len() > ring.Slots/shared && load.isBusy(g):
			wishes = append(wishes, splitWish{g, fmt.Sprintf("their keys are accessed more than %d times per second", busyLeader)})
		case load.isHot(g):
			wishes = append(wishes, splitWish{g, fmt.Sprintf("their load is more than %d times the average", hotTimes)})
		}
	}
	slices.SortStableFunc(wishes, func(a, b splitWish) int {
		return cmp.Or(cmp.Compare(b.slots.Len(), a.slots.Len()), cmp.Compare(b.bytes(), a.bytes()))
	})
	return wishes
}

// canPart tells whether a further split can be expected to part the data, as the last one did. It does not if
// most of it lies in one slot.
func (p *planner) canPart(g *group) bool {
	twin := g.parent
	for _, other := range p.groups {
		if other.parent == g {
			twin = other
		}
	}
	return twin == nil || twin.bytes()*uint64(g.slots.Len())*8 >= g.bytes()*uint64(twin.slots.Len())
}

// changing is how many partitions have members that come or go.
func (p *planner) changing() (n int) {
	for _, g := range p.groups {
		if g.config != nil && (g.config.Joint() || len(g.config.Learners) > 0) {
			n++
		}
	}
	return n
}

// isSplitting tells whether a split that is not done gives slots of the partition away, or to it.
func isSplitting(m *cluster.Map, partition uint32) bool {
	for i, s := range m.Splits {
		if !s.Done && (s.Parent == partition || m.Partitions+i == int(partition)) {
			return true
		}
	}
	return false
}

// isStill tells whether the group has all its copies, and none comes or goes.
func (g *group) isStill() bool {
	return g.full(g.v.copies()) && len(g.config.Learners) == 0 && !slices.ContainsFunc(g.reports, func(r report) bool {
		return r.State == cluster.ReplicaEmpty
	})
}

// planSplits asks the leaders of the partitions that are to be split. Moves for balance wait meanwhile, since
// halves are moved with less.
func (p *planner) planSplits() {
	absent, behind := p.absent(), p.behind()
	for _, g := range p.unborn {
		switch {
		case g.hasBegun(): // it is about to have a leader
		case absent != "":
			p.note("the split of partition %d is delayed: %s", g.parent.partition, absent)
			continue
		case !g.parent.isStill():
			p.note("partition %d will be split when all its replicas are healthy and none is moving", g.parent.partition)
			continue
		case !behind:
			p.partitionStep(g.parent.partition, Step{
				Seat:  g.parent.leader.node.seat.Name,
				Split: &cluster.SplitPartition{ClusterID: p.m.ClusterID, Partition: g.parent.partition, Into: g.partition, Splits: g.order},
				Note:  fmt.Sprintf("slots %d to %d become a new partition", g.slots.First, g.slots.End-1),
			})
		}
		p.splitting = true
	}
	wishes := p.splitWishes()
	p.Remaining.Splits = len(p.unborn)
	if p.Remaining.Splits == 0 && len(wishes) == 0 || !p.knowsSplits(p.m) {
		return
	}
	sentence := fmt.Sprintf("%d of %d partitions need to be split", max(p.Remaining.Splits, len(wishes)), len(p.groups))
	if len(wishes) > 0 {
		sentence += ": " + wishes[0].why
	}
	if reason := p.splitsRest(p.m); reason != "" {
		p.note("%s; delayed because %s", sentence, reason)
		return
	}
	if reason := p.splitsWait(); reason != "" {
		sentence += "; delayed because " + reason
	}
	p.Remaining.Splits, p.Remaining.Splitting = max(p.Remaining.Splits, len(wishes)), sentence
	p.note("%s", sentence)
}

// behind tells whether a member has yet to take the map.
func (p *planner) behind() bool {
	return slices.ContainsFunc(p.m.Members, func(member cluster.Member) bool {
		n := p.nodes[member.ID]
		return n != nil && n.status.Revision < p.m.Revision
	})
}

// sortSplits keeps the partitions that exist, and tells each which slots it has.
func (v *view) sortSplits(all []*group) {
	v.groups = all[:v.m.Partitions:v.m.Partitions]
	splits, times := slices.Clone(v.m.Splits), map[uint32]int{}
	for i := range splits {
		s, g := &splits[i], all[v.m.Partitions+i]
		g.parent, g.order = all[s.Parent], times[s.Parent]
		times[s.Parent]++
		s.Done = s.Done || g.hasBegun() && !g.isBeginning()
		if s.Done {
			v.groups = append(v.groups, g)
		} else {
			v.unborn = append(v.unborn, g)
		}
	}
	exist := *v.m
	exist.Splits = splits
	for p, slots := range exist.Ranges() {
		all[p].slots = slots
	}
	for _, g := range v.unborn {
		_, g.slots = g.parent.slots.Halves()
	}
}

// hasBegun tells whether anybody says that the group's parent has been split.
func (g *group) hasBegun() bool {
	return len(g.reports) > 0 || slices.ContainsFunc(g.parent.reports, func(r report) bool { return r.Splits > g.order })
}

// isBeginning tells whether the group is about to have its first leader, which takes some milliseconds: most of the
// nodes that hold its parent have it.
func (g *group) isBeginning() bool {
	running := 0
	for _, r := range g.reports {
		if r.State == cluster.ReplicaRunning {
			running++
		}
	}
	return !g.available && g.parent.leader != nil && running > len(g.parent.leader.Config.Voters)/2
}

// hasYetToSplit tells whether the node's copy of the parent will make the node's copy of the group.
func (g *group) hasYetToSplit(n *node) bool {
	if g.parent == nil {
		return false
	}
	r := g.parent.on(n)
	return r != nil && r.State == cluster.ReplicaRunning && r.Splits <= g.order
}

// ranges returns the slots of the groups.
func (v *view) ranges() []ring.Range {
	out := make([]ring.Range, len(v.groups))
	for i, g := range v.groups {
		out[i] = g.slots
	}
	return out
}
