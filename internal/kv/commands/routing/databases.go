package routing

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// AffectedPartitions returns the partitions that a command operates on as a whole, regardless of its keys, or nil if there are
// none.
func (r *Router) AffectedPartitions(spec *command.Spec, args [][]byte) (partitions []uint32) {
	switch {
	case spec.Scope == command.OnePartition:
		at, _ := cursorPartition(args[1], r.Partitions) // any partition rejects an invalid cursor
		return []uint32{r.scanOwner(at)}
	case spec.Scope != command.Partitions:
		return nil
	case spec.Phases != nil:
		partitions, _ = r.partitionsOf(args[1:3], new(command.Reply))
		return partitions
	}
	return r.AllPartitions()
}

// AllPartitions returns all existing partitions.
func (r *Router) AllPartitions() (partitions []uint32) {
	for p := range r.Partitions {
		if r.Exists(p) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// partitionsOf returns the partitions that hold the given databases. On failure it writes an error reply and returns
// false.
func (r *Router) partitionsOf(databases [][]byte, out *command.Reply) (partitions []uint32, ok bool) {
	for _, arg := range databases {
		database, ok := command.DatabaseArg(arg, "", out)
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
func (r *Router) routeDatabases(dst []Part, c *command.Call) []Part {
	partitions, ok := r.partitionsOf(c.Args[1:3], &c.Out)
	switch {
	case !ok:
		c.Finish()
		return dst
	case len(partitions) == 1:
		return append(dst, Part{Partition: partitions[0], Call: c})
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
