package coordinator

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// leaderCount returns the number of partitions that the node leads, including transfers to it planned in this pass.
func (p *planner) leaderCount(id cluster.NodeID) int {
	if p.leaderCounts == nil {
		p.leaderCounts = map[cluster.NodeID]int{}
		for _, g := range p.groups {
			if g.leader != nil {
				p.leaderCounts[g.leader.node.status.Node]++
			}
		}
	}
	return p.leaderCounts[id]
}

// mayLead reports whether the voter can take over leadership now.
func (g *group) mayLead(r cluster.Replica) bool {
	n := g.v.nodes[r.Node]
	return n != nil && !n.status.Draining && n.active() && g.inSync(r.ID) && g.brokenReason(r) == "" && !g.outdated(r)
}

// isWarmingUp reports whether the voter's node responds, but must not be given leadership yet.
func (g *group) isWarmingUp(r cluster.Replica) bool {
	n := g.v.nodes[r.Node]
	return n != nil && n.slot.WarmingUp
}

// planLeaders balances leadership conservatively: only when every member has been up for a while and every group is
// fully replicated, a few partitions at a time, and with a cooldown per partition. Until then, leaders elected after a
// failure stay where they are.
func (p *planner) planLeaders() {
	if p.spec.Paused || p.Remaining.Moves > 0 || p.Remaining.Cleanups > 0 || !p.isStable() {
		return
	}
	holders, current := make([][]string, len(p.groups)), make([]string, len(p.groups))
	for i, g := range p.groups {
		current[i] = string(g.leader.node.status.Node)
		for _, r := range g.config.Voters {
			holders[i] = append(holders[i], string(r.Node))
		}
	}
	wanted := chooseLeaders(holders, current, p.spec.requestedPartitions() == 1)
	transfers := 0
	for i, g := range p.groups {
		last, moved := p.in.Hints.Transferred[g.partition]
		if wanted[i] == current[i] || transfers == p.limits.MaxTransfers || moved && p.in.Now.Sub(last) < p.limits.TransferCooldown {
			continue
		}
		to := onNode(g.config.Voters, cluster.NodeID(wanted[i]))
		if p.partitionStep(g.partition, Step{
			MemberSlot: g.leader.node.slot.Name,
			Leader:     &cluster.TransferLeader{ClusterID: p.m.ClusterID, Partition: g.partition, To: to.ID},
			Note:       fmt.Sprintf("balancing leadership: %s takes over from %s", p.displayName(to.Node), g.leader.node.slot.Name),
			Balance:    true,
		}) {
			transfers++
		}
	}
}

// chooseLeaders returns a leader for each partition, balanced across the nodes. With bySet, the partitions of a replica set count as one
// and share their leader, so that the commands that other nodes forward to them share socket writes.
func chooseLeaders(holders [][]string, current []string, bySet bool) []string {
	if !bySet {
		return ring.Leaders(holders, current, nil)
	}
	var sets [][]string
	var setLeaders []string
	index := map[string]int{}
	for i, nodes := range holders {
		if _, known := index[ring.SetName(nodes)]; !known {
			index[ring.SetName(nodes)], sets, setLeaders = len(sets), append(sets, nodes), append(setLeaders, current[i])
		}
	}
	setLeaders = ring.Leaders(sets, setLeaders, nil)
	leaders := make([]string, len(holders))
	for i, nodes := range holders {
		leaders[i] = setLeaders[index[ring.SetName(nodes)]]
	}
	return leaders
}

// isStable reports whether the cluster is healthy and idle, and all members have been up for LeaderBalanceDelay.
func (p *planner) isStable() bool {
	if len(p.rejected) > 0 || len(p.Steps) > 0 || len(p.brokenLinks()) > 0 {
		return false
	}
	for _, member := range p.m.Members {
		n := p.nodes[member.ID]
		if n == nil || !n.active() || n.status.Draining || n.slot.WarmingUp || n.status.Revision != p.m.Revision {
			return false
		}
		if n.status.Condition() != cluster.DiskFine {
			return false
		}
		up := p.in.Observation[n.slot.Name].UpSince
		if up.IsZero() || p.in.Now.Sub(up) < p.limits.LeaderBalanceDelay {
			return false
		}
	}
	return !slices.ContainsFunc(p.groups, func(g *group) bool {
		return !g.fullyReplicated(p.targetReplicas()) || slices.ContainsFunc(g.config.Voters, g.outdated)
	})
}
