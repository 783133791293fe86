package coordinator

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// slowMerge is the time after which a merge is reported as stuck.
const slowMerge = 5 * time.Minute

// mergeStatus explains why the cluster has more partitions than its nodes need, or returns "" if it does not. The text changes only
// when the reason does.
func (p *planner) mergeStatus(l *load) string {
	needed := EvenPartitions(len(p.active), p.spec.ReplicationFactor)
	if len(p.groups) <= needed || len(p.active) == 0 {
		return ""
	}
	why := p.pendingMergeStatus()
	if why == "" && p.isStandby() {
		why = "a standby has the partitions of its primary"
	} else if why == "" {
		why = p.noMergeReason(needed, l)
	}
	if why == "" {
		return ""
	}
	return fmt.Sprintf("%d partitions where %d would do for %s: %s", len(p.groups), needed, units.Plural(len(p.active), "node"), why)
}

// pendingMergeStatus describes the merges that have started, or returns "" if none has.
func (p *planner) pendingMergeStatus() (status string) {
	for _, g := range p.groups {
		if !slices.Contains(p.Merging, g.partition) {
			continue
		}
		merge := fmt.Sprintf("the merge of partition %d into %d", g.partition, g.parent.partition)
		switch since, known := p.in.Hints.MergingSince[g.partition]; {
		case g.leader == nil || g.parent.leader == nil:
			return merge + " waits until both have a leader"
		case known && p.in.Now.Sub(since) >= slowMerge:
			return fmt.Sprintf("%s has taken over %.0f minutes; see the log of %s", merge, slowMerge.Minutes(), g.leader.node.slot.Name)
		}
		status = "they are being merged"
	}
	return status
}

// noMergeReason explains why no merge starts. Of the partitions whose split could be undone next, it describes one that is closest to it.
func (p *planner) noMergeReason(needed int, l *load) string {
	var surplus []*group
	var kept, floor string
	wanted, _ := p.wantedPartitions()
	for _, g := range p.groups {
		switch {
		case g.parent == nil || !g.isLastSplit() || g.splitSlots.Len() > ring.Slots/needed:
		case p.isSurplus(g, l):
			surplus = append(surplus, g)
		case g.splitSlots.Len() > ring.Slots/wanted:
			floor = fmt.Sprintf("at least %d are requested (spec.partitions)", wanted)
		case p.bytesIn(g.splitSlots) > p.limits.LargePartition/2:
			kept = fmt.Sprintf("partitions %d and %d hold more than %s together", g.parent.partition, g.partition,
				units.Bytes(p.limits.LargePartition/2))
		default:
			kept = tooBusy(g)
		}
	}
	switch {
	case len(surplus) > 0:
		return p.mergeDelayReason(surplus, l)
	case kept != "":
		return kept
	case floor != "":
		return floor
	case p.m.Partitions > needed:
		return fmt.Sprintf("a cluster keeps the %d that it was created with", p.m.Partitions)
	}
	return ""
}

// mergeDelayReason explains why children that are no longer needed have not been merged.
func (p *planner) mergeDelayReason(surplus []*group, l *load) string {
	if why := p.mergesBlockedReason(p.m); why != "" {
		return "merges wait because " + why
	}
	why := ""
	for _, g := range surplus {
		switch full := (copyBytes{}).lackingRoom(g); {
		case full != nil:
			why = fmt.Sprintf("%s lacks the capacity for a copy of partition %d, which a merge needs", full.slot.Name, g.partition)
		case p.wouldBeHot(g, l):
			why = tooBusy(g)
		case g.leader != nil && g.leader.Declined != 0:
			return fmt.Sprintf("a merge of partition %d was postponed, and will be repeated; see the log of %s",
				g.partition, g.leader.node.slot.Name)
		default:
			return fmt.Sprintf("they merge once they have been unnecessary for %v", p.limits.MergeDelay)
		}
	}
	return why
}

func tooBusy(g *group) string {
	return fmt.Sprintf("partitions %d and %d have too much load for one", g.parent.partition, g.partition)
}

// oldFormatReason explains why the cluster's log format does not allow merges, or returns "" if it does.
func (p *planner) oldFormatReason() string {
	switch {
	case p.m.Format() >= formats.Merges:
		return ""
	case p.spec.HoldFormat:
		return "the log format is held until the upgrade is finalized"
	}
	return "some nodes run a version that cannot merge partitions"
}
