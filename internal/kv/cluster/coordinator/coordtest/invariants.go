package coordtest

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Violations returns the invariant violations recorded so far, excluding requests that the nodes reject themselves.
// Examples are deleting a replica that its group depends on, removing an in-sync replica while another is missing,
// reducing zone spread, and electing a leader that lacks acknowledged writes.
func (c *Cluster) Violations() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.violations)
}

func (c *Cluster) violate(format string, args ...any) {
	c.violations = append(c.violations, fmt.Sprintf(format, args...))
}

// newestMap returns the newest map that any node has of the group's cluster.
func (c *Cluster) newestMap(g *group) (m *cluster.Map) {
	for _, n := range c.nodes {
		if n.m != nil && n.m.ClusterID == g.key.clusterID && (m == nil || n.m.Revision > m.Revision) {
			m = n.m
		}
	}
	return m
}

// inSync reports whether the replica is intact and within the catch-up lag of the commit index, whether or not its node
// is running.
func (g *group) inSync(name cluster.Replica) bool {
	r := g.find(name)
	return r != nil && r.state == cluster.ReplicaRunning && r.match+coordinator.DefaultCatchUpLag >= g.committed
}

// checkConfigChange checks a membership change against invariant I4: neither the number of in-sync replicas nor the
// zone spread may drop below both its previous value and what the newest map requires.
func (c *Cluster) checkConfigChange(g *group, before, after *cluster.Config) {
	m := c.newestMap(g)
	active, zones := 0, map[string]bool{}
	for _, member := range m.Members {
		if member.State == cluster.MemberActive {
			active++
			zones[member.Zone] = true
		}
	}
	rf := min(m.ReplicationFactor, active)
	for _, slot := range c.replacedSlots {
		before = g.without(before, slot)
	}
	had, has := g.inSyncVoters(before), g.inSyncVoters(after)
	if has < min(had, rf) {
		c.violate("partition %d: %d healthy replicas after a change, %d before, replication factor %d", g.key.partition, has, had, rf)
	}
	zoneOf := func(list []cluster.Replica) map[string]bool {
		out := map[string]bool{}
		for _, r := range list {
			if g.inSync(r) {
				out[g.zoneOf(r, m)] = true
			}
		}
		return out
	}
	if has, had := len(zoneOf(after.Voters)), len(zoneOf(before.Voters)); has < min(had, rf, len(zones)) {
		c.violate("partition %d: replicas in %d zones after a change, %d before", g.key.partition, has, had)
	}
}

// zoneOf returns the zone of a replica in m, which has the current labels, or else the zone in which its node started.
func (g *group) zoneOf(r cluster.Replica, m *cluster.Map) string {
	member := m.Member(r.Node)
	if member == nil {
		return g.find(r).node.zone
	}
	return member.Zone
}

// without returns a copy of c without the voter in the given member slot.
func (g *group) without(c *cluster.Config, slot string) *cluster.Config {
	out := clone(*c)
	out.Voters = slices.DeleteFunc(out.Voters, func(r cluster.Replica) bool {
		found := g.find(r)
		return found != nil && found.node.name == slot
	})
	return &out
}

func (g *group) inSyncVoters(c *cluster.Config) (n int) {
	for _, r := range c.Voters {
		if g.inSync(r) {
			n++
		}
	}
	return n
}

// checkReplicaRemoval checks the deletion of a replica against invariant I3: its data must be elsewhere.
func (c *Cluster) checkReplicaRemoval(r *replica) {
	g := r.g
	for i, config := range g.history[g.applied:] {
		// Two coordinators can briefly disagree: one adds an empty replica as a learner while the other deletes it.
		// This is harmless, since the replica has no data or vote, appears only in the pending change, and will be
		// recreated.
		empty := r.state == cluster.ReplicaEmpty && i > 0 && !isVoter(&config, r)
		if isMember(&config, r) && !empty {
			c.violate("partition %d: replica %d was deleted and is a member of its group", g.key.partition, r.id)
		}
	}
	if r.state == cluster.ReplicaEmpty || r.state == cluster.ReplicaQuarantined {
		return
	}
	if !quorum(g.config(), g.inSync) {
		c.violate("partition %d: replica %d was deleted while its group has no healthy majority", g.key.partition, r.id)
	}
}

// checkSoleVoter checks a forced configuration against invariant I1: no acknowledged write is lost.
func (c *Cluster) checkSoleVoter(r *replica) {
	g := r.g
	if r.match < g.committed {
		c.violate("partition %d: replica %d became the sole voter but lacks acknowledged writes", g.key.partition, r.id)
	}
	if g.quorumAlive() {
		c.violate("partition %d: replica %d became the sole voter although its group has a quorum", g.key.partition, r.id)
	}
}

// checkNodeRemoval checks the removal of a node against invariant I3: its data must be elsewhere.
func (c *Cluster) checkNodeRemoval(n *node) {
	for _, r := range n.replicas {
		c.violate("%s was removed with replica %d of partition %d on it", n.name, r.id, r.g.key.partition)
	}
	if n.m == nil {
		return
	}
	for _, g := range slices.DeleteFunc(c.sortedGroups(), func(g *group) bool { return g.retired }) {
		for _, list := range [][]cluster.Replica{g.config().Voters, g.config().Outgoing, g.config().Learners} {
			if g.key.clusterID == n.m.ClusterID && onNode(list, n.id) != nil {
				c.violate("%s was removed while it is a member of partition %d", n.name, g.key.partition)
			}
		}
		m := c.newestMap(g)
		if has := g.inSyncVoters(g.config()); m != nil && has < m.ReplicationFactor {
			c.violate("%s was removed while partition %d has %d healthy replicas of %d", n.name, g.key.partition, has, m.ReplicationFactor)
		}
	}
}
