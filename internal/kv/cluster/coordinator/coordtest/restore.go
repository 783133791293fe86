package coordtest

import "github.com/ringkv/ringkv/internal/kv/cluster"

// restore is a node's progress in restoring the backup named in its initial map.
type restore struct {
	m         *cluster.Map // the map being restored, or nil
	stepsLeft int
	problem   *cluster.BackupProblem
	diverges  bool // the node restores different data from the others
}

// SetRestoreProblem sets a problem that blocks a node's restore, or with nil removes it.
func (c *Cluster) SetRestoreProblem(slot string, problem *cluster.BackupProblem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].restore.problem = problem
}

// RestoreDifferentData makes a node restore different data from the other nodes.
func (c *Cluster) RestoreDifferentData(slot string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].restore.diverges = true
}

// Serves reports whether the node in a slot serves client requests.
func (c *Cluster) Serves(slot string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[slot].m
	return m != nil && (m.Restore == nil || m.Restore.Finished)
}

func (n *node) beginRestore(m *cluster.Map) {
	if n.restore.m == nil || n.restore.m.ClusterID != m.ClusterID {
		n.restore.m, n.restore.stepsLeft = m, n.c.RestoreSteps
	}
}

// stepRestore advances the node's restore by one Step.
func (n *node) stepRestore() {
	if !n.up || n.restore.m == nil || n.restore.problem != nil {
		return
	}
	if n.restore.stepsLeft--; n.restore.stepsLeft < 0 {
		n.applyMap(n.restore.m)
		n.restore.m = nil
	}
}

func (n *node) restoreProgress() *cluster.RestoreProgress {
	total := uint64(n.c.RestoreSteps+1) << 20
	switch {
	case n.restore.m != nil:
		return &cluster.RestoreProgress{
			ClusterID: n.restore.m.ClusterID, Done: total - uint64(n.restore.stepsLeft+1)<<20, Total: total, Problem: n.restore.problem,
		}
	case n.m == nil || n.m.Restore == nil || n.m.Restore.Finished:
		return nil
	}
	p := &cluster.RestoreProgress{ClusterID: n.m.ClusterID, Done: total, Total: total, Finished: true}
	hash := "0123456789abcdef"
	if n.restore.diverges {
		hash = "fedcba9876543210"
	}
	for partition, initial := range n.m.Initial {
		if onNode(initial, n.id) != nil {
			p.Replicas = append(p.Replicas, cluster.RestoredReplica{Partition: uint32(partition), Hash: hash})
		}
	}
	return p
}
