package keyspace

import (
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// maxPacked is the maximum size of the elements packed into a key's record. Modifying one packed element copies all of
// them.
const maxPacked = 1 << 10

// collection holds the state shared by all accessors.
type collection struct {
	st       *store.Store
	key      []byte
	kind     store.Kind
	expireAt int64
	exists   bool // whether the key exists in the store
	changed  bool
	c        store.Collection
	elements sequence
}

// open initializes a zero accessor for a key that is missing or has the given kind. Accessors are large, so they are
// initialized in place.
func (c *collection) open(st *store.Store, key []byte, kind store.Kind, it store.Item) {
	c.st, c.key, c.kind = st, key, kind
	if it.Exists() {
		c.exists, c.expireAt = true, it.ExpireAt
		c.c.Read(it)
	}
	c.elements.packed, c.elements.large = c.c.Packed, c.c.IsLarge()
	c.elements.tree = st.Tree(key, kind, 0, c.c.Trees[0])
	if kind != store.SortedSet && kind != store.Stream {
		c.elements.bufferSource = st
	}
}

// Exists reports whether the key existed when the accessor was opened or last saved.
func (c *collection) Exists() bool { return c.exists }

// Mark returns five type-specific bits that are stored with the key. They are 0 for a new key.
func (c *collection) Mark() uint8 { return c.c.TypeFlags }

// SetMark sets the bits returned by Mark.
func (c *collection) SetMark(mark uint8) {
	if c.c.TypeFlags != mark {
		c.c.TypeFlags, c.changed = mark, true
	}
}

// LenUpperBound returns an upper bound on the number of elements, without the cost of counting packed ones.
func (c *collection) LenUpperBound() int {
	if c.elements.large {
		return c.elements.len()
	}
	return len(c.elements.packed)
}

// Save writes the modifications, if any, to the store as a single change of the key. It invalidates slices that the
// accessor returned earlier.
func (c *collection) Save() {
	if !c.changed {
		return
	}
	c.changed = false
	if c.elements.len() == 0 {
		if c.exists {
			c.st.DeleteEmpty(c.key)
		}
		c.exists = false
		c.releaseBuffer(nil)
		return
	}
	c.c.Packed, c.c.Trees[0] = c.elements.packed, c.elements.tree.Root
	c.st.Put(c.key, c.kind, &c.c, c.expireAt)
	c.exists = true
	c.releaseBuffer(c.c.Packed)
}

// MarkChanged makes Save write the collection even if its elements are the same.
func (c *collection) MarkChanged() { c.changed = true }

// releaseBuffer returns a borrowed edit buffer to the store and continues with packed, which holds the same elements.
func (c *collection) releaseBuffer(packed tree.Elements) {
	if e := &c.elements; e.owned && e.bufferSource != nil {
		e.bufferSource.PutBuffer(e.packed)
		e.packed, e.owned = packed, false
	}
}
