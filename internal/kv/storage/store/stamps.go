package store

import (
	"crypto/rand"
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Stamp identifies a moment in the life of one Store. It means nothing to another replica, or after a restart, because a revision can
// be used again once writes have been lost. No store has the zero Stamp.
type Stamp struct{ Store, Revision, Removals uint64 }

// Precedes reports whether both stamps are from one store, and s is the earlier one.
func (s Stamp) Precedes(other Stamp) bool {
	return s.Store == other.Store && (s.Removals < other.Removals || s.Removals == other.Removals && s.Revision < other.Revision)
}

// maxRemovals is the number of deleted keys that Stamps remembers.
const maxRemovals = 1024

// Stamps tells a reader whether a key may have changed since a Stamp. The version answers that for a key that exists, so Stamps only has to
// remember the latest deletions. Unlike SetSince, it notices the deletion of a key that was set earlier. It is not replicated, so no
// write may depend on it. Its methods need the read lock.
type Stamps struct {
	keys     *table
	revision *uint64

	id       uint64
	removals uint64               // counts deletions and resets, even those that were rolled back
	resetAt  uint64               // removals, as of the last reset
	removed  *[maxRemovals]uint32 // key hashes, indexed by removals; nil until the first deletion
}

func newStamps() Stamps {
	var id [8]byte
	_, _ = rand.Read(id[:]) // it never fails
	return Stamps{id: binary.LittleEndian.Uint64(id[:]) | 1}
}

// Now returns the stamp of the current state.
func (st *Stamps) Now() Stamp { return Stamp{st.id, *st.revision, st.removals} }

// Head is like Store.Head, but reports whether the key may have been set or deleted since a stamp. It errs only if the stamp is from
// another store, if a flush or a similar change has come since, or, for a missing key, if over maxRemovals keys were deleted since.
func (st *Stamps) Head(key []byte, since Stamp) (it Item, mayHaveChanged bool) {
	hash := wyhash.Sum64(key, st.keys.seed)
	_, _, r := st.keys.find(key, hash)
	if r != nil {
		it = r.item()
	}
	switch {
	case since.Store != st.id || since.Removals < st.resetAt:
		return it, true
	case r != nil:
		return it, it.Version > since.Revision
	}
	return it, st.wasRemoved(uint32(hash), st.removals-since.Removals)
}

// wasRemoved reports whether a key may be among the last n that were deleted.
func (st *Stamps) wasRemoved(hash uint32, n uint64) bool {
	end := st.removals % maxRemovals
	switch {
	case n == 0:
		return false
	case n > maxRemovals:
		return true
	case n <= end:
		return slices.Contains(st.removed[end-n:end], hash)
	}
	return slices.Contains(st.removed[:end], hash) || slices.Contains(st.removed[maxRemovals-(n-end):], hash)
}

func (st *Stamps) recordRemoval(hash uint64) {
	if st.removed == nil {
		st.removed = new([maxRemovals]uint32)
	}
	st.removed[st.removals%maxRemovals] = uint32(hash)
	st.removals++
}

// reset records that keys may have come or gone without a new version or a removal.
func (st *Stamps) reset() {
	st.removals++
	st.resetAt = st.removals
}
