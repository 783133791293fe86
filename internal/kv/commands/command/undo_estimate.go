package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Until a script or its transaction ends, the store keeps the previous state of all that it has changed, which can be as large as the data.
// The real size differs between replicas, so the outcome of a log entry can depend only on this estimate.

const (
	undoKeyBytes = 128
	// undoLeafBytes is the size of a tree leaf, which the first change of one of its elements copies.
	undoLeafBytes = 2 << 10
	// maxCopiedString is the length above which the store changes a string in place, and saves only the old bytes.
	maxCopiedString = 64 << 10
	// smallUndo is the estimate up to which it is not worth finding out whether a collection is smaller than that.
	smallUndo = 256 << 10
)

// undoEstimate adds up the memory that a rollback needs.
type undoEstimate struct {
	revision uint64 // of the store before the first write
	bytes    int64
	trees    map[string]treeEstimate

	// pending is for the values of the last write. It is kept only if that changes something, because the next one would count them again.
	pending   int64
	pendingAt uint64 // the revision before that write

	// If the last write scatters, thinned is its key, and elements the size of that collection before it.
	thinned  []byte
	elements int64
}

type treeEstimate struct {
	bytes int64
	size  int64 // of the collection, or 0 if it has not been measured
}

// CountUndo counts a write of a script that is about to run under a GrowthLimit, and returns the estimate.
func (c *Context) CountUndo(spec *Spec, args [][]byte) int64 {
	u, st := &c.growth.undo, c.Store
	if st.Revision() != u.pendingAt {
		u.bytes += u.pending
	}
	u.pending, u.pendingAt = 0, st.Revision()
	u.addRemoved(st)
	if spec.scatters() {
		u.thinned = append(u.thinned, args[1]...)
		u.elements = treeElements(st, args[1])
	}
	copiesValues := spec.Group != "generic" && !spec.IgnoresValues(args) // otherwise the old value is moved or freed
	for _, keys := range spec.KeySpecs {
		first, last, step := keys.Find(args)
		for i := first; i <= last && keys.Flags&KeyRO == 0; i += step {
			u.addKey(st, args[i], copiesValues, len(args)-i-1)
		}
	}
	return u.bytes + u.pending
}

// scatters reports whether a write can remove elements from many more leaves than it has arguments. A sorted set also has its members
// in a second tree, in another order.
func (s *Spec) scatters() bool {
	return slices.Contains([]string{"lrem", "spop", "zpopmin", "zpopmax", "zremrangebyscore", "zremrangebyrank", "zremrangebylex"}, s.Name)
}

func treeElements(st *store.Store, key []byte) int64 {
	it, _ := st.Head(key)
	if !it.HasTrees() {
		return 0
	}
	return int64(it.Collection().Trees[0].Count)
}

// addRemoved counts a leaf for each element that the last write has removed, if that scatters.
func (u *undoEstimate) addRemoved(st *store.Store) {
	if u.elements > 0 {
		left := treeElements(st, u.thinned)
		if left > 0 && left < u.elements {
			it, _ := st.Head(u.thinned)
			u.addLeaves(st, u.thinned, it, undoLeafBytes*min(u.elements-left, left))
		}
	}
	u.thinned, u.elements = u.thinned[:0], 0
}

// undoBytes is a leader's estimate for a transaction that may be undone, apart from its scripts. It is 0 for other transactions.
func (s *Spec) undoBytes(st *store.Store, args [][]byte) int64 {
	if !s.MayAccessUndeclared && !s.IsDeferrable(args) && !s.sharesWork(args) {
		return 0
	}
	var u undoEstimate
	saved := map[string]bool{}
	s.forEachCommand(args, func(s *Spec, args [][]byte) {
		if !s.IsWrite() || s.Group == "generic" || s.WhenFull != nil || s.replacesValues(args) {
			return
		}
		s.AnyKey(args, func(key []byte) bool {
			it, _ := st.Head(key)
			switch {
			case it.HasTrees():
				u.addLeaves(st, key, it, undoLeafBytes*s.changedLeaves(st, args))
			case it.Len() > argumentBytes && !saved[string(key)]:
				saved[string(key)] = true
				u.bytes += int64(it.Len())
			}
			return false
		})
	})
	return u.bytes
}

// changedLeaves returns how many leaves of a collection a write may change.
func (s *Spec) changedLeaves(st *store.Store, args [][]byte) int64 {
	switch {
	case !s.scatters() && (s.Group == "list" || s.Group == "stream") && s.Name != "lset" && s.Name != "linsert": // at their ends
		return 0
	case !s.scatters():
		return int64(max(len(args)-2, 1))
	case len(args) == 2:
		return 1
	}
	count, _ := ParseInt(args[2])
	all := treeElements(st, args[1])
	if count == 0 || count < -all || (s.Name != "lrem" && s.popCount(args) == 0) {
		return all
	}
	return min(max(count, -count), all)
}

// addKey counts a change of a key. operands is the number of arguments after it.
func (u *undoEstimate) addKey(st *store.Store, key []byte, copiesValue bool, operands int) {
	it, _ := st.Head(key)
	if !it.Exists() {
		return
	}
	isFirst := it.Version <= u.revision
	if isFirst {
		u.pending += undoKeyBytes
	}
	switch {
	case !copiesValue:
	case !it.HasTrees():
		if isFirst && it.Len() <= maxCopiedString {
			u.pending += int64(st.ValueLen(key))
		}
	case it.Kind != store.List && it.Kind != store.Stream: // those mostly change at their ends
		u.addLeaves(st, key, it, undoLeafBytes*int64(max(operands, 1)))
	}
}

// addLeaves counts leaves of a collection, but not many more than it has.
func (u *undoEstimate) addLeaves(st *store.Store, key []byte, it store.Item, bytes int64) {
	if u.bytes+bytes <= smallUndo {
		u.bytes += bytes
		return
	}
	before := u.trees[string(key)]
	after := treeEstimate{bytes: before.bytes + bytes, size: before.size}
	if after.size == 0 && after.bytes > smallUndo/16 {
		after.size = st.LogicalSizeOf(key, it)
	}
	if after.size > 0 {
		after.bytes = max(min(after.bytes, after.size), before.bytes)
	}
	if u.trees == nil {
		u.trees = map[string]treeEstimate{}
	}
	u.trees[string(key)] = after
	u.bytes += after.bytes - before.bytes
}
