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
	if encoded := st.Metadata(store.Transactions, LockName(key)); encoded != nil {
		return encoded
	}
	if l, _ := ParseLock(st.Metadata(store.Transactions, partitionLockName)); l.Databases != 0 && l.Databases>>ring.Database(key)&1 == 0 {
		return nil
	}
	return st.Metadata(store.Transactions, partitionLockName)
}

// LocksPartition reports whether a command locks its whole partition.
func LocksPartition(s *Spec, args [][]byte) bool {
	return s.Step == StepLock && slices.ContainsFunc(args[4:], ring.IsWholePartitionKey)
}

// IsSwap reports whether the command is the internal form of SWAPDB.
func (s *Spec) IsSwap() bool { return s.Scope == Partitions && s.Phases != nil }

// AffectedPartitions returns the partitions that a command operates on as a whole, regardless of its keys, or nil if there are
// none.
func (r *Router) AffectedPartitions(spec *Spec, args [][]byte) (partitions []uint32) {
	switch {
	case spec.Scope == OnePartition:
		at, _ := cursorPartition(args[1], r.Partitions) // any partition rejects an invalid cursor
		return []uint32{r.scanOwner(at)}
	case spec.Scope != Partitions:
		return nil
	case spec.Phases != nil:
		partitions, _ = r.partitionsOf(args[1:3], new(Reply))
		return partitions
	}
	return r.AllPartitions()
}

// AllPartitions returns all existing partitions.
func (r *Router) AllPartitions() (partitions []uint32) {
	for p := range r.Partitions {
		if r.exists(p) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// partitionsOf returns the partitions that hold the given databases. On failure it writes an error reply and returns
// false.
func (r *Router) partitionsOf(databases [][]byte, out *Reply) (partitions []uint32, ok bool) {
	for _, arg := range databases {
		database, ok := DatabaseArg(arg, "", out)
		switch {
		case !ok:
			return nil, false
		case !r.Databases.IsSinglePartition(database):
			partitions = append(partitions, r.AllPartitions()...)
		default:
			partitions = append(partitions, r.Partition(r.Slot(ring.Anchor(database))))
		}
	}
	slices.Sort(partitions)
	return slices.Compact(partitions), true
}

// routeDatabases routes a call whose first two arguments are databases that it operates on as a whole. If they span
// several partitions, it appends the partition lock keys to the arguments.
func (r *Router) routeDatabases(dst []Part, c *Call) []Part {
	partitions, ok := r.partitionsOf(c.Args[1:3], &c.Out)
	switch {
	case !ok:
		c.Finish()
		return dst
	case len(partitions) == 1:
		return append(dst, Part{Partition: partitions[0], Call: c})
	case !r.CrossPartition:
		c.Fail("ERR SWAPDB is unavailable until every node runs a version that supports it")
		return dst
	}
	c.Args = r.WithPartitionLockKeys(c.Args, partitions)
	return append(dst, Part{Partition: MultiPartition, Call: c})
}

// WithPartitionLockKeys returns the arguments of a two-database call followed by the lock keys of the given partitions.
func (r *Router) WithPartitionLockKeys(args [][]byte, partitions []uint32) [][]byte {
	args = slices.Clip(args[:3])
	for _, p := range partitions {
		args = append(args, r.PartitionLockKey(p))
	}
	return args
}
