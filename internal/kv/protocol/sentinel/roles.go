package sentinel

import "github.com/ringkv/ringkv/internal/kv/node/topology"

// PrepareReplicas makes the replicas confirm their role to a client that is about to receive their addresses. It blocks briefly.
func (s *Sentinel) PrepareReplicas(c Client) { s.discovery.Add(c.Host) }

// ReplicaOf returns the master's address if the client expects this node to be a replica.
func (s *Sentinel) ReplicaOf(c Client) (master topology.Address, ok bool) {
	g := s.group()
	if g.Primary == nil || g.Primary.ID == g.Self || !s.discovery.Has(c.Host) {
		return topology.Address{}, false
	}
	return c.dataAddress(g.Primary), true
}

// ConnectedPeers returns the addresses of the other nodes that are up.
func (s *Sentinel) ConnectedPeers(c Client) (peers []topology.Address) {
	g := s.group()
	for i := range g.Servers {
		if server := &g.Servers[i]; server.ID != g.Self {
			peers = append(peers, c.dataAddress(server))
		}
	}
	return peers
}
