package node

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// Placement returns the current placement, or false if the node has not joined a cluster.
func (n *Node) Placement() (*topology.Placement, bool) {
	v := n.router.View()
	if v == nil {
		return nil, false
	}
	t := &topology.Placement{
		Map: v.Map, SlotMap: v.SlotMap, PartitionOf: v.Keys.Partition, LayoutChange: v.Layout,
		Leaders: make([]cluster.Leadership, v.Map.Count()),
	}
	for p := range t.Leaders {
		t.Leaders[p] = *v.Leaders.Leadership(uint32(p))
	}
	return t, true
}

// SmallestMajority returns the minimum number of replicas that store an acknowledged write, or 0 before the node has
// joined a cluster.
func (n *Node) SmallestMajority() int {
	if v := n.router.View(); v != nil {
		return v.Leaders.SmallestMajority()
	}
	return 0
}
