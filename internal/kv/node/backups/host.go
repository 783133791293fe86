package backups

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
)

var _ manager.Host = (*Snapshots)(nil)

// managerPartition is the partition whose leader manages backups.
const managerPartition = 0

// ID implements manager.Host.
func (sn *Snapshots) ID() cluster.NodeID { return sn.rt.ID }

// Cluster implements manager.Host.
func (sn *Snapshots) Cluster() (m *cluster.Map, manager cluster.NodeID) {
	if m = sn.router.Map(); m == nil {
		return nil, ""
	}
	return m, sn.router.Leader(managerPartition)
}

// BorrowMemory implements manager.Host.
func (sn *Snapshots) BorrowMemory(wanted int64) (granted int64, release func()) {
	var account budget.Account
	account.Init(sn.budget, budget.Backups)
	granted = min(wanted, sn.budget.BackupShare())
	account.Force(granted)
	return granted, account.Close
}

// Pace implements manager.Host.
func (sn *Snapshots) Pace() (rest func()) { return sn.newPacer(1) }
