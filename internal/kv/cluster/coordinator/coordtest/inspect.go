package coordtest

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Placement returns the member slots of each partition's voters, leader first.
func (c *Cluster) Placement(clusterID string) [][]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out [][]string
	for _, g := range c.sortedGroups() {
		if g.key.clusterID != clusterID {
			continue
		}
		var slots []string
		for _, v := range g.config().Voters {
			slot := v.Node.Short()
			if r := g.find(v); r != nil {
				slot = r.node.name
			}
			if g.leader != nil && g.leader.id == v.ID {
				slots = slices.Insert(slots, 0, slot)
			} else {
				slots = append(slots, slot)
			}
		}
		out = append(out, slots)
	}
	return out
}

// Holdings returns the member slots of the voters of each partition that has slots, sorted, in slot order.
func (c *Cluster) Holdings(clusterID string) (arcs ring.Placement) {
	voters := c.Placement(clusterID)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, g := range slices.DeleteFunc(c.sortedGroups(), func(g *group) bool { return g.key.clusterID != clusterID }) {
		if !g.retired {
			arcs = append(arcs, ring.Arc{Slots: g.slots(), Nodes: slices.Sorted(slices.Values(voters[i]))})
		}
	}
	slices.SortFunc(arcs, func(a, b ring.Arc) int { return a.Slots.First - b.Slots.First })
	return arcs
}

// ConvergenceProblems returns nil if the cluster is idle, consists only of the given member slots, and has the given
// number of replicas of every partition. Otherwise it lists the differences.
func (c *Cluster) ConvergenceProblems(clusterID string, slots []string, replicas int) (problems []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bad := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	groups := 0
	for _, g := range c.sortedGroups() {
		if g.key.clusterID != clusterID || g.retired {
			continue
		}
		groups++
		p, config := g.key.partition, g.config()
		if g.pending() || config.Joint() || len(config.Learners) > 0 || len(config.Voters) != replicas {
			bad("partition %d: configuration %+v", p, *config)
		}
		if g.leader == nil {
			bad("partition %d: no leader", p)
		}
		for _, v := range config.Voters {
			r := g.find(v)
			if r == nil || !r.alive() || r.match < g.committed || !slices.Contains(slots, r.node.name) {
				bad("partition %d: replica %d is unhealthy", p, v.ID)
			}
		}
	}
	if groups == 0 {
		bad("no partitions")
	}
	for _, n := range c.nodes {
		for p, r := range n.replicas {
			if r.g.retired || !isVoter(r.g.config(), r) {
				bad("%s holds orphaned replica %d of partition %d", n.name, r.id, p)
			}
		}
		if !slices.Contains(slots, n.name) {
			bad("%s was not removed", n.name)
		}
	}
	return problems
}

// Lost returns the partitions that have no in-sync voter left.
func (c *Cluster) Lost() (partitions []uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range c.sortedGroups() {
		if !g.retired && !slices.ContainsFunc(g.config().Voters, func(v cluster.Replica) bool { return g.inSync(v) }) {
			partitions = append(partitions, g.key.partition)
		}
	}
	return partitions
}
