package command

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// partitionLockName is the name of the lock that covers a whole partition. A cross-partition transaction takes it by
// locking ring.WholePartitionKey. The name is the same in all partitions.
var partitionLockName = string(ring.WholePartitionKey(0, 0))

func lockName(key []byte) string {
	if ring.IsWholePartitionKey(key) {
		return partitionLockName
	}
	return string(key)
}

// lockOn returns the encoded lock on key or on the whole partition, or nil if there is neither.
func lockOn(st *store.Store, key []byte) []byte {
	if document := st.Metadata(store.Transactions, lockName(key)); document != nil {
		return document
	}
	return st.Metadata(store.Transactions, partitionLockName)
}

// LocksPartition reports whether a command locks its whole partition.
func LocksPartition(s *Spec, args [][]byte) bool {
	return s.Step == StepLock && slices.ContainsFunc(args[4:], ring.IsWholePartitionKey)
}

// affectedPartitions returns the partitions that a command operates on as a whole, regardless of its keys, or nil if there are
// none.
func (r *Router) affectedPartitions(spec *Spec, args [][]byte) (partitions []uint32) {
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
	return r.allPartitions()
}

// addPartitionLocks adds a partition lock for every partition that one of the commands operates on as a whole. If the
// commands run on gathered keys rather than in place, they see only those keys; see KeyPattern.
func (p *Plan) addPartitionLocks(commands []*Call, inPlace bool) (locks bool, errMsg string) {
	for _, c := range commands {
		partitions := p.router.affectedPartitions(c.Spec, c.Args)
		if _, listed := c.Spec.KeyPattern(c.Args); !inPlace && !listed && len(partitions) > 0 {
			asked, _ := ClientCommand(c.Spec, c.Args)
			if asked.FullName == "swapdb" {
				return false, "ERR SWAPDB must be the only command in its transaction"
			}
			return false, "ERR '" + strings.ReplaceAll(asked.FullName, "|", " ") + "' affects all keys, and another command combines " +
				"values from several partitions: " +
				"use separate transactions, or a single-partition database (SELECT 1)"
		}
		if inPlace {
			for _, partition := range partitions {
				p.participant(partition).addKey(p.router.partitionLockKey(partition))
				locks = true
			}
		}
	}
	if len(p.Participants) == 0 { // a plan needs at least one participant
		p.participant(p.router.Partition(p.router.Slot(nil))).addKey(nil)
	}
	return locks, ""
}

// needsGathering reports whether a command must run on gathered keys. KEYS does because it is slow: the keys are listed
// before any lock is taken.
func (c *Call) needsGathering() bool {
	return c.Spec.Name == "keys" || c.Spec.AccessesUndeclared != nil && c.Spec.AccessesUndeclared(c.Spec, c.Args)
}

// allPartitions returns all existing partitions.
func (r *Router) allPartitions() (partitions []uint32) {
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
		case !r.Databases.IsWhole(database):
			partitions = append(partitions, r.allPartitions()...)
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
	c.Args = r.withPartitionLockKeys(c.Args, partitions)
	return append(dst, Part{Partition: MultiPartition, Call: c})
}

// withPartitionLockKeys returns the arguments of a two-database call followed by the lock keys of the given partitions.
func (r *Router) withPartitionLockKeys(args [][]byte, partitions []uint32) [][]byte {
	args = slices.Clip(args[:3])
	for _, p := range partitions {
		args = append(args, r.partitionLockKey(p))
	}
	return args
}
