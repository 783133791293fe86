package backups

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/units"
)

var _ manager.Host = (*Snapshots)(nil)

// managerPartition is the partition whose leader manages backups.
const managerPartition = 0

// evictionPollInterval is how often ReserveMemory checks whether the memory is free.
const evictionPollInterval = 10 * time.Millisecond

// ID implements manager.Host.
func (sn *Snapshots) ID() cluster.NodeID { return sn.rt.ID }

// Cluster implements manager.Host.
func (sn *Snapshots) Cluster() (m *cluster.Map, manager cluster.NodeID) {
	if m = sn.router.Map(); m == nil {
		return nil, ""
	}
	return m, sn.router.Leader(managerPartition)
}

// HasMemoryFor reports whether the node can allocate this many more bytes, if necessary after evicting keys.
func (sn *Snapshots) HasMemoryFor(bytes uint64) bool { return sn.memory.CanHold(int64(bytes)) }

// ReserveMemory waits until this many bytes are free, and keeps the cache out of them until release is called. Callers check
// HasMemoryFor first, so that nothing is evicted in vain.
func (sn *Snapshots) ReserveMemory(ctx context.Context, bytes uint64) (release func(), err error) {
	release = sn.memory.Hold(int64(bytes))
	for timeout := time.After(evictionTimeout); err == nil && !sn.memory.HoldsAreFree(); {
		select {
		case <-time.After(evictionPollInterval):
		case <-ctx.Done():
			err = ctx.Err()
		case <-timeout:
			err = &cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: fmt.Sprintf(
				"node %s could not free %s of memory within %s: try again, or give the nodes more memory",
				sn.rt.Name, units.Bytes(bytes), evictionTimeout)}
		}
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// Pace implements manager.Host.
func (sn *Snapshots) Pace() (rest func()) { return sn.newPacer(1) }
