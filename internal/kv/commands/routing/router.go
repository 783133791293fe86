package routing

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Router maps calls to partitions, based only on their arguments.
type Router struct {
	// Partitions is the number of partitions.
	Partitions uint32
	// Databases specifies which databases are single-partition.
	Databases ring.Layout
	// Slot returns a key's slot, and Partition the partition of a slot.
	Slot      func(key []byte) uint16
	Partition func(slot uint16) uint32
	// SlotMap maps partitions to slot ranges. It is nil if no partition has ever split or merged.
	SlotMap *ring.SlotMap
}

// Exists reports whether a partition owns any slots.
func (r *Router) Exists(partition uint32) bool {
	return r.SlotMap == nil || r.SlotMap.Exists(partition)
}

// isUndivided reports whether partition 0 has all keys, so that their slots need not be computed.
func (r *Router) isUndivided() bool {
	return r.Partitions == 1 || r.SlotMap != nil && r.SlotMap.Ranges[0] == ring.AllSlots
}

// PartitionLockKey returns the pseudo-key that locks a whole partition.
func (r *Router) PartitionLockKey(partition uint32) []byte {
	if r.SlotMap == nil {
		return ring.WholePartitionKey(uint16(int(partition)*(ring.Slots/int(r.Partitions))), 0)
	}
	return ring.WholePartitionKey(uint16(r.SlotMap.First(partition)), r.SlotMap.Extents[partition])
}

// StampSplits sets Call.Extent and Call.Merges in each part to what the router knows of its partition.
func (r *Router) StampSplits(parts []Part) {
	if r.SlotMap == nil {
		return
	}
	for _, p := range parts {
		if p.Partition != MultiPartition {
			p.Call.Extent, p.Call.Merges = r.SlotMap.Extents[p.Partition], r.SlotMap.MergeCounts[p.Partition]
		}
	}
}

// MultiPartition is the Part.Partition of a call that must be executed through a Plan.
const MultiPartition = math.MaxUint32

// Part is the share of a call for one partition. It has the deadline and protocol version of the original call.
type Part struct {
	Partition uint32
	Call      *command.Call
	// keys holds the indexes of the part's keys among the keys of the original call.
	keys []int
}

// Route appends the parts of c, which must not have Connection scope, to dst[:0]. If c involves a single partition, the
// only part is c itself and Route does not allocate. If the arguments cannot be routed, Route fails c and returns no
// parts.
func (r *Router) Route(dst []Part, c *command.Call) []Part {
	dst = r.route(dst[:0], c)
	r.StampSplits(dst)
	return dst
}

func (r *Router) route(dst []Part, c *command.Call) []Part {
	scope := c.Spec.Scope
	if scope == command.Keys && c.Spec.KeysInterdependent != nil && c.Spec.KeysInterdependent(c.Args) {
		scope = command.Key
	}
	switch scope {
	case command.Key:
		if r.isUndivided() && !c.Cluster {
			return append(dst, Part{Call: c})
		}
		slot, ok := r.commonSlot(c)
		if ok {
			return append(dst, Part{Partition: r.Partition(slot), Call: c})
		}
		return r.routeSlots(dst, c)
	case command.Keys:
		if _, last, step := c.Spec.KeyRange(c.Args); last+step > len(c.Args) {
			// The last key has no value. Reject the call here, so that no partition executes part of an invalid
			// command.
			c.Fail(command.ArityError(c.Spec.FullName))
			return dst
		}
		if c.Cluster {
			if _, ok := r.commonSlot(c); !ok {
				c.Fail(command.ErrCrossSlot)
				return dst
			}
		}
		if p, ok := r.commonPartition(c); ok {
			return append(dst, Part{Partition: p, Call: c})
		}
		if (c.Spec.Flags&command.Atomic != 0 || c.Atomic || c.Spec.ChecksAllKeys) && !c.Cluster {
			return append(dst, Part{Partition: MultiPartition, Call: c})
		}
		return r.splitKeys(dst, c)
	case command.OnePartition:
		p, ok := cursorPartition(c.Args[1], r.Partitions)
		if !ok {
			c.Fail(command.ErrCursor)
			return dst
		}
		return append(dst, Part{Partition: r.scanOwner(p), Call: c})
	case command.Slot:
		slot, ok := command.SlotArg(c.Args[2], &c.Out)
		if !ok {
			c.Finish()
			return dst
		}
		return append(dst, Part{Partition: r.Partition(r.Databases.DefaultDatabaseSlot(slot)), Call: c})
	case command.Partitions:
		if r.Partitions == 1 && c.Spec.Merge != command.MergeRandom { // a leader that knows of a split adds its key count
			return append(dst, Part{Call: c})
		}
		if c.Spec.Phases != nil {
			return r.routeDatabases(dst, c)
		}
		if c.Spec.Flags&command.Atomic != 0 && !c.Cluster {
			return append(dst, Part{Partition: MultiPartition, Call: c})
		}
		for p := range r.Partitions {
			if r.Exists(p) {
				dst = append(dst, Part{Partition: p, Call: c.NewPart(c.Args)})
			}
		}
		return dst
	}
	c.Fail("ERR '" + c.Spec.FullName + "' cannot be routed to a partition")
	return dst
}

// routeSlots routes a call whose keys are interdependent and in different slots.
func (r *Router) routeSlots(dst []Part, c *command.Call) []Part {
	partition, one := r.OnePartition(c.Spec, c.Args)
	switch {
	case c.Cluster:
		c.Fail(command.ErrCrossSlot)
		return dst
	case one:
		return append(dst, Part{Partition: partition, Call: c})
	case c.Spec.Merge == command.MergeTokens:
		return r.splitKeys(dst, c)
	}
	return append(dst, Part{Partition: MultiPartition, Call: c})
}

// OnePartition returns the partition of all keys of a command, or false if there are several.
func (r *Router) OnePartition(spec *command.Spec, args [][]byte) (partition uint32, ok bool) {
	found := false
	different := spec.AnyKey(args, func(key []byte) bool {
		p := r.Partition(r.Slot(key))
		if found && p != partition {
			return true
		}
		partition, found = p, true
		return false
	})
	return partition, !different
}

// RouteTo is like Route for a call of Partitions scope that is restricted to the given partitions. If there are none,
// it completes the call.
func (r *Router) RouteTo(dst []Part, c *command.Call, partitions []uint32) []Part {
	dst = dst[:0]
	for _, p := range partitions {
		dst = append(dst, Part{Partition: p, Call: c.NewPart(c.Args)})
	}
	r.StampSplits(dst)
	if len(dst) == 0 {
		mergeReplies(c, nil)
		c.Finish()
	}
	return dst
}

// KeySlot returns the slot of the first key of a call, or false if it has none.
func (r *Router) KeySlot(c *command.Call) (uint16, bool) {
	first, last, _ := c.Spec.KeyRange(c.Args)
	if first > last {
		return 0, false
	}
	return r.Slot(c.Args[first]), true
}

// commonSlot returns the slot of all keys; a call without keys belongs to slot 0.
func (r *Router) commonSlot(c *command.Call) (slot uint16, ok bool) {
	found := false
	for k := range c.Spec.KeySpecs {
		first, last, step := c.Spec.KeySpecs[k].Find(c.Args)
		for i := first; i <= last; i += step {
			s := r.Slot(c.Args[i])
			if found && s != slot {
				return 0, false
			}
			slot, found = s, true
		}
	}
	return slot, true
}

func (r *Router) commonPartition(c *command.Call) (p uint32, ok bool) {
	if r.isUndivided() {
		return 0, true
	}
	first, last, step := c.Spec.KeyRange(c.Args)
	for i := first; i <= last; i += step {
		q := r.Partition(r.Slot(c.Args[i]))
		if i > first && q != p {
			return 0, false
		}
		p = q
	}
	return p, true
}

// splitKeys creates one call per partition, in order of first appearance. The arguments before and after the keys are
// passed to every part.
func (r *Router) splitKeys(dst []Part, c *command.Call) []Part {
	first, last, step := c.Spec.KeyRange(c.Args)
	partIndex, count := map[uint32]int{}, (last-first)/step+1
	expected := min(count, 2+count/int(max(r.Partitions, 1))*2) // keys in a part
	for n, i := 0, first; i <= last; n, i = n+1, i+step {
		p := r.Partition(r.Slot(c.Args[i]))
		k, ok := partIndex[p]
		if !ok {
			k = len(dst)
			partIndex[p] = k
			args := append(make([][]byte, 0, first+expected*step), c.Args[:first]...)
			dst = append(dst, Part{Partition: p, Call: c.NewPart(args), keys: make([]int, 0, expected)})
		}
		part := &dst[k]
		part.Call.Args = append(part.Call.Args, c.Args[i:i+step]...)
		part.keys = append(part.keys, n)
	}
	for i := range dst {
		call := dst[i].Call
		if c.Spec.KeySpecs[0].Paired {
			for _, n := range dst[i].keys {
				call.Args = append(call.Args, c.Args[last+1+n])
			}
			continue
		}
		call.Args = append(call.Args, c.Args[last+step:]...)
		if k := c.Spec.KeySpecs[0]; k.ByCount {
			call.Args[k.Begin] = strconv.AppendInt(nil, int64(len(dst[i].keys)), 10)
		}
	}
	return dst
}

// scanOwner returns the partition that serves a scan positioned at the given partition, which may not exist yet.
func (r *Router) scanOwner(partition uint32) uint32 {
	if r.SlotMap == nil {
		return partition
	}
	return r.SlotMap.CurrentOwner(partition)
}

func cursorPartition(arg []byte, partitions uint32) (uint32, bool) {
	n, ok := command.ParseCursor(arg)
	if !ok || n>>command.CursorBits >= uint64(partitions) {
		return 0, false
	}
	return uint32(n >> command.CursorBits), true
}
