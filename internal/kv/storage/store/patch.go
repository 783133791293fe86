package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Patch replaces the bytes of a string from Offset on.
type Patch struct {
	Offset int
	Bytes  []byte
}

// PatchString pads the string at key with zeros to at least length bytes and applies the patches, which must fit and must not alias
// the store's memory. The key must exist. The effect is that of Set with the resulting value and the key's expiry time.
//
// A long string is changed in place, at a cost that does not depend on its length. It is copied only if a snapshot or the other
// half of a split still shares it, if it outgrows its chunk, or if an EventQueue wants it. The caller must hold the write lock.
func (s *Store) PatchString(key []byte, length int, patches ...Patch) {
	_, _, r := s.lookup(key)
	old := r.item()
	if old.IsCold() {
		old = s.Tiering.coldItem(r)
	}
	length = max(length, len(old.Value))
	if r.valueLen() <= largeRecord || r.isCold() || slices.ContainsFunc(s.Feed.queues, func(q *EventQueue) bool { return q.wants(key) }) {
		value := slices.Grow(s.scratch[:0], length)[:length]
		clear(value[copy(value, old.Value):])
		applyPatches(value, patches)
		if s.Set(key, value, old.ExpireAt); cap(value) <= maxScratchBytes {
			s.scratch = value
		}
		return
	}
	s.revision++
	s.announce(Change{Kind: ChangeSet, Key: key, ExpireAt: old.ExpireAt}, ring.Range{})
	if s.undo != nil {
		s.undo.savePatches(key, old, patches)
	}
	s.Feed.keep(ChangeSet, String, key, s.patchLarge(key, length, patches, s.revision), old.ExpireAt)
}

func applyPatches(value []byte, patches []Patch) {
	for _, p := range patches {
		copy(value[p.Offset:], p.Bytes)
	}
}

// spareDivisor determines the spare capacity of a growing string's chunk, so that appending costs constant amortized time.
const spareDivisor = 32

// patchLarge sets the length and version of a string that has a chunk of its own, applies the patches, and returns the value.
func (s *Store) patchLarge(key []byte, length int, patches []Patch, version uint64) []byte {
	hash := wyhash.Sum64(key, s.seed)
	n, i, r := s.find(key, hash)
	e := s.index.segments[n].slots[i]
	l, before := e.location(), r.valueLen()
	size := recordSize(len(key), length, r.hasExpiryField())
	if s.isPinned(l.chunk()) || size > cap(s.arena.chunks[l.chunk()].data) {
		capacity := max(size, r.size())
		if length > before {
			capacity += size / spareDivisor
		}
		to, copied := s.arena.allocate(capacity&^7, ring.Slot(key), false, s.index.epoch)
		copy(copied, r[:r.size()])
		s.arena.addToTally(to, copied)
		s.index.writable(n).slots[i] = makeEntry(e.tag(), to, e.expires())
		s.release(l, r)
		l = to
	}
	r = s.arena.resize(l, size)
	r.setLengthAndVersion(key, length, version)
	value := r.item().Value
	clear(value[min(before, length):])
	applyPatches(value, patches)
	return value
}

// resize changes the size of a record that has a chunk of its own, within the chunk's capacity.
func (a *arena) resize(l location, size int) record {
	c := &a.chunks[l.chunk()]
	growth := int64(size - len(c.data))
	c.data, c.live = c.data[:size], int32(size>>3)
	a.used, a.live = a.used+growth, a.live+growth
	return c.data
}

// priorBytes undoes a PatchString of a long string.
type priorBytes struct {
	length  int
	version uint64
	patches []Patch
}

// savePatches saves the bytes that patches are about to replace.
func (l *undoLog) savePatches(key []byte, old Item, patches []Patch) {
	if l.isSaved(key, old.Version) {
		return
	}
	prior := &priorBytes{length: len(old.Value), version: old.Version}
	for _, p := range patches {
		if p.Offset < len(old.Value) {
			replaced := old.Value[p.Offset:min(p.Offset+len(p.Bytes), len(old.Value))]
			prior.patches = append(prior.patches, Patch{p.Offset, slices.Clone(replaced)})
		}
	}
	l.keys = append(l.keys, priorKey{name: slices.Clone(key), bytes: prior})
	l.markPatched(string(key))
}

func (l *undoLog) markPatched(key string) {
	if l.patched == nil {
		l.patched = map[string]bool{}
	}
	l.patched[key] = true
}
