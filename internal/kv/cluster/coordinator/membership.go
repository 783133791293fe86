package coordinator

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A member's state is derived from its member slot and the node that responds there:
//
//	slot      responding node        old state      new state
//	wanted    a new, empty node      -              Active (joins)
//	wanted    the member             Leaving, Lost  Active (returns)
//	unwanted  the member             Active         Leaving, if the change is accepted
//	unwanted  none                   Active         Leaving, if the change is accepted
//	any       another node           not Lost       Lost
//	wanted    none                   Leaving        Active (wanted again)
//	-         the member, and proof  Leaving        removed from the map
//	-         another, and proof     Lost           removed from the map
//
// Being unreachable does not by itself change a member's state: it keeps its share of the ring. Only a recovery
// (recovery.go) makes such a member Lost, and then for good.

// nextMap returns the updated map, or nil if no change is needed.
func (p *planner) nextMap() *cluster.Map {
	if !p.hasLiveMember() {
		return nil
	}
	next := p.m.Clone()
	p.updateMembers(next)
	p.updateRecovery(next)
	p.applySpec(next)
	p.dropMembers(next)
	p.updateFormat(next)
	p.updatePlacement(next)
	p.updateSplits(next)
	p.updateMerges(next)
	p.updateLayout(next)
	p.finishRestore(next)
	sortMembers(next)
	epoch := !slices.EqualFunc(p.m.Members, next.Members, func(a, b cluster.Member) bool {
		return a.ID == b.ID && a.State == b.State && a.Zone == b.Zone
	})
	if epoch {
		next.Epoch++
	} else if slices.Equal(p.m.Members, next.Members) && p.m.Settings == next.Settings &&
		p.m.ReplicationFactor == next.ReplicationFactor && p.m.VirtualNodes == next.VirtualNodes &&
		p.m.BatchFormat == next.BatchFormat && p.m.HasUsers == next.HasUsers && p.m.History.Equal(&next.History) &&
		p.m.Placement.Equal(next.Placement) && restoreFinished(p.m) == restoreFinished(next) && p.m.LayoutChange == next.LayoutChange &&
		p.m.Recovery.ID == next.Recovery.ID && len(p.m.Recovery.Pending) == len(next.Recovery.Pending) {
		return nil
	}
	next.Revision++
	return next
}

// hasLiveMember reports whether at least one responding node is a member with the cluster's data. Without this check, a
// set of empty nodes could be mistaken for the cluster.
func (p *planner) hasLiveMember() bool {
	wantedUnknown := 0
	for _, slot := range p.spec.MemberSlots {
		n := p.byName[slot.Name]
		if n != nil && n.member != nil && n.status.ClusterID == p.m.ClusterID {
			return true
		}
		if slot.Wanted && n == nil {
			wantedUnknown++
		}
	}
	if wantedUnknown == 0 && len(p.byName) > 0 {
		p.block(ReasonDataLost, "cluster %s was initialized, but every node now reports no data, and the cluster will not start on empty "+
			"volumes. Reattach at least one of the volumes of %s, or %s",
			p.m.ClusterID, formatList(memberNames(p.m)), cluster.StartOver)
	} else {
		p.block(ReasonUnavailable, "no member of the cluster is responding; waiting for %s", formatList(memberNames(p.m)))
	}
	return false
}

func memberNames(m *cluster.Map) (names []string) {
	for _, member := range m.Members {
		if !slices.Contains(names, member.Name) {
			names = append(names, member.Name)
		}
	}
	slices.Sort(names)
	return names
}

// updateMembers marks nodes as joined, returned or lost, according to which node responds in each member slot.
func (p *planner) updateMembers(next *cluster.Map) {
	for _, n := range p.sortedNodes() {
		known := next.Member(n.status.Node)
		switch {
		case known == nil && !n.slot.Wanted:
		case (known == nil || known.State == cluster.MemberLost) && p.isTooOld(n):
		case known == nil:
			next.Members = append(next.Members, newMember(n))
			p.event("MemberJoined", "%s joins as node %s", n.slot.Name, n.status.Node.Short())
		default:
			updateMember(known, n)
			if known.State == cluster.MemberLost {
				known.State = cluster.MemberActive
				p.event("MemberBack", "%s is back as node %s, which was considered lost", n.slot.Name, n.status.Node.Short())
			}
		}
		for _, other := range membersAt(next, n.slot.Name) {
			if other.ID != n.status.Node && other.State != cluster.MemberLost && p.nodes[other.ID] == nil {
				other.State = cluster.MemberLost
				p.event("MemberLost", "%s now responds as node %s: the volume of node %s is lost",
					n.slot.Name, n.status.Node.Short(), other.ID.Short())
			}
		}
	}
	for i := range next.Members { // a member slot can change zones while its node is down
		member := &next.Members[i]
		if slot, named := p.memberSlots[member.Name]; named && p.nodes[member.ID] == nil && member.State != cluster.MemberLost {
			member.Zone = cmp.Or(slot.Zone, member.Zone)
		}
	}
}

// dropMembers removes leaving and lost members from the map once their proofs hold.
func (p *planner) dropMembers(next *cluster.Map) {
	next.Members = slices.DeleteFunc(next.Members, func(member cluster.Member) bool {
		was := p.member[member.ID]
		if was == nil || was.State != member.State {
			return false // the new state must be published first
		}
		var proof []Check
		switch member.State {
		case cluster.MemberLeaving:
			proof = p.check(leftPredicates, member.ID, member.Name)
		case cluster.MemberLost:
			proof = p.check(replacedPredicates, member.ID, member.Name)
		default:
			return false
		}
		if !Proven(proof) {
			return false
		}
		p.event("MemberRemoved", "%s (node %s) is no longer a member: it holds no replicas, and every partition is fully "+
			"replicated without it", member.Name, member.ID.Short())
		return true
	})
}
