package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// partitionLockName is the name of the lock that covers a whole partition. A cross-partition transaction takes it by
// locking ring.WholePartitionKey. The name is the same in all partitions.
var partitionLockName = string(ring.WholePartitionKey(0, 0))

// LockName returns the name under which the lock on key is stored.
func LockName(key []byte) string {
	if ring.IsWholePartitionKey(key) {
		return partitionLockName
	}
	return string(key)
}

// lockOn returns the encoded lock on key or on the whole partition, or nil if there is neither.
func lockOn(st *store.Store, key []byte) []byte {
	if encoded := lockNamedAfter(st, key); encoded != nil {
		return encoded
	}
	encoded := st.Metadata(store.Transactions, partitionLockName)
	if l, _ := ParseLock(encoded); !l.covers(key) {
		return nil
	}
	return encoded
}

// lockNamedAfter returns the encoded lock whose name is LockName(key), or nil. It does not allocate.
func lockNamedAfter(st *store.Store, key []byte) []byte {
	if ring.IsWholePartitionKey(key) {
		return st.Metadata(store.Transactions, partitionLockName)
	}
	return st.Metadata(store.Transactions, string(key))
}

// IsPartitionLocked reports whether a transaction has a lock on the whole partition, even a restricted one.
func IsPartitionLocked(st *store.Store) bool {
	return st.Metadata(store.Transactions, partitionLockName) != nil
}

// LocksPartition reports whether a command locks its whole partition.
func LocksPartition(s *Spec, args [][]byte) bool {
	return s.Step == StepLock && slices.ContainsFunc(args[4:], ring.IsWholePartitionKey)
}

// IsSwap reports whether the command is the internal form of SWAPDB.
func (s *Spec) IsSwap() bool { return s.Scope == Partitions && s.Phases != nil }
