package nodetest

import (
	"context"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Split splits a partition, and waits until all nodes know the child's leader.
func Split(t T, parent uint32, nodes ...*Node) {
	t.Helper()
	before, _ := nodes[0].Node.Placement()
	request := cluster.SplitPartition{
		ClusterID: before.Map.ClusterID, Partition: parent, Into: uint32(before.Map.Count()), Splits: before.SlotMap.SplitCounts[parent],
	}
	UpdateMap(t, func(m *cluster.Map) { m.Splits = append(m.Splits, ring.Split{Parent: parent}) }, nodes...)
	awaitAll(t, "the split", nodes, func(n *Node) bool {
		_ = n.Node.SplitPartition(context.Background(), request) // succeeds only on the leader
		now, _ := n.Node.Placement()
		return now.Leaders[request.Into].Leader.Node != ""
	})
}

// Merge merges a child into its parent, and waits until all nodes know. It does not delete the child's replicas.
func Merge(t T, child uint32, nodes ...*Node) {
	t.Helper()
	before, _ := nodes[0].Node.Placement()
	i := int(child) - before.Map.Partitions
	UpdateMap(t, func(m *cluster.Map) {
		s := &m.Splits[i]
		s.Done, s.Merge, s.Depth = true, before.Map.Revision+1, before.SlotMap.SplitCounts[s.Parent]-1
	}, nodes...)
	awaitAll(t, "the merge", nodes, func(n *Node) bool { return n.Node.SlotMap().IsMerged(child) })
	UpdateMap(t, func(m *cluster.Map) { m.Splits[i].Merged = true }, nodes...)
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
