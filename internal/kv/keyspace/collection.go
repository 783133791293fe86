package keyspace

import (
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/tree"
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
func (o *collection) open(st *store.Store, key []byte, kind store.Kind, it store.Item) {
	o.st, o.key, o.kind = st, key, kind
	if it.Exists() {
		o.exists, o.expireAt = true, it.ExpireAt
		o.c.Read(it)
	}
	o.elements.packed, o.elements.large = o.c.Packed, o.c.IsLarge()
	o.elements.tree = st.Tree(kind, 0, o.c.Trees[0])
	if kind != store.SortedSet && kind != store.Stream {
		o.elements.bufferSource = st
	}
}

// Exists reports whether the key existed when the accessor was opened or last saved.
func (o *collection) Exists() bool { return o.exists }

// Mark returns five type-specific bits that are stored with the key. They are 0 for a new key.
func (o *collection) Mark() uint8 { return o.c.TypeFlags }

// SetMark sets the bits returned by Mark.
func (o *collection) SetMark(mark uint8) {
	if o.c.TypeFlags != mark {
		o.c.TypeFlags, o.changed = mark, true
	}
}

// LenUpperBound returns an upper bound on the number of elements, without the cost of counting packed ones.
func (o *collection) LenUpperBound() int {
	if o.elements.large {
		return o.elements.len()
	}
	return len(o.elements.packed)
}

// Save writes the modifications, if any, to the store as a single change of the key. It invalidates slices that the
// accessor returned earlier.
func (o *collection) Save() {
	if !o.changed {
		return
	}
	o.changed = false
	if o.elements.len() == 0 {
		if o.exists {
			o.st.DeleteEmpty(o.key)
		}
		o.exists = false
		o.releaseBuffer(nil)
		return
	}
	o.c.Packed, o.c.Trees[0] = o.elements.packed, o.elements.tree.Root
	o.st.Put(o.key, o.kind, &o.c, o.expireAt)
	o.exists = true
	o.releaseBuffer(o.c.Packed)
}

// releaseBuffer returns a borrowed edit buffer to the store and continues with packed, which holds the same elements.
func (o *collection) releaseBuffer(packed tree.Elements) {
	if e := &o.elements; e.owned && e.bufferSource != nil {
		e.bufferSource.PutBuffer(e.packed)
		e.packed, e.owned = packed, false
	}
}
