package command

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Growth estimates how many bytes a write may add to its partition beyond the size of its arguments; a few bytes of
// arguments can allocate 64 MiB. The caller must hold the store's read lock. A write that fails, or finds a different
// value when it runs, adds less than the estimate, apart from growth already estimated for earlier writes.
func (c *Call) Growth(st *store.Store) (sum int64) {
	if c.Spec.Allocation != nil {
		growth, limit := c.Spec.Allocation(st, c.Args)
		return min(growth, limit)
	}
	if c.Spec.Program == nil {
		return c.Spec.Growth(st, c.Args)
	}
	copies := c.CopiesData()
	var added map[string]int64   // by key: what earlier commands add, which a later one may copy
	var reached map[string]int64 // by key: the growth that is already in sum
	var popped map[string]bool   // the keys in added that a pop may have emptied
	var allocated allocations
	if copies {
		added, popped = map[string]int64{}, map[string]bool{}
	}
	c.Spec.forEachCommand(c.Args, func(s *Spec, args [][]byte) {
		growth := allocated.growth(st, s, args)
		switch {
		case s.Allocation != nil:
		case s.CopiesData():
			target, _ := s.Length(st, args)
			s.AnyKey(args, func(key []byte) bool {
				if !bytes.Equal(key, target) {
					growth += added[string(key)]
				}
				return false
			})
			if popped[string(target)] {
				added[string(target)] = 0
				delete(popped, string(target))
			}
			growth = max(0, growth-added[string(target)])
			added[string(target)] += growth
			sum += growth
			return
		case growth > 0:
			if reached == nil {
				reached = map[string]int64{}
			}
			key, _ := s.Length(st, args)
			growth = max(0, growth-reached[string(key)])
			reached[string(key)] += growth
		case s.IsWrite() && s.HasKeys() && s.isPop():
			// The reply to a pop is never discarded, so what it takes of the transaction's own data stays, and can be added again.
			s.AnyKey(args, func(key []byte) bool {
				if copies {
					popped[string(key)] = true
				}
				delete(reached, string(key))
				return false
			})
		case len(reached) > 0 && s.IsWrite() && (len(s.KeySpecs) != 1 || s.WhenFull != nil):
			clear(reached) // RENAME or a script may move a value away
		}
		if copies && s.Flags&DenyOOM != 0 && s.FirstKey > 0 {
			added[string(args[s.FirstKey])] += growth + int64(batch.CommandSize(args))
		}
		sum += growth
	})
	return sum
}

// allocations holds, by key, what the earlier commands of a program may allocate; see Spec.Allocation.
type allocations map[string]int64

// growth is Spec.Growth for the next command of the program.
func (a *allocations) growth(st *store.Store, s *Spec, args [][]byte) int64 {
	if s.Allocation == nil {
		return s.Growth(st, args)
	}
	if *a == nil {
		*a = allocations{}
	}
	key := string(args[s.FirstKey])
	growth, limit := s.Allocation(st, args)
	growth = max(0, min(growth, limit-(*a)[key]))
	(*a)[key] += growth
	return growth
}

// CopiesData reports whether the call stores data that it reads from other keys. Growth then misses whatever writes in flight
// add to those keys.
func (c *Call) CopiesData() (copies bool) {
	if c.Spec.Program == nil {
		return c.Spec.CopiesData()
	}
	c.Spec.forEachCommand(c.Args, func(s *Spec, _ [][]byte) { copies = copies || s.CopiesData() })
	return copies
}

// CopiesData is like Call.CopiesData for a single command.
func (s *Spec) CopiesData() bool { return s.Length != nil && len(s.KeySpecs) > 1 }

// MayGrow reports whether Growth can be nonzero for the call.
func (c *Call) MayGrow() bool {
	s := c.Spec
	if s.Multiplies != nil {
		return s.Multiplies(c.Args, formats.Latest)
	}
	return s.Length != nil || s.Program != nil && s.Flags&DenyOOM != 0
}

// Growth is like Call.Growth for a single command with the given arguments.
func (s *Spec) Growth(st *store.Store, args [][]byte) int64 {
	if s.Length == nil {
		return 0
	}
	key, length := s.Length(st, args)
	return growthTo(length, st, key, args)
}

// GrowthIn is Growth for a command that is about to run in a context.
func (s *Spec) GrowthIn(c *Context, args [][]byte) int64 {
	if s.LegacyLength == nil || c.Allows(formats.NegatedEquality) {
		return s.Growth(c.Store, args)
	}
	key, length := s.LegacyLength(c.Store, args)
	return growthTo(length, c.Store, key, args)
}

func growthTo(length int64, st *store.Store, key []byte, args [][]byte) int64 {
	return max(0, length-ValueLength(st, key)-int64(batch.CommandSize(args)))
}

// LogicalGrowth is like GrowthIn, but is the same on all replicas.
func (s *Spec) LogicalGrowth(c *Context, args [][]byte) int64 {
	if s.Name != "copy" { // the only estimate that depends on how a replica has divided a collection into nodes
		return s.GrowthIn(c, args)
	}
	st := c.Store
	it, _ := st.Get(args[1])
	return max(0, st.LogicalSizeOf(args[1], it)-ValueLength(st, args[2]))
}

// ValueLength returns the length of the value at key, for use in Spec.Length.
func ValueLength(st *store.Store, key []byte) int64 {
	return int64(st.ValueLen(key))
}

// LengthAfter returns the result of Spec.Length from which Spec.Growth derives the given growth of the key in argument 1.
func LengthAfter(st *store.Store, args [][]byte, growth int64) (key []byte, length int64) {
	if growth == 0 {
		return args[1], 0
	}
	return args[1], ValueLength(st, args[1]) + int64(batch.CommandSize(args)) + growth
}
