package coordinator

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Replacing the volume of a member slot (MemberSlot.Replace) depends on the number of replicas:
//
//	replicas  precondition
//	1         never allowed: another replica must be added first
//	2         each group removes its replica on that node, because one of two
//	          voters is not a majority
//	more      none: a majority remains
//
// In addition, all other replicas must be in sync. The volume is then deleted, an empty node joins in the same slot,
// and the replicas are rebuilt on it.
//
// The replicas of a node that is down are missing already, so its partitions need only have a quorum without it. Otherwise two nodes
// on a dead machine would wait for each other.

// replacePredicates must hold to delete a volume with all its replicas. The node itself need not respond, since its
// disk may have failed.
var replacePredicates = []predicate{othersRespond, othersInSync}

var othersRespond = predicate{"OthersAnswer", func(s subject) (string, bool) {
	for _, member := range s.m.Members {
		n := s.nodes[member.ID]
		switch {
		case member.State == cluster.MemberLost:
			return fmt.Sprintf("the replicas of %s are still being rebuilt", s.displayName(member.ID)), false
		case member.ID == s.id:
		case n == nil:
			return member.Name + " is not responding", false
		case n.status.Draining:
			return member.Name + " is stopping", false
		}
	}
	for _, link := range s.brokenLinks() {
		if link.From != s.slot && link.To != s.slot {
			return link.String() + " cannot reach each other", false
		}
	}
	return "all other nodes respond", true
}}

var othersInSync = predicate{"OthersWhole", func(s subject) (string, bool) {
	fewest := max(1, s.targetReplicas()-1)
	for _, g := range s.groups {
		if g.leader == nil || g.config.Joint() || len(g.config.Learners) > 0 {
			return fmt.Sprintf("partition %d has no leader, or its replicas are moving", g.partition), false
		}
		others, here := 0, false
		for _, r := range g.config.Voters {
			switch {
			case r.Node == s.id:
				here = true
			case !g.inSync(r.ID) || g.brokenReason(r) != "":
				return fmt.Sprintf("the replica of partition %d on %s is not in sync", g.partition, s.displayName(r.Node)), false
			default:
				others++
			}
		}
		switch {
		case here && others == 0 && s.m.ReplicationFactor == 1:
			return fmt.Sprintf("partition %d has its only replica on %s: raise replicationFactor first", g.partition, s.slot), false
		case others < fewest:
			return fmt.Sprintf("partition %d has %d replicas on other nodes and needs %d", g.partition, others, fewest), false
		case here && others == 1:
			return fmt.Sprintf("partition %d has not yet removed its replica on %s", g.partition, s.slot), false
		}
	}
	return fmt.Sprintf("all other replicas of the %d partitions are present and in sync", len(s.groups)), len(s.groups) > 0
}}

// quorumElsewhere must hold to delete the volume of a node that is down. A confirmed leader has every committed entry, and with a majority
// in sync it can rebuild the rest. The other partitions need a leader too, because only a leader can confirm that it has no replica there.
var quorumElsewhere = predicate{"QuorumElsewhere", func(s subject) (string, bool) {
	if s.byName[s.slot] != nil {
		return s.slot + " still responds", false
	}
	for _, g := range s.groups {
		if g.leader != nil && s.id != "" && !configIncludesNode(g.config, s.id) {
			continue
		}
		if g.leader == nil || g.config.Joint() {
			return fmt.Sprintf("partition %d has no leader, or its replicas are moving", g.partition), false
		}
		good := 0
		for _, r := range g.config.Voters {
			n := s.nodes[r.Node]
			if n != nil && !n.status.Draining && g.inSync(r.ID) && g.brokenReason(r) == "" {
				good++
			}
		}
		if good <= len(g.config.Voters)/2 {
			return fmt.Sprintf("partition %d has no majority of replicas in sync without %s", g.partition, s.slot), false
		}
	}
	return "each partition of " + s.slot + " has a majority of replicas in sync on other nodes", len(s.groups) > 0
}}

// planReplacements decides which volumes are safe to replace.
func (p *planner) planReplacements() {
	for _, slot := range p.spec.MemberSlots {
		if !slot.Replace && !slot.Detached {
			continue
		}
		var id cluster.NodeID
		for _, member := range membersAt(p.m, slot.Name) {
			if member.State != cluster.MemberLost {
				id = member.ID
			}
		}
		predicates := replacePredicates
		byQuorum := slot.Detached || (slot.Down && p.byName[slot.Name] == nil)
		if byQuorum {
			predicates = []predicate{quorumElsewhere}
		}
		removal := Removal{MemberSlot: slot.Name, Node: id, Proof: p.check(predicates, id, slot.Name), ByQuorum: byQuorum}
		if p.isSlotAbandoned(slot.Name) {
			removal = Removal{MemberSlot: slot.Name, Proof: p.abandonedVolumeProof(slot.Name), Abandoned: true}
		}
		p.Replacements = append(p.Replacements, removal)
	}
}

// isBeingReplaced reports whether the node's volume is marked for replacement, and it is that node's turn. The repair of another
// member comes first, because it ends only once every partition has all its replicas.
func (p *planner) isBeingReplaced(id cluster.NodeID) bool {
	member := p.member[id]
	if member == nil || !p.memberSlots[member.Name].Replace {
		return false
	}
	return !slices.ContainsFunc(p.m.Members, func(other cluster.Member) bool { return other.ID != id && p.nodes[other.ID] == nil })
}

// removeVoterBeforeReplacement removes from a two-voter group the voter whose volume is marked for replacement. It
// reports whether it planned a step.
func (mv *move) removeVoterBeforeReplacement() bool {
	if len(mv.config.Voters) != 2 {
		return false
	}
	for i, r := range mv.config.Voters {
		other := mv.config.Voters[1-i]
		if !mv.p.isBeingReplaced(r.Node) || mv.p.isBeingReplaced(other.Node) || mv.unsafeToRemove(r, mv.config.Voters) != "" {
			continue
		}
		if r.ID == mv.leader.ID {
			return mv.transferLeadership()
		}
		mv.change(cluster.ChangeConfig{Remove: []uint64{r.ID}}, fmt.Sprintf("the volume of %s will be replaced, and %s can "+
			"continue without it", mv.p.displayName(r.Node), mv.p.displayName(other.Node)))
		return true
	}
	return false
}
