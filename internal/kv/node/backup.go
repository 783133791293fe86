package node

import (
	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var _ backup.Host = (*Node)(nil)

// backupManagerPartition is the partition whose leader manages backups.
const backupManagerPartition = 0

// Cluster implements backup.Host.
func (n *Node) Cluster() (m *cluster.Map, keeper cluster.NodeID) {
	v := n.view.Load()
	if v == nil {
		return nil, ""
	}
	return v.m, v.routing.leader(backupManagerPartition)
}

// HasMemoryFor implements backup.Host.
func (n *Node) HasMemoryFor(bytes uint64) bool {
	u := n.admission.ledger.Usage()
	return u.Limit == 0 || uint64(u.Live+u.Garbage)+bytes <= uint64(u.Limit)
}

// Pace implements backup.Host.
func (n *Node) Pace() (rest func()) { return n.newPacer(1) }
