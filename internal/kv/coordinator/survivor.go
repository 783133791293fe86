package coordinator

import (
	"fmt"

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
		p.block(ReasonQuorumLost, "a majority of the replicas of partitions %s are lost or damaged: reattach one of the volumes, or see "+
			"failover.onQuorumLoss", formatList(quorumLost))
	}
	if len(waiting) > 0 {
		p.block(ReasonUnavailable, "partitions %s currently have no leader with a quorum", formatList(waiting))
	}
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
		if g.available || g.config == nil || len(g.config.Voters) != 2 {
			continue
		}
		for _, r := range g.reports {
			proof := p.survivorProof(g, r)
			if failed := firstFailed(proof); failed != nil {
				p.note("partition %d: %s cannot continue as the only voter: %s", g.partition, r.node.slot.Name, failed.Message)
				continue
			}
			p.partitionStep(g.partition, Step{
				MemberSlot: r.node.slot.Name,
				Sole:       &cluster.SoleVoter{ClusterID: p.m.ClusterID, Partition: g.partition, ID: r.ID, ExpectedIndex: r.Config.Index},
				Note:       fmt.Sprintf("%s has every acknowledged write and continues as the only voter", r.node.slot.Name),
				Proof:      proof,
			})
			break
		}
	}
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
		{"VoterOfTwo", len(c.Voters) == 2 && findReplica(c.Voters, r.ID) != nil, "it is one of two voters"},
		{"NotJoint", !c.Joint(), "no membership change is in progress"},
		{"CurrentMap", p.hasCurrentEpoch(r.node), fmt.Sprintf("%s has the cluster map of epoch %d", r.node.slot.Name, p.m.Epoch)},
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
	reason := p.in.Now.Sub(answer.DownSince)
	return fmt.Sprintf("has been unreachable for %s; the threshold is %s",
		reason.Round(1e9), p.spec.QuorumLossAfter), reason >= p.spec.QuorumLossAfter
}
