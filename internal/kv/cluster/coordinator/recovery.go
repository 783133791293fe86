package coordinator

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A recovery continues from replicas that may lack acknowledged writes, so an administrator has to confirm its RecoveryPlan:
//
//	the spec confirms the current plan      the map names the survivors and the abandoned nodes, and is published
//	all responding members have that map    ForceSoleVoter on each survivor
//	a survivor has a new configuration      it is removed from the map; its partition is repaired like any other
//
// The map is saved before the first step, so a coordinator that takes over chooses no other survivor. A survivor leads only once the
// members reject the abandoned nodes, so those cannot combine with any of them into a quorum of an old configuration.

// EventRecoveryStarted is the reason of the event with which a recovery begins.
const EventRecoveryStarted = "RecoveryStarted"

// The survivors' terms and revisions jump further than the lost replicas can have been ahead.
const (
	termJump     = 1 << 20
	revisionJump = 1 << 40
)

// updateRecovery starts a confirmed recovery in next, or records the progress of the current one.
func (p *planner) updateRecovery(next *cluster.Map) {
	if id := p.spec.ConfirmedRecovery; id != "" && id != p.m.Recovery.ID {
		if plan, err := p.planRecovery(); err == nil && plan.ID == id {
			p.beginRecovery(next, plan)
			return
		}
	}
	next.Recovery.Pending = slices.DeleteFunc(next.Recovery.Pending, func(s cluster.SoleVoter) bool {
		g, r := p.survivorOf(s)
		return g == nil || g.available || r != nil && r.Config.Index != s.ExpectedIndex
	})
	if len(next.Recovery.Pending) == 0 && len(p.m.Recovery.Pending) > 0 {
		p.event("Recovered", "the partitions that had lost their quorum continue from their surviving replicas")
	}
}

func (p *planner) beginRecovery(next *cluster.Map, plan *RecoveryPlan) {
	var term, revision uint64
	for _, g := range p.groups {
		for _, r := range g.reports {
			term, revision = max(term, r.Term), max(revision, r.Revision)
		}
	}
	next.Recovery = cluster.Recovery{ID: plan.ID}
	var partitions []uint32
	for _, s := range plan.Survivors {
		r := &s.Replica
		partitions = append(partitions, r.Partition)
		next.Recovery.Pending = append(next.Recovery.Pending, cluster.SoleVoter{
			Partition: r.Partition, ID: r.ID, ExpectedIndex: r.Config.Index, Term: term + termJump, Revision: revision + revisionJump,
		})
	}
	p.event(EventRecoveryStarted, "continuing from the surviving replicas of %s, as confirmed: writes that they lack are lost",
		formatPartitions(partitions))
	for _, member := range plan.Abandoned {
		next.Abandoned = append(next.Abandoned, member.ID)
		next.Member(member.ID).State = cluster.MemberLost
	}
}

// survivorOf returns the group that a request is for, and the survivor's report. Each is nil if it is unknown.
func (v *view) survivorOf(s cluster.SoleVoter) (*group, *replicaReport) {
	i := slices.IndexFunc(v.groups, func(g *group) bool { return g.partition == s.Partition })
	if i < 0 {
		return nil, nil
	}
	g := v.groups[i]
	for j, r := range g.reports {
		if r.ID == s.ID && r.State == cluster.ReplicaRunning {
			return g, &g.reports[j]
		}
	}
	return g, nil
}

// isRecovering reports whether the survivor of g is responding and about to become its only voter.
func (v *view) isRecovering(g *group) bool {
	i := slices.IndexFunc(v.m.Recovery.Pending, func(s cluster.SoleVoter) bool { return s.Partition == g.partition })
	if i < 0 {
		return false
	}
	_, r := v.survivorOf(v.m.Recovery.Pending[i])
	return r != nil
}

// planRecoverySteps makes the pending survivors the only voters.
func (p *planner) planRecoverySteps() {
	proof := []Check{
		{"Confirmed", true, "an administrator has confirmed recovery " + p.m.Recovery.ID},
		{"Fenced", !p.anyMemberHasOldMap(), "all responding members must have the cluster map that names the abandoned nodes"},
	}
	for _, s := range p.m.Recovery.Pending {
		if _, r := p.survivorOf(s); r != nil {
			p.forceSoleVoter(*r, s, proof, "is the most advanced survivor")
		}
	}
}

// isSlotAbandoned reports whether a member slot still has the volume of an abandoned node, as far as is known.
func (v *view) isSlotAbandoned(slot string) bool {
	if d, rejected := v.rejected[slot]; !rejected || d.reason == ReasonVolumeAbandoned {
		return rejected
	}
	members := membersAt(v.m, slot)
	return !slices.ContainsFunc(members, func(m *cluster.Member) bool { return m.State != cluster.MemberLost }) &&
		slices.ContainsFunc(members, func(m *cluster.Member) bool { return v.m.IsAbandoned(m.ID) })
}

// planAbandoned reports the member slots that need an empty volume, and sends the map to the abandoned nodes that have returned.
func (p *planner) planAbandoned() {
	var slots []string
	for _, slot := range p.spec.MemberSlots {
		if !p.isSlotAbandoned(slot.Name) {
			continue
		}
		slots = append(slots, slot.Name)
		if s := p.in.Observation[slot.Name].Status; p.rejected[slot.Name].reason == ReasonVolumeAbandoned && s.Revision < p.m.Revision {
			p.step(Step{MemberSlot: slot.Name, Map: p.m, Note: "it must learn that it is abandoned"})
		}
	}
	if len(slots) > 0 {
		p.block(ReasonVolumeAbandoned, "the cluster has recovered from a loss of quorum without the volumes of %s, and never uses them again: "+
			"replace them with empty ones", formatList(slots))
	}
}

// abandonedVolumeProof checks that the volume of an abandoned node may be deleted. It is kept until the recovery has succeeded.
func (p *planner) abandonedVolumeProof(slot string) []Check {
	isDown := func(g *group) bool { return g.leader == nil }
	return []Check{
		{"Abandoned", true, fmt.Sprintf("the cluster has recovered without the volume of %s", slot)},
		{"EveryPartitionLed", !slices.ContainsFunc(p.groups, isDown), "every partition must have a leader"},
	}
}
