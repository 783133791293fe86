package index

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// After a split, both partitions share the segments, and each deletes the other's keys from them. The child's store may have had writes
// before its index gets events, so the child also checks the version of every key. That is many times faster than reading the values.

// Inheritance is the content of an index when its partition split.
type Inheritance struct {
	members  []member
	revision uint64
	share    float64 // of the slots, which the child has got
}

// inheritedState is the progress of an index that has shared segments.
type inheritedState struct {
	// unpruned has the segments that may have keys of the other partition, from document next of the first one on.
	unpruned []*member
	next     uint32
	share    float64
	// revision is the split's revision in the child, and 0 in the parent, which has missed no event.
	revision uint64
}

// split is called with the store of the parent, whose index is complete.
func (x *Index) split(st *store.Store, e *store.Event) {
	x.entries.seal()
	share := float64(e.Slots.Len()) / float64(e.Slots.Len()+st.Slots.Range().Len())
	if x.config.OnSplit != nil && len(x.pending) == 0 && x.entries.backlog.size == 0 {
		h := &Inheritance{revision: e.Revision, share: share}
		for _, m := range x.entries.members {
			h.members = append(h.members, m.share())
		}
		x.config.OnSplit(e.Into, h)
	}
	for key := range x.pending {
		if !st.Slots.Owns([]byte(key)) {
			delete(x.pending, key)
		}
	}
	for _, long := range x.entries.backlog.all() {
		if !st.Slots.Owns([]byte(long.key)) {
			x.entries.backlog.remove(long)
		}
	}
	if len(x.entries.members) > 0 {
		x.scan = scan{hasBegun: true, inherited: &inheritedState{unpruned: slices.Clone(x.entries.members), share: 1 - share}}
	}
}

func (x *Index) inherit(h *Inheritance) {
	for _, m := range h.members {
		x.entries.members = append(x.entries.members, &m)
	}
	x.scan = scan{hasBegun: true, inherited: &inheritedState{unpruned: slices.Clone(x.entries.members), share: h.share, revision: h.revision}}
	x.config.Inherited = nil
}

// isPruning may be called on nil.
func (h *inheritedState) isPruning() bool { return h != nil && len(h.unpruned) > 0 }

// hasChanged reports whether a key of a child may differ from its inherited entry.
func (h *inheritedState) hasChanged(st *store.Store, key []byte) bool {
	it, mayHaveChanged := st.Stamps.Head(key, store.Stamp{Store: st.Stamps.Now().Store, Revision: h.revision})
	return mayHaveChanged || !it.Exists()
}

// pruneKeys is the number of documents that one step checks.
const pruneKeys = 2048

// pruneSome deletes some of the inherited documents that the store does not have. It returns false if that has been done for all.
func (x *Index) pruneSome() (hasWorked bool) {
	x.mu.Lock()
	hasWorked = x.scan.inherited.isPruning()
	if x.mu.Unlock(); hasWorked {
		x.config.Source.View(x.prune)
	}
	return hasWorked
}

func (x *Index) prune(st *store.Store) {
	x.mu.Lock()
	defer x.unlock()
	h := x.scan.inherited
	if !h.isPruning() {
		return
	}
	m := h.unpruned[0]
	for end := min(h.next+pruneKeys, m.keys.len); h.next < end; h.next++ {
		if key := m.keys.at(h.next); !m.deleted.Contains(h.next) && (!st.Slots.Owns(key) || h.revision != 0 && h.hasChanged(st, key)) {
			m.delete(h.next)
		}
	}
	x.entries.members = slices.DeleteFunc(x.entries.members, func(m *member) bool { return m.live == 0 })
	if h.next == m.keys.len {
		h.unpruned[0], h.unpruned, h.next = nil, h.unpruned[1:], 0
	}
	if !h.isPruning() && h.revision == 0 {
		x.scan = scan{hasBegun: true, isDone: true}
	}
}
