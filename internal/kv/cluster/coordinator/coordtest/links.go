package coordtest

import (
	"context"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// SetUnreachable makes a node report that it does not reach the nodes in the given member slots. Replication is not affected, as if
// none of them were a leader.
func (c *Cluster) SetUnreachable(slot string, peers ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[slot]
	n.unreachable = nil
	for _, peer := range peers {
		n.unreachable = append(n.unreachable, cluster.UnreachablePeer{Node: c.nodes[peer].id, Error: "i/o timeout"})
	}
}

// unreachablePeers returns the peers from SetUnreachable, and the members that are not running.
func (n *node) unreachablePeers() []cluster.UnreachablePeer {
	peers := slices.Clone(n.unreachable)
	if n.m == nil {
		return peers
	}
	for _, member := range n.m.Members {
		peer := n.c.nodes[member.Name]
		if peer == nil || peer.id != member.ID || !peer.up {
			peers = append(peers, cluster.UnreachablePeer{Node: member.ID, Error: "connection refused"})
		}
	}
	return peers
}

// AddressHints returns the hints that a node received last.
func (c *Cluster) AddressHints(slot string) []cluster.AddressHint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes[slot].addressHints)
}

// HintAddresses implements cluster.Admin.
func (a *admin) HintAddresses(ctx context.Context, q cluster.HintAddresses) error {
	return a.invoke(ctx, "HintAddresses", func(n *node) error {
		n.addressHints = q.Peers
		return nil
	})
}
