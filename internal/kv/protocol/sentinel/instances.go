package sentinel

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// instance is a node as Sentinel lists it.
type instance struct {
	topology.Server
	down bool
}

// instances returns the nodes that are up, followed by the other members. Sentinel does not forget a server that is down, and clients
// distrust one that knows too few.
func (s *Sentinel) instances(g *topology.Group) (all []instance) {
	for _, server := range g.Servers {
		all = append(all, instance{Server: server})
	}
	m := s.clusterMap()
	if m == nil {
		return all
	}
	for i := range m.Members {
		member := &m.Members[i]
		// A lost member has a successor.
		if member.State != cluster.MemberLost && !slices.ContainsFunc(all, func(x instance) bool { return x.ID == member.ID }) {
			all = append(all, instance{Server: topology.ServerOf(member), down: true})
		}
	}
	return all
}

// replicas returns the nodes that serve data on the client's kind of connection, except the primary, which must exist.
func (s *Sentinel) replicas(g *topology.Group, c Client) []instance {
	return slices.DeleteFunc(s.instances(g), func(x instance) bool { return x.ID == g.Primary.ID || c.dataAddress(&x.Server).Port == 0 })
}

// otherSentinels returns the nodes that answer on the client's kind of connection, except this one.
func (s *Sentinel) otherSentinels(g *topology.Group, c Client) []instance {
	return slices.DeleteFunc(s.instances(g), func(x instance) bool { return x.ID == g.Self || c.sentinelAddress(&x.Server).Port == 0 })
}
