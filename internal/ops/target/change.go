package target

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/units"
)

// ChangeKind classifies a Change.
type ChangeKind string

// The kinds of changes.
const (
	NodeChanged     ChangeKind = "node"    // a node was added or removed, or changed state
	ReplicaAdded    ChangeKind = "copied"  // a node became a voter of a partition
	ReplicaRemoved  ChangeKind = "removed" // a node is no longer a voter of a partition
	PartitionSplit  ChangeKind = "split"   // a partition gave some of its slots to a new one
	PartitionMerged ChangeKind = "merged"  // a partition gave its slots back
	LeaderChanged   ChangeKind = "leader"
	ClusterState    ChangeKind = "cluster" // the cluster became blocked, unblocked, ready or unready
)

// Change is a human-readable difference between two observations.
type Change struct {
	Kind ChangeKind `json:"kind"`
	Text string     `json:"text"`

	// For ReplicaAdded and ReplicaRemoved, these fields identify the replica and give its key count.
	Node      string `json:"node,omitempty"`
	Partition uint32 `json:"partition,omitempty"`
	Keys      uint64 `json:"keys,omitempty"`
}

// Changes returns the differences between two observations.
func Changes(before, after *Observation) []Change {
	var out []Change
	add := func(kind ChangeKind, format string, args ...any) {
		out = append(out, Change{Kind: kind, Text: fmt.Sprintf(format, args...)})
	}
	for i := range after.Nodes {
		n := &after.Nodes[i]
		switch was := before.Node(n.Name); {
		case was == nil:
			add(NodeChanged, "node %s added: %s", n.Name, n.State())
		case was.State() != n.State():
			add(NodeChanged, "node %s is %s, was %s", n.Name, n.State(), was.State())
		}
	}
	for i := range before.Nodes {
		if after.Node(before.Nodes[i].Name) == nil {
			add(NodeChanged, "node %s removed", before.Nodes[i].Name)
		}
	}
	addStateChanges(before, after, add)
	was := map[uint32]*Partition{}
	for _, p := range before.Partitions() {
		was[p.ID] = &p
	}
	partitions := after.Partitions()
	for i := range partitions {
		switch now := &partitions[i]; {
		case was[now.ID] == nil && len(was) > 0:
			add(PartitionSplit, "Created partition %d by a split, with slots %d to %d", now.ID, now.Slots.First, now.Slots.End-1)
		case was[now.ID] != nil && len(was[now.ID].Replicas) > 0 && len(now.Replicas) > 0:
			out = append(out, replicaChanges(was[now.ID], now)...)
		}
	}
	for _, old := range before.Partitions() {
		if after.Record != nil && after.Record.Map != nil && after.Record.Map.SlotMap().IsMerged(old.ID) {
			add(PartitionMerged, "Merged partition %d into partition %d", old.ID, after.Record.Map.SlotMap().CurrentOwner(old.ID))
		}
	}
	for _, now := range partitions {
		if old := was[now.ID]; old != nil && now.Leader != nil && old.Leader != nil && now.Leader.Name != old.Leader.Name {
			add(LeaderChanged, "leader of partition %d is %s, was %s", now.ID, now.Leader.Name, old.Leader.Name)
		}
	}
	return out
}

// addStateChanges reports changes in whether the cluster is blocked or ready.
func addStateChanges(before, after *Observation, add func(kind ChangeKind, format string, args ...any)) {
	for _, b := range after.Blocked {
		if !slices.Contains(before.Blocked, b) {
			add(ClusterState, "blocked: %s", b.Line())
		}
	}
	if len(after.Blocked) == 0 && len(before.Blocked) > 0 {
		add(ClusterState, "no longer blocked")
	}
	if before.Ready() != after.Ready() {
		if after.Ready() {
			add(ClusterState, "the cluster is in its desired state")
		} else {
			add(ClusterState, "the cluster is not in its desired state")
		}
	}
}

// replicaChanges returns the voters that were added to or removed from a partition.
func replicaChanges(was, now *Partition) (out []Change) {
	voters := func(p *Partition) (nodes []string) {
		for _, c := range p.Replicas {
			if !c.Learner {
				nodes = append(nodes, c.Node)
			}
		}
		return nodes
	}
	before, after := voters(was), voters(now)
	for _, node := range after {
		if !slices.Contains(before, node) {
			out = append(out, Change{
				Kind: ReplicaAdded, Node: node, Partition: now.ID, Keys: now.Keys,
				Text: fmt.Sprintf("Copied partition %d (%s keys) to %s", now.ID, units.Count(now.Keys), node),
			})
		}
	}
	for _, node := range before {
		if !slices.Contains(after, node) {
			out = append(out, Change{
				Kind: ReplicaRemoved, Node: node, Partition: now.ID, Keys: now.Keys,
				Text: fmt.Sprintf("Removed partition %d from %s", now.ID, node),
			})
		}
	}
	return out
}
