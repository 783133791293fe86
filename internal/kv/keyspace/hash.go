package keyspace

import (
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/tree"
)

// Hash is the accessor for a hash. An expired field is invisible, but stays in the store until DropExpired removes it.
type Hash struct {
	collection
	now int64
	// times indexes the expiring fields of a large hash. Each element is an 8-byte expiry time followed by the field
	// name.
	times tree.Tree
}

// Field is a field of a hash.
type Field struct {
	Name, Value []byte
	// ExpireAt is the expiry time in milliseconds since the Unix epoch, or 0 for none.
	ExpireAt int64
}

const timeBytes = 8

// OpenHash opens a key that holds a hash or does not exist. now, in milliseconds since the Unix epoch, determines which
// fields have expired.
func OpenHash(st *store.Store, key []byte, it store.Item, now int64) (h Hash) {
	h.open(st, key, store.Hash, it)
	h.now, h.times = now, st.Tree(store.Hash, 1, h.c.Trees[1])
	return h
}

// IsOver reports whether the item is a hash whose fields have all expired. Such a key is treated as missing.
func IsOver(st *store.Store, it store.Item, now int64) bool {
	return it.Kind == store.Hash && allOver(st, it, now)
}

func allOver(st *store.Store, it store.Item, now int64) bool {
	if due := it.Due(); due == 0 || now <= due {
		return false
	}
	h := OpenHash(st, nil, it, now)
	return h.Len() == 0
}

func (h *Hash) names() names { return names{&h.elements} }

func decodeField(element []byte) Field {
	n, size := binary.Uvarint(element)
	end := size + int(n>>1)
	f := Field{Name: element[size:end:end]}
	if n&1 != 0 {
		f.ExpireAt = int64(binary.LittleEndian.Uint64(element[end:]))
		end += timeBytes
	}
	f.Value = element[end:]
	return f
}

// append appends the encoded field to b.
func (f Field) append(b []byte) []byte {
	b = slices.Grow(b, binary.MaxVarintLen32+len(f.Name)+timeBytes+len(f.Value))
	n := uint64(len(f.Name)) << 1
	if f.ExpireAt != 0 {
		n |= 1
	}
	b = append(binary.AppendUvarint(b, n), f.Name...)
	if f.ExpireAt != 0 {
		b = binary.LittleEndian.AppendUint64(b, uint64(f.ExpireAt))
	}
	return append(b, f.Value...)
}

// isOver reports whether f has expired. Like a key, a field is still live during the millisecond of its expiry time.
func (h *Hash) isOver(f Field) bool { return f.ExpireAt != 0 && h.now > f.ExpireAt }

// Len returns the number of fields.
func (h *Hash) Len() int { return h.elements.len() - h.Over() }

// Over returns the number of expired fields that have not been removed yet.
func (h *Hash) Over() (n int) {
	switch {
	case h.c.Due == 0 || h.now <= h.c.Due:
		return 0
	case h.elements.large:
		p, _ := h.times.Seek(timeKey(h.now, nil))
		return int(h.times.Rank(&p))
	}
	h.elements.each(0, func(element []byte) bool {
		if h.isOver(decodeField(element)) {
			n++
		}
		return true
	})
	return n
}

// Get returns the named field and whether it exists.
func (h *Hash) Get(name []byte) (Field, bool) {
	var at found
	if !h.names().find(name, &at) {
		return Field{}, false
	}
	if f := decodeField(at.element); !h.isOver(f) {
		return f, true
	}
	return Field{}, false
}

// Put adds or replaces a field and reports whether it is new. f may alias a field returned by the accessor.
func (h *Hash) Put(f Field) (isNew bool) {
	var room [256]byte // avoids an allocation for most fields
	element := f.append(room[:0])
	f = decodeField(element) // the original slices may be invalidated below
	var at found
	isNew = true
	if h.names().find(f.Name, &at) {
		old := decodeField(at.element)
		isNew = h.isOver(old)
		h.forgetTime(old)
	}
	h.changed = true
	wasLarge := h.elements.large
	h.names().put(&at, element)
	if h.elements.large && !wasLarge {
		h.gatherTimes()
	} else {
		h.noteTime(f)
	}
	h.noteEncoding(f)
	return isNew
}

// Delete removes a field and reports whether it existed.
func (h *Hash) Delete(name []byte) bool {
	var at found
	if !h.names().find(name, &at) {
		return false
	}
	f := decodeField(at.element)
	wasThere := !h.isOver(f)
	h.forgetTime(f)
	h.changed = true
	h.names().drop(&at)
	return wasThere
}

// At returns the field at index i in iteration order, and whether it is live. i must be less than StoredLen.
func (h *Hash) At(i int) (Field, bool) {
	f := decodeField(h.elements.at(i))
	return f, !h.isOver(f)
}

// Places returns the number of stored fields, including expired ones.
func (h *Hash) Places() int { return h.elements.len() }

// Living returns the indexes of the fields that have not expired.
func (h *Hash) Living() []int {
	places, i := make([]int, 0, h.Len()), 0
	h.elements.each(0, func(element []byte) bool {
		if !h.isOver(decodeField(element)) {
			places = append(places, i)
		}
		i++
		return true
	})
	return places
}

// Each calls f for each live field until f returns false.
func (h *Hash) Each(f func(Field) bool) {
	h.elements.each(0, func(element []byte) bool {
		field := decodeField(element)
		return h.isOver(field) || f(field)
	})
}

// Scan calls f for about count fields, or until f returns false, and returns the next cursor. A scan starts and ends
// with cursor 0. It visits every field that exists throughout, despite changes between calls.
func (h *Hash) Scan(cursor uint64, count int, f func(Field) bool) (next uint64) {
	return h.names().scan(cursor, count, func(element []byte) bool {
		field := decodeField(element)
		return h.isOver(field) || f(field)
	})
}

// DropExpired removes up to limit expired fields.
func (h *Hash) DropExpired(limit int) {
	for range min(limit, h.Over()) {
		h.Delete(h.firstOver())
	}
}

// firstOver returns a copy of the name of an expired field. There must be one.
func (h *Hash) firstOver() (name []byte) {
	if h.elements.large {
		h.times.Each(0, func(element []byte) bool {
			name = append([]byte{}, element[timeBytes:]...)
			return false
		})
		return name
	}
	h.elements.each(0, func(element []byte) bool {
		f := decodeField(element)
		if !h.isOver(f) {
			return true
		}
		name = append([]byte{}, f.Name...)
		return false
	})
	return name
}

// Save writes the modifications to the store.
func (h *Hash) Save() {
	if h.changed {
		h.c.Trees[1] = h.times.Root
	}
	h.collection.Save()
}

func timeKey(at int64, name []byte) []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, timeBytes+len(name)), uint64(at)), name...)
}

// noteTime records the expiry time of a field that has been added.
func (h *Hash) noteTime(f Field) {
	if f.ExpireAt == 0 {
		return
	}
	if h.elements.large {
		key := timeKey(f.ExpireAt, f.Name)
		p, _ := h.times.Seek(key)
		h.times.Insert(&p, key)
	}
	if h.c.Due == 0 || f.ExpireAt < h.c.Due {
		h.c.Due = f.ExpireAt
	}
}

// forgetTime removes the expiry time of a field that is about to be removed or replaced.
func (h *Hash) forgetTime(f Field) {
	if f.ExpireAt == 0 {
		return
	}
	if !h.elements.large {
		h.c.Due = h.soonestBut(f.Name)
		return
	}
	p, _ := h.times.Seek(timeKey(f.ExpireAt, f.Name))
	h.times.Remove(&p)
	h.c.Due = 0
	h.times.Each(0, func(element []byte) bool {
		h.c.Due = int64(binary.BigEndian.Uint64(element))
		return false
	})
}

// soonestBut returns the earliest expiry time among the packed fields other than name, or 0 if there is none.
func (h *Hash) soonestBut(name []byte) (at int64) {
	h.elements.each(0, func(element []byte) bool {
		f := decodeField(element)
		if f.ExpireAt != 0 && (at == 0 || f.ExpireAt < at) && string(f.Name) != string(name) {
			at = f.ExpireAt
		}
		return true
	})
	return at
}

// gatherTimes builds the expiry index after the hash has been converted to a tree.
func (h *Hash) gatherTimes() {
	h.elements.each(0, func(element []byte) bool {
		h.noteTime(decodeField(element))
		return true
	})
}
