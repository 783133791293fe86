package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// Plan decides what to do next. It is pure: the same input gives the same
// decision, and nothing is remembered.
func Plan(in Input) Decision {
	p := &planner{view: newView(in), busy: map[uint32]bool{}}
	p.Remaining.ByCause = map[Cause]int{}
	p.reportRejectedProbes()
	err := p.spec.Validate()
	switch {
	case err != nil:
		p.block(ReasonInvalidSpec, "%v", err)
	case p.staleRecord():
		// Already reported above. Make no changes, since the writer of the newer map has newer information.
	case p.m == nil && in.Record != nil && in.Record.ClusterID != "":
		p.reportLostMap()
	case p.m == nil:
		p.createCluster()
	case !p.initialized():
		p.confirmInitialMap()
	default:
		p.reconcile()
	}
	p.fillStatus()
	if more := len(p.Notes) - maxNotes; more > 0 {
		p.Notes = append(p.Notes[:maxNotes], fmt.Sprintf("and %d more", more))
	}
	return p.Decision
}

// maxNotes limits the notes in a Decision, to keep them readable.
const maxNotes = 40

// planner computes a Decision from a view.
type planner struct {
	*view
	Decision
	busy         map[uint32]bool           // partitions that have a step in this pass
	moves        []*move                   // parallel to groups; nil where the configuration is unknown
	leaderCounts map[cluster.NodeID]int    // lazily filled by leaderCount
	incoming     map[cluster.NodeID]uint64 // see incomingBytes
	waits        []string                  // reasons why moves are delayed
	// awaitingRoom describes the moves whose targets lack the capacity, but have replicas to give away.
	awaitingRoom []string
	// splitting is true if splits are imminent, which delays balancing moves.
	splitting bool
}

// reconcile plans a pass over an initialized cluster.
func (p *planner) reconcile() {
	if p.NextMap = p.nextMap(); p.NextMap != nil {
		return // take no steps under a map that is about to change
	}
	p.publish()
	p.reportOldFormat()
	p.planSplits()
	p.noteCatchUps()
	p.planMoves()
	p.planCleanups()
	p.planMerges()
	p.planSurvivors()
	p.planRecoverySteps()
	p.planAbandoned()
	p.planLayout()
	p.planLeaders()
	p.planRemovals()
	p.planReplacements()
	p.Converged = p.converged()
	p.planAddressHints()
}

func (p *planner) converged() bool {
	if len(p.Steps) > 0 && slices.ContainsFunc(p.Steps, func(s Step) bool { return !s.Balance }) {
		return false
	}
	if len(p.rejected) > 0 || len(p.Blocked) > 0 || p.Remaining.Moves > 0 || p.Remaining.Splits > 0 || p.Remaining.Merges > 0 ||
		p.Remaining.Cleanups > 0 || len(p.Kept) > 0 || len(p.Replacements) > 0 || p.Remaining.Layout != "" {
		return false
	}
	for _, g := range p.groups {
		if !g.fullyReplicated(p.targetReplicas()) {
			return false
		}
	}
	for _, member := range p.m.Members {
		n := p.nodes[member.ID]
		if member.State != cluster.MemberActive || n == nil || n.status.Revision != p.m.Revision {
			return false
		}
	}
	return true
}

// targetReplicas returns the number of replicas that the ring assigns to each partition.
func (v *view) targetReplicas() int { return min(v.m.ReplicationFactor, len(v.active)) }

// publish sends the map to nodes that have an older one. A node without a cluster receives it only if the map lists it,
// because applying a map joins the node to the cluster. A node whose disk hangs could not store it.
func (p *planner) publish() {
	for _, n := range p.sortedNodes() {
		isStranger := n.member == nil && n.status.ClusterID == ""
		if n.status.Revision < p.m.Revision && !isStranger && !n.status.Disk.IsHung() && (!p.isLoading(n) || p.mayJoin(n)) {
			p.step(Step{MemberSlot: n.slot.Name, Map: p.m, Note: fmt.Sprintf("it has revision %d", n.status.Revision)})
		}
	}
}

func (p *planner) reportRejectedProbes() {
	for _, slot := range p.spec.MemberSlots {
		d, rejected := p.rejected[slot.Name]
		if !rejected {
			continue
		}
		switch {
		case d.reason != ReasonNodeUnknown && d.reason != ReasonVolumeAbandoned: // see planAbandoned
			p.block(d.reason, "%s", d.message)
		case d.reason == ReasonNodeUnknown && !slot.Wanted:
			p.note("%s; it is removed only after it has responded, so start it, with an empty volume if its own is lost", d.message)
		default:
			p.note("%s", d.message)
		}
	}
}

func (p *planner) step(s Step) { p.Steps = append(p.Steps, s) }

// partitionStep adds s unless the partition already has a step in this pass, and reports whether it did.
func (p *planner) partitionStep(partition uint32, s Step) bool {
	if p.busy[partition] {
		return false
	}
	p.busy[partition] = true
	p.step(s)
	return true
}

func (p *planner) note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(p.Notes, note) {
		p.Notes = append(p.Notes, note)
	}
}

// wait records why a move is delayed.
func (p *planner) wait(format string, args ...any) {
	reason := fmt.Sprintf(format, args...)
	p.note("%s", reason)
	p.waits = append(p.waits, reason)
}

func (p *planner) block(reason Reason, format string, args ...any) {
	b := Blocked{reason, fmt.Sprintf(format, args...)}
	if !slices.Contains(p.Decision.Blocked, b) {
		p.Decision.Blocked = append(p.Decision.Blocked, b)
	}
}

func (p *planner) event(reason, format string, args ...any) {
	p.Events = append(p.Events, Event{reason, fmt.Sprintf(format, args...)})
}

// fillStatus fills in Health and Members.
func (p *planner) fillStatus() {
	p.Health = Health{Partitions: len(p.groups), Leaders: map[string]int{}, Lacking: map[string]int{}, BrokenLinks: p.brokenLinks()}
	led := map[cluster.NodeID]int{}
	for _, g := range p.groups {
		if g.available {
			p.Health.Available++
		}
		for _, slot := range g.unhealthyVoters() {
			p.Health.Lacking[slot]++
		}
		if machine := g.majorityMachine(); machine != "" {
			if p.Health.Colocated == nil {
				p.Health.Colocated = map[string]int{}
			}
			p.Health.Colocated[machine]++
		}
		if g.leader == nil {
			continue
		}
		p.Health.Leaders[g.leader.node.slot.Name]++
		led[g.leader.node.status.Node]++
		if g.fullyReplicated(p.targetReplicas()) {
			p.Health.Full++
		}
	}
	listed := map[string]bool{}
	if p.m != nil {
		for _, member := range p.m.Members {
			p.Members = append(p.Members, p.memberStatus(member.Name, &member, led))
			if member.State != cluster.MemberLost {
				listed[member.Name] = true
			}
		}
	}
	for _, slot := range p.spec.MemberSlots {
		if n := p.byName[slot.Name]; !listed[slot.Name] || n != nil && n.member == nil {
			p.Members = append(p.Members, p.memberStatus(slot.Name, nil, led))
		}
	}
	slices.SortStableFunc(p.Members, func(a, b MemberStatus) int { return cmp.Compare(a.Name, b.Name) })
}

func (p *planner) memberStatus(slot string, member *cluster.Member, led map[cluster.NodeID]int) MemberStatus {
	s := MemberStatus{Name: slot, Zone: p.memberSlots[slot].Zone}
	n := p.byName[slot]
	if member != nil {
		s.Node, s.State, s.Zone = member.ID, member.State, member.Zone
		n = p.nodes[member.ID]
	}
	answer := p.in.Observation[slot]
	if n == nil {
		s.Since, s.Problem = answer.DownSince, p.rejected[slot].message
		if s.Problem == "" && member != nil {
			s.Problem = "a different node responds under its name"
			if _, named := p.memberSlots[slot]; !named {
				s.Problem = "it is not in the list of nodes, so it is not queried"
			}
		}
		return s
	}
	s.Node, s.Up, s.Since = n.status.Node, true, answer.UpSince
	s.Version, s.Epoch = n.status.Version, n.status.Epoch
	s.Draining, s.Problems = n.status.Draining, n.status.Problems
	s.Replicas, s.Leaders = len(n.status.Replicas), led[n.status.Node]
	for _, r := range n.status.Replicas {
		s.Keys, s.Bytes = s.Keys+r.Keys, s.Bytes+r.Bytes
	}
	return s
}

// formatList joins items for a message, as in "a, b and 3 more".
func formatList[T any](items []T) string { return units.List(items, ", ") }
