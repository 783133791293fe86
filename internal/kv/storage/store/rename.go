package store

import "github.com/ringkv/ringkv/internal/kv/cluster/ring"

// Rename moves a value to another key. from must exist and differ from to. The caller must hold the write lock.
//
// A long string is copied only if a snapshot or the other half of a split still shares it, if the new name does not fit into its chunk, or
// if an EventQueue wants it.
func (s *Store) Rename(from, to []byte) {
	it, _ := s.Get(from)
	s.revision++
	s.recordChange(ChangeSet, it.Kind, to, it.Value, it.ExpireAt)
	n, i, r := s.lookup(from)
	if r.isCold() { // the change has needed the value, but it stays cold
		s.set(to, r.storedValue(), r.storedKind(), r.expireAt(), s.revision, false)
		s.deleteKey(from, ChangeDelete, true)
		return
	}
	chunk := s.reusableChunk(s.index.segments[n].slots[i].location(), to)
	value := it.Value
	if chunk != nil {
		value = nil // until the old key has let go of the chunk
	}
	s.set(to, value, it.Kind, it.ExpireAt, s.revision, false)
	s.keepingValue(from, to, it, func() { s.deleteKey(from, ChangeDelete, true) })
	if chunk != nil {
		s.takeChunk(to, chunk)
	}
}

// reusableChunk returns the memory of the record at l if that is a long string to which another key can be written in place.
func (s *Store) reusableChunk(l location, key []byte) []byte {
	r, data := s.arena.record(l), s.arena.chunks[l.chunk()].data
	if !r.hasKeyLast() || r.kind() != String || s.isPinned(l.chunk()) || s.partial != nil {
		return nil
	}
	if recordSize(len(key), r.valueLen(), true) > cap(data) {
		return nil
	}
	return data
}

// takeChunk gives a key the string in a chunk that has just been freed. The key keeps its version and expiry time.
func (s *Store) takeChunk(key, chunk []byte) {
	n, i, old := s.lookup(key)
	e, value := s.index.segments[n].slots[i], record(chunk).storedValue()
	l, r := s.arena.reuse(chunk, recordSize(len(key), len(value), true), ring.Slot(key), s.index.epoch)
	r.put(key, value, String, old.expireAt(), old.version())
	s.arena.addToTally(l, r)
	s.index.writable(n).slots[i] = makeEntry(e.tag(), l, e.expires())
	s.release(e.location(), old)
}

// reuse is like allocate for a record that gets a chunk of its own, with the memory of a freed one.
func (a *arena) reuse(data []byte, size int, slot uint16, epoch uint32) (location, record) {
	n := a.vacantNumber()
	a.chunks[n] = chunk{data: data[:0], epoch: epoch, minSlot: slot, maxSlot: slot, group: uint8(a.groups.of(slot))}
	a.allocated += int64(cap(data))
	l := makeLocation(n, 0)
	return l, a.resize(l, size)
}
