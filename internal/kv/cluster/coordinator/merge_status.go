package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/units"
)

// slowMerge is the time after which a merge is reported as stuck.
const slowMerge = 5 * time.Minute

// mergeStatus explains why the cluster has more partitions than its nodes need, or returns "" if it does not. The text changes only
// when the reason does.
func (p *planner) mergeStatus() string {
	if len(p.active) == 0 || len(p.groups) == 1 || p.m.Placement == nil {
		return ""
	}
	sets, _ := p.m.Placement.Sets()
	needed := len(sets)
	if len(p.groups) <= needed {
		return ""
	}
	why := p.pendingMergeStatus()
	if why == "" && p.isStandby() {
		why = "a standby has the partitions of its primary"
	} else if why == "" {
		why = p.noMergeReason(needed)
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
		parent := p.all[g.merge().Into]
		merge := fmt.Sprintf("the merge of partition %d into %d", g.partition, parent.partition)
		switch since, known := p.in.Hints.MergingSince[g.partition]; {
		case g.leader == nil || parent.leader == nil:
			return merge + " waits until both have a leader"
		case known && p.in.Now.Sub(since) >= slowMerge:
			return fmt.Sprintf("%s has taken over %.0f minutes; see the log of %s", merge, slowMerge.Minutes(), g.leader.node.slot.Name)
		}
		status = "they are being merged"
	}
	return status
}

// goalRemedy tells how to get the fewest partitions.
const goalRemedy = "preview it with kvctl plan --goal FewestPartitions, and apply it with kvctl rebalance --goal or spec.rebalance.goal"

// noMergeReason explains why no merge starts. Of the partitions that could be merged next, it describes one that is closest to it.
func (p *planner) noMergeReason(needed int) string {
	var surplus []*group
	kept := ""
	for _, g := range p.groups {
		switch why := p.keptReason(g); why {
		case neededByNodes:
		case "":
			surplus = append(surplus, g)
		default:
			kept = why
		}
	}
	switch {
	case len(surplus) > 0:
		return p.mergeDelayReason(surplus)
	case kept != "":
		return kept
	case len(p.m.Placement) > 2*needed:
		return "scaling has scattered the slots, and gathering them moves data; " + goalRemedy
	}
	return ""
}

// mergeDelayReason explains why children that are no longer needed have not been merged.
func (p *planner) mergeDelayReason(surplus []*group) string {
	if why := p.mergesBlockedReason(p.m); why != "" {
		return "merges wait because " + why
	}
	why := ""
	for _, g := range surplus {
		switch full := (copyBytes{}).lackingRoom(g, p.mergesMayEvict()); {
		case !p.hasTurnToMerge(g): // it waits for the partition before it, whose reason counts
		case full != nil && (copyBytes{}).lackingRoom(g, true) == nil:
			why = fmt.Sprintf("%s would evict keys for a copy of partition %d, which a merge needs; %s", full.slot.Name, g.partition, goalRemedy)
		case full != nil:
			why = cmp.Or(why, fmt.Sprintf("%s lacks the capacity for a copy of partition %d, which a merge needs; enlarge the nodes for a while",
				full.slot.Name, g.partition))
		case g.leader != nil && g.leader.Declined != 0:
			return fmt.Sprintf("a merge of partition %d was postponed, and will be repeated; see the log of %s",
				g.partition, g.leader.node.slot.Name)
		default:
			return fmt.Sprintf("they merge once they have been unnecessary for %v", p.limits.MergeDelay)
		}
	}
	return why
}
