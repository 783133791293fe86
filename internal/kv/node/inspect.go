package node

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

var (
	_ cluster.KeyInspector   = (*Node)(nil)
	_ cluster.StateInspector = (*Node)(nil)
)

// Key implements cluster.KeyInspector. It reads the local replica, which may be stale.
func (n *Node) Key(_ context.Context, key []byte) (*cluster.KeyStatus, error) {
	v := n.router.View()
	if v == nil {
		return nil, fmt.Errorf("this node is not part of a cluster yet: %w", cluster.ErrNotFound)
	}
	slot := ring.Slot(key)
	s := &cluster.KeyStatus{Node: n.id, Slot: slot, Partition: v.Keys.Partition(slot)}
	if r := n.replica(s.Partition); r != nil {
		r.Inspect(key, s)
	}
	return s, nil
}

// PartitionState implements cluster.StateInspector.
func (n *Node) PartitionState(_ context.Context, partition uint32) (*cluster.StateStatus, error) {
	s := &cluster.StateStatus{Node: n.id, Partition: partition}
	if r := n.replica(partition); r != nil {
		r.InspectState(s)
	}
	return s, nil
}

// Links returns the connections with peers, sorted by peer.
func (n *Node) Links() []topology.Link {
	peers := n.transport.Stats().Peers
	var links []topology.Link
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		p := peers[id]
		if !p.OutSince.IsZero() {
			links = append(links, topology.Link{Peer: id, Outgoing: true, Since: p.OutSince, QueuedBytes: p.QueuedBytes})
		}
		if !p.InSince.IsZero() {
			links = append(links, topology.Link{Peer: id, Since: p.InSince})
		}
	}
	return links
}
