package txn

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// strandedAfter is the age at which a lock has outlived an attempt at recovery.
const strandedAfter = abandonedTxnTimeout + cleanupTimeout

// isStranded reports whether x holds locks that only another partition can end, and has done so for long.
func (x *pendingTxn) isStranded(age time.Duration) bool {
	return len(x.lockedKeys) > 0 && x.primary != x.partition && age >= strandedAfter
}

// addTo counts the locks of x in a sorted list.
func (x *pendingTxn) addTo(all []cluster.StrandedLocks) []cluster.StrandedLocks {
	locks := cluster.StrandedLocks{Partition: x.partition, WaitsFor: x.primary}
	i, found := slices.BinarySearchFunc(all, locks, cluster.StrandedLocks.Compare)
	if !found {
		all = slices.Insert(all, i, locks)
	}
	all[i].Keys += len(x.lockedKeys)
	all[i].IsWhole = all[i].IsWhole || slices.ContainsFunc(x.lockedKeys, ring.IsWholePartitionKey)
	return all
}

// StrandedLocks returns the stranded locks in the partitions that this node leads. The caller must not change them.
func (s *Service) StrandedLocks() []cluster.StrandedLocks {
	all := s.recovery.stranded.Load()
	if all == nil {
		return nil
	}
	return *all
}
