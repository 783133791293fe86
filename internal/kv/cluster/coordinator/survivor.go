package coordinator

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// reportLeaderless reports the unavailable partitions, distinguishing temporary outages from loss of quorum or data.
func (p *planner) reportLeaderless() {
	var waiting, quorumLost, dataLost []uint32
	for _, g := range p.groups {
		if g.available {
			continue
		}
		switch alive, total := p.votersLeft(g); {
		case p.isRecovering(g), g.configMayLag():
			waiting = append(waiting, g.partition)
		case total > 0 && alive == 0, total == 0 && p.hasNoUsableReplica(g):
			dataLost = append(dataLost, g.partition)
		case total > 0 && alive <= total/2:
			quorumLost = append(quorumLost, g.partition)
		default:
			waiting = append(waiting, g.partition)
		}
	}
	if len(dataLost) > 0 {
		p.block(ReasonDataLost, "every replica of partitions %s is lost or damaged: reattach one of the volumes", formatList(dataLost))
	}
	if len(quorumLost) > 0 {
		p.block(ReasonQuorumLost, "a majority of the replicas of partitions %s are lost or damaged, and cannot be rebuilt: reattach one of the "+
			"volumes, continue from the surviving replicas with 'kvctl recover', restore a backup, or fail over to a standby%s",
			formatList(quorumLost), p.explainPolicy(quorumLost))
	}
	if len(waiting) > 0 {
		p.block(ReasonUnavailable, "partitions %s currently have no leader with a quorum%s", formatList(waiting), p.explainPolicy(waiting))
	}
}

// explainPolicy returns a clause that says why QuorumLossPromoteSurvivor does not help the partitions, or "". It is the same in every pass
// of an outage, because it becomes part of a condition.
func (p *planner) explainPolicy(partitions []uint32) string {
	if p.spec.OnQuorumLoss != QuorumLossPromoteSurvivor {
		return ""
	}
	for _, g := range p.groups {
		if !slices.Contains(partitions, g.partition) || g.config == nil || g.hasLiveQuorum() || p.isRecovering(g) {
			continue
		}
		if voters := len(g.config.Voters); voters != 2 {
			return fmt.Sprintf(" (PromoteSurvivor applies only to two replicas: with %d, a survivor may lack acknowledged writes, so "+
				"'kvctl recover' has to confirm that)", voters)
		}
		for _, r := range g.reports {
			if failed := firstFailed(p.survivorProof(g, r)); failed != nil && r.State == cluster.ReplicaRunning {
				return fmt.Sprintf(" (PromoteSurvivor does not apply yet: %s)", failed.Message)
			}
		}
	}
	return ""
}

// hasNoUsableReplica reports whether every member either is lost or has responded without a usable replica of g.
func (p *planner) hasNoUsableReplica(g *group) bool {
	for _, m := range p.m.Members {
		n := p.nodes[m.ID]
		switch {
		case m.State == cluster.MemberLost:
			continue
		case n == nil || !p.hasCurrentEpoch(n):
			return false
		}
		if r := g.replicaOn(n); r != nil && r.State != cluster.ReplicaQuarantined && r.State != cluster.ReplicaEmpty {
			return false
		}
	}
	return true
}

// votersLeft returns the number of voters not known to be broken, and the total. Both are 0 if the configuration is
// unknown.
func (p *planner) votersLeft(g *group) (alive, total int) {
	if g.config == nil {
		return 0, 0
	}
	for _, r := range g.config.Voters {
		if g.brokenReason(r) == "" {
			alive++
		}
	}
	return alive, len(g.config.Voters)
}

// planSurvivors makes the survivor of a two-voter group the only voter, if the policy allows it and the survivor
// provably has all data.
//
// A group of two voters commits nothing without both, neither writes nor membership changes. Each therefore has every
// acknowledged write, as long as {A, B} is still the configuration. It can have changed only if both agreed to the
// change, in which case A or another node has a replica with a later configuration. To rule that out, all other members
// must respond.
func (p *planner) planSurvivors() {
	if p.spec.OnQuorumLoss != QuorumLossPromoteSurvivor {
		return
	}
	for _, g := range p.groups {
		if g.available || g.config == nil || len(g.config.Voters) != 2 || p.isRecovering(g) {
			continue
		}
		for _, r := range g.reports {
			request := cluster.SoleVoter{Partition: g.partition, ID: r.ID, ExpectedIndex: r.Config.Index}
			if p.forceSoleVoter(r, request, p.survivorProof(g, r), "has every acknowledged write") {
				break
			}
		}
	}
}

// forceSoleVoter plans the step that makes r the only voter if the proof holds, and reports whether it does.
func (p *planner) forceSoleVoter(r replicaReport, request cluster.SoleVoter, proof []Check, why string) bool {
	if failed := firstFailed(proof); failed != nil {
		p.note("partition %d: %s cannot continue as the only voter: %s", r.Partition, r.node.slot.Name, failed.Message)
		return false
	}
	request.ClusterID = p.m.ClusterID
	p.partitionStep(r.Partition, Step{
		MemberSlot: r.node.slot.Name, Sole: &request, Proof: proof,
		Note: fmt.Sprintf("%s %s and continues as the only voter", r.node.slot.Name, why),
	})
	return true
}

func (p *planner) survivorProof(g *group, r replicaReport) []Check {
	c := r.Config
	var other cluster.Replica
	for _, voter := range c.Voters {
		if voter.ID != r.ID {
			other = voter
		}
	}
	otherName := p.displayName(other.Node)
	reason, gone := p.isVoterGone(g, other)
	silent, newer := "", ""
	for _, member := range p.m.Members {
		if member.ID == other.Node || member.State == cluster.MemberLost {
			continue
		}
		n := p.nodes[member.ID]
		if n == nil {
			silent = member.Name
			continue
		}
		if x := g.replicaOn(n); x != nil && x.ID != r.ID && x.State != cluster.ReplicaEmpty && x.ID != other.ID && x.Config.Index >= c.Index {
			newer = member.Name
		}
	}
	return []Check{
		{"Running", r.State == cluster.ReplicaRunning, fmt.Sprintf("the replica on %s is %s", r.node.slot.Name, r.State)},
		{"VoterOfTwo", len(c.Voters) == 2 && findReplica(c.Voters, r.ID) != nil, "it must be one of two voters"},
		{"NotJoint", !c.Joint(), "no membership change may be in progress"},
		{"CurrentMap", p.hasCurrentEpoch(r.node), fmt.Sprintf("%s must have the cluster map of epoch %d", r.node.slot.Name, p.m.Epoch)},
		{"OtherIsGone", gone, fmt.Sprintf("%s %s", otherName, reason)},
		{"EverybodyAnswers", silent == "", fmt.Sprintf("all other members must respond, to rule out a later configuration (%s)", silent)},
		{"NobodyKnowsBetter", newer == "", fmt.Sprintf("no other member may hold the partition in a later configuration (%s)", newer)},
	}
}

// isVoterGone reports whether the other voter is known to be broken or has been down for QuorumLossAfter. It also
// returns a description of its state.
func (p *planner) isVoterGone(g *group, other cluster.Replica) (string, bool) {
	if broken := g.brokenReason(other); broken != "" {
		return "has lost its replica: " + broken, true
	}
	member := p.member[other.Node]
	if member == nil || p.nodes[other.Node] != nil {
		return "is responding", false
	}
	answer, asked := p.in.Observation[member.Name]
	if !asked || answer.DownSince.IsZero() {
		return "was not queried", false
	}
	return fmt.Sprintf("must have been unreachable for %s", p.spec.QuorumLossAfter), p.in.Now.Sub(answer.DownSince) >= p.spec.QuorumLossAfter
}
