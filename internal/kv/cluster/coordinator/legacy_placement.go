package coordinator

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// A cluster without replica sets places each partition on its own, and counts replicas. That balances only if there are many partitions of
// equal size, so they split in halves as nodes are added, and only such halves merge.

const (
	// legacyPartitionCount is the default number of partitions for versions that cannot split.
	legacyPartitionCount = 64
	// legacyLeadersPerNode is how many partitions each node should lead. With fewer, a difference of one unbalances the load.
	legacyLeadersPerNode = 4
	// legacyMergeLimit is the size up to which partitions merge. A higher one would make an upgrade copy data.
	legacyMergeLimit = 512 << 20
)

// LegacyPartitionsFor returns the number of partitions, a power of two, that a cluster without replica sets needs for an even load.
func LegacyPartitionsFor(nodes, replicas int) int {
	partitions := 1
	for nodes > replicas && partitions < legacyLeadersPerNode*nodes && partitions < ring.Slots {
		partitions *= 2
	}
	return partitions
}

// legacyAssignment returns the nodes of each group among the given members.
func (v *view) legacyAssignment(members []cluster.Member, virtualNodes, replicas int) ring.Assignment {
	ranges := make([]ring.Range, len(v.groups))
	for i, g := range v.groups {
		ranges[i] = g.slots
	}
	return ring.Assign(ring.AssignInput{
		Previous: v.holders(), Members: ringMembers(members), VirtualNodes: virtualNodes, Ranges: ranges, ReplicationFactor: replicas,
	})
}

// legacyMergeRange returns the slots that were halved to create a group, or false for an initial partition.
func (g *group) legacyMergeRange() (ring.Range, bool) {
	half := g.slots.First & -g.slots.First
	return ring.Range{First: g.slots.First - half, End: g.slots.First + half}, g.parent != nil
}
