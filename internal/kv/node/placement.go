package node

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Placement is what a node knows of its cluster.
type Placement struct {
	// Map is the newest map that the node has. It must not be changed.
	Map *cluster.Map
	// Leaders is what was heard of each partition's leader; its node is "" while there
	// is none.
	Leaders []cluster.Leadership
	// Division is which partition has which slots.
	Division *ring.Division

	owner func(slot uint16) uint32 // nil: no partition was ever split
}

// Placement returns what the node knows now, or false if it belongs to no cluster yet.
func (n *Node) Placement() (*Placement, bool) {
	v := n.view.Load()
	if v == nil {
		return nil, false
	}
	t := &Placement{Map: v.m, Division: v.division, owner: v.router.Partition, Leaders: make([]cluster.Leadership, v.m.Count())}
	for p := range t.Leaders {
		if l := v.routing.at(uint32(p)).news.Load(); l != nil {
			t.Leaders[p] = *l
		}
	}
	return t, true
}

// Partition returns the partition of a key.
func (t *Placement) Partition(key []byte) uint32 {
	if t.owner == nil {
		return ring.Partition(ring.Slot(key), t.Map.Partitions)
	}
	return t.owner(ring.Slot(key))
}

// Spreads tells whether writes of keys in several partitions can be atomic: all nodes have to know how.
func (t *Placement) Spreads() bool { return t.Map.Format() >= formats.Transactions }

// Databases returns how many databases can be used: all nodes have to know those above 0.
func (t *Placement) Databases() int {
	if t.Map.Format() < formats.Transactions {
		return 1
	}
	return ring.Databases
}

// Slot returns the slot of a key.
func (t *Placement) Slot(key []byte) uint16 { return ring.Slot(key) }

// Preferred returns, by partition, the nodes that the ring prefers, best first, as many
// as there should be replicas.
func (t *Placement) Preferred() [][]string {
	var members []ring.Member
	for _, m := range t.Map.Members {
		if m.State == cluster.MemberActive {
			members = append(members, ring.Member{ID: string(m.ID), Zone: m.Zone})
		}
	}
	r := ring.New(members, t.Map.VirtualNodes)
	out := make([][]string, t.Map.Count())
	for p := range t.Map.Partitions {
		order := r.Preference(p, t.Map.Partitions)
		out[p] = order[:min(t.Map.ReplicationFactor, len(order))]
	}
	for i, s := range t.Map.Splits {
		out[t.Map.Partitions+i] = out[s.Parent]
	}
	return out
}

// SmallestMajority returns on how many replicas every acknowledged write is for
// certain; 0 while the node belongs to no cluster.
func (n *Node) SmallestMajority() int {
	if v := n.view.Load(); v != nil {
		return v.routing.smallestMajority()
	}
	return 0
}
