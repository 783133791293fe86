package keyspace

import (
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Hash is the accessor for a hash. An expired field is invisible, but stays in the store until DropExpired removes it.
type Hash struct {
	collection
	now int64
	// expiries indexes the expiring fields of a large hash. Each element is an 8-byte expiry time followed by the field
	// name.
	expiries tree.Tree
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
	h.now, h.expiries = now, st.Tree(key, store.Hash, 1, h.c.Trees[1])
	return h
}

// IsExpiredHash reports whether the item is a hash whose fields have all expired. Such a key is treated as missing.
func IsExpiredHash(st *store.Store, it store.Item, now int64) bool {
	return it.Kind == store.Hash && allFieldsExpired(st, it, now)
}

func allFieldsExpired(st *store.Store, it store.Item, now int64) bool {
	if due := it.NextExpiry(); due == 0 || now <= due {
		return false
	}
	h := OpenHash(st, nil, it, now)
	return h.Len() == 0
}

func (h *Hash) names() nameIndex { return nameIndex{&h.elements} }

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

// isExpired reports whether f has expired. Like a key, a field is still live during the millisecond of its expiry time.
func (h *Hash) isExpired(f Field) bool { return f.ExpireAt != 0 && h.now > f.ExpireAt }

// Len returns the number of fields.
func (h *Hash) Len() int { return h.elements.len() - h.NumExpired() }

// NumExpired returns the number of expired fields that have not been removed yet.
func (h *Hash) NumExpired() (n int) {
	switch {
	case h.c.NextExpiry == 0 || h.now <= h.c.NextExpiry:
		return 0
	case h.elements.large:
		p, _ := h.expiries.Seek(expiryKey(h.now, nil))
		return int(h.expiries.Rank(&p))
	}
	h.elements.each(0, func(element []byte) bool {
		if h.isExpired(decodeField(element)) {
			n++
		}
		return true
	})
	return n
}

// Get returns the named field and whether it exists.
func (h *Hash) Get(name []byte) (Field, bool) {
	var at searchResult
	if !h.names().find(name, &at) {
		return Field{}, false
	}
	if f := decodeField(at.element); !h.isExpired(f) {
		return f, true
	}
	return Field{}, false
}

// Put adds or replaces a field and reports whether it is new. f may alias a field returned by the accessor.
func (h *Hash) Put(f Field) (isNew bool) {
	var buf [256]byte // avoids an allocation for most fields
	element := f.append(buf[:0])
	f = decodeField(element) // the original slices may be invalidated below
	var at searchResult
	isNew = true
	if h.names().find(f.Name, &at) {
		old := decodeField(at.element)
		isNew = h.isExpired(old)
		h.removeExpiry(old)
	}
	h.changed = true
	wasLarge := h.elements.large
	h.names().put(&at, element)
	if h.elements.large && !wasLarge {
		h.indexExpiries()
	} else {
		h.addExpiry(f)
	}
	h.updateEncoding(f)
	return isNew
}

// Delete removes a field and reports whether it existed.
func (h *Hash) Delete(name []byte) bool {
	var at searchResult
	if !h.names().find(name, &at) {
		return false
	}
	f := decodeField(at.element)
	existed := !h.isExpired(f)
	h.removeExpiry(f)
	h.changed = true
	h.names().drop(&at)
	return existed
}

// At returns the field at index i in iteration order, and whether it is live. i must be less than StoredLen.
func (h *Hash) At(i int) (Field, bool) {
	f := decodeField(h.elements.at(i))
	return f, !h.isExpired(f)
}

// StoredLen returns the number of stored fields, including expired ones.
func (h *Hash) StoredLen() int { return h.elements.len() }

// LiveIndexes returns the indexes of the fields that have not expired.
func (h *Hash) LiveIndexes() []int {
	indexes, i := make([]int, 0, h.Len()), 0
	h.elements.each(0, func(element []byte) bool {
		if !h.isExpired(decodeField(element)) {
			indexes = append(indexes, i)
		}
		i++
		return true
	})
	return indexes
}

// Each calls f for each live field until f returns false.
func (h *Hash) Each(f func(Field) bool) {
	h.elements.each(0, func(element []byte) bool {
		field := decodeField(element)
		return h.isExpired(field) || f(field)
	})
}

// Scan calls f for about count fields, or until f returns false, and returns the next cursor. A scan starts and ends
// with cursor 0. It visits every field that exists throughout, despite changes between calls.
func (h *Hash) Scan(cursor uint64, count int, f func(Field) bool) (next uint64) {
	return h.names().scan(cursor, count, func(element []byte) bool {
		field := decodeField(element)
		return h.isExpired(field) || f(field)
	})
}

// DropExpired removes up to limit expired fields.
func (h *Hash) DropExpired(limit int) {
	for range min(limit, h.NumExpired()) {
		h.Delete(h.firstExpired())
	}
}

// firstExpired returns a copy of the name of an expired field. There must be one.
func (h *Hash) firstExpired() (name []byte) {
	if h.elements.large {
		h.expiries.Each(0, func(element []byte) bool {
			name = append([]byte{}, element[timeBytes:]...)
			return false
		})
		return name
	}
	h.elements.each(0, func(element []byte) bool {
		f := decodeField(element)
		if !h.isExpired(f) {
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
		h.c.Trees[1] = h.expiries.Root
	}
	h.collection.Save()
}

func expiryKey(at int64, name []byte) []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, timeBytes+len(name)), uint64(at)), name...)
}

// addExpiry records the expiry time of a field that has been added.
func (h *Hash) addExpiry(f Field) {
	if f.ExpireAt == 0 {
		return
	}
	if h.elements.large {
		key := expiryKey(f.ExpireAt, f.Name)
		p, _ := h.expiries.Seek(key)
		h.expiries.Insert(&p, key)
	}
	if h.c.NextExpiry == 0 || f.ExpireAt < h.c.NextExpiry {
		h.c.NextExpiry = f.ExpireAt
	}
}

// removeExpiry removes the expiry time of a field that is about to be removed or replaced.
func (h *Hash) removeExpiry(f Field) {
	if f.ExpireAt == 0 {
		return
	}
	if !h.elements.large {
		h.c.NextExpiry = h.earliestExpiryExcept(f.Name)
		return
	}
	p, _ := h.expiries.Seek(expiryKey(f.ExpireAt, f.Name))
	h.expiries.Remove(&p)
	h.c.NextExpiry = 0
	h.expiries.Each(0, func(element []byte) bool {
		h.c.NextExpiry = int64(binary.BigEndian.Uint64(element))
		return false
	})
}

// earliestExpiryExcept returns the earliest expiry time among the packed fields other than name, or 0 if there is none.
func (h *Hash) earliestExpiryExcept(name []byte) (at int64) {
	h.elements.each(0, func(element []byte) bool {
		f := decodeField(element)
		if f.ExpireAt != 0 && (at == 0 || f.ExpireAt < at) && string(f.Name) != string(name) {
			at = f.ExpireAt
		}
		return true
	})
	return at
}

// indexExpiries builds the expiry index after the hash has been converted to a tree.
func (h *Hash) indexExpiries() {
	h.elements.each(0, func(element []byte) bool {
		h.addExpiry(decodeField(element))
		return true
	})
}
