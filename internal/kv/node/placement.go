package node

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Placement is a node's view of where the cluster's data is.
type Placement struct {
	// Map is the node's current cluster map. It must not be modified.
	Map *cluster.Map
	// Leaders holds the known leader of each partition. The node is "" if there is none.
	Leaders []cluster.Leadership
	// Division is the assignment of slots to partitions.
	Division *ring.SlotMap

	owner func(slot uint16) uint32 // nil if no partition was ever split
}

// Placement returns the current placement, or false if the node has not joined a cluster.
func (n *Node) Placement() (*Placement, bool) {
	v := n.view.Load()
	if v == nil {
		return nil, false
	}
	t := &Placement{Map: v.m, Division: v.division, owner: v.router.Partition, Leaders: make([]cluster.Leadership, v.m.Count())}
	for p := range t.Leaders {
		if l := v.routing.at(uint32(p)).leadership.Load(); l != nil {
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

// SupportsCrossPartition reports whether all nodes support cross-partition transactions.
func (t *Placement) SupportsCrossPartition() bool { return t.Map.Format() >= formats.Transactions }

// Databases returns the number of usable databases. Databases above 0 require support on all nodes.
func (t *Placement) Databases() int {
	if t.Map.Format() < formats.Transactions {
		return 1
	}
	return ring.Databases
}

// Slot returns the slot of a key.
func (t *Placement) Slot(key []byte) uint16 { return ring.Slot(key) }

// Preferred returns each partition's preferred nodes on the ring, best first, up to the replication factor.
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

// SmallestMajority returns the minimum number of replicas that store an acknowledged write, or 0 before the node has
// joined a cluster.
func (n *Node) SmallestMajority() int {
	if v := n.view.Load(); v != nil {
		return v.routing.smallestMajority()
	}
	return 0
}
