package nodetest

import (
	"context"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Split splits a partition in the middle, and waits until all nodes know the child's leader.
func Split(t T, parent uint32, nodes ...*Node) {
	t.Helper()
	SplitAt(t, nodes[0].Node.SlotMap().Ranges[parent].Middle(), nodes...)
}

// SplitAt is like Split, and makes a slot the first of the child.
func SplitAt(t T, slot int, nodes ...*Node) {
	t.Helper()
	before, _ := nodes[0].Node.Placement()
	parent := before.SlotMap.Owner(slot)
	request := cluster.SplitPartition{
		ClusterID: before.Map.ClusterID, Partition: parent, Into: uint32(before.Map.Count()), At: slot, Extent: before.SlotMap.Extents[parent],
	}
	UpdateMap(t, func(m *cluster.Map) {
		for i := range m.Splits {
			m.Splits[i].Done = true
		}
		m.AddSplit(parent, slot)
	}, nodes...)
	awaitAll(t, "the split", nodes, func(n *Node) bool {
		_ = n.Node.SplitPartition(context.Background(), request) // succeeds only on the leader
		now, _ := n.Node.Placement()
		return now.Leaders[request.Into].Leader.Node != ""
	})
}

// Merge merges a partition into the one before it, and waits until all nodes know. It does not delete the child's replicas.
func Merge(t T, child uint32, nodes ...*Node) {
	t.Helper()
	before, _ := nodes[0].Node.Placement()
	merge := ring.Merge{Child: child, Into: before.SlotMap.Absorber(child), Number: before.Map.Revision + 1}
	UpdateMap(t, func(m *cluster.Map) {
		for i := range m.Splits {
			m.Splits[i].Done = true
		}
		m.SetMerge(merge)
	}, nodes...)
	awaitAll(t, "the merge", nodes, func(n *Node) bool { return n.Node.SlotMap().IsMerged(child) })
	merge.Done = true
	UpdateMap(t, func(m *cluster.Map) { m.SetMerge(merge) }, nodes...)
}

// awaitAll calls isDone for every node until it is true for all.
func awaitAll(t T, what string, nodes []*Node, isDone func(*Node) bool) {
	t.Helper()
	for end := time.Now().Add(Timeout); len(slices.DeleteFunc(slices.Clone(nodes), isDone)) > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s did not complete", what)
		}
	}
}
