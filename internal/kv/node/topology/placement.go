package topology

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Placement is a node's view of where the cluster's data is.
type Placement struct {
	// LayoutChange is the latest change of the database layout, which Map may lack.
	LayoutChange ring.LayoutChange
	// Map is the node's current cluster map. It must not be modified.
	Map *cluster.Map
	// Leaders holds the known leader of each partition. The node is "" if there is none.
	Leaders []cluster.Leadership
	// SlotMap is the assignment of slots to partitions.
	SlotMap *ring.SlotMap
	// PartitionOf returns the partition of a slot. It may be nil if no partition was ever split.
	PartitionOf func(slot uint16) uint32
}

// Partition returns the partition of a key.
func (pl *Placement) Partition(key []byte) uint32 {
	if pl.PartitionOf == nil {
		return ring.Partition(ring.Slot(key), pl.Map.Partitions)
	}
	return pl.PartitionOf(ring.Slot(key))
}

// Slot returns the slot of a key.
func (pl *Placement) Slot(key []byte) uint16 { return ring.Slot(key) }

// Preferred returns each partition's replica set or, in a cluster without those, its preferred nodes on the ring, best first.
func (pl *Placement) Preferred() [][]string {
	var members []ring.Member
	for _, m := range pl.Map.Members {
		if m.State == cluster.MemberActive {
			members = append(members, ring.Member{ID: string(m.ID), Zone: m.Zone})
		}
	}
	r := ring.New(members, pl.Map.VirtualNodes)
	out := make([][]string, pl.Map.Count())
	for p := range out {
		first := pl.SlotMap.First(uint32(p))
		if out[p] = pl.Map.Placement.NodesAt(first); out[p] == nil {
			order := r.PreferenceAt(uint16(first))
			out[p] = order[:min(pl.Map.ReplicationFactor, len(order))]
		}
	}
	return out
}
