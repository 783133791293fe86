package keyspace

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// Set is the accessor for a set. Its Mark records the Redis encoding; see Encoding.
type Set struct{ collection }

// OpenSet opens a key that holds a set, or does not exist.
func OpenSet(st *store.Store, key []byte, it store.Item) (s Set) {
	s.open(st, key, store.Set, it)
	return s
}

func (s *Set) names() nameIndex { return nameIndex{&s.elements} }

// Len returns the number of members.
func (s *Set) Len() int { return s.elements.len() }

// Has reports whether member is in the set.
func (s *Set) Has(member []byte) bool {
	var f searchResult
	return s.names().find(member, &f)
}

// Add adds a member and reports whether it is new. member may alias the memory of other keys, but not of this set.
func (s *Set) Add(member []byte) bool {
	var f searchResult
	if s.names().find(member, &f) {
		return false
	}
	s.changed = true
	s.names().put(&f, member)
	s.updateEncoding(member)
	return true
}

// Remove removes a member and reports whether it existed.
func (s *Set) Remove(member []byte) bool {
	var f searchResult
	if !s.names().find(member, &f) {
		return false
	}
	s.changed = true
	s.names().drop(&f)
	return true
}

// At returns the member at index i in iteration order. i must be in range.
func (s *Set) At(i int) []byte { return s.elements.at(i) }

// RemoveAt removes the member at index i, which must be in range.
func (s *Set) RemoveAt(i int) {
	s.changed = true
	s.elements.remove(i, 1)
}

// Each calls f for each member from index i onward until f returns false.
func (s *Set) Each(i int, f func(member []byte) bool) { s.elements.each(i, f) }

// Scan calls f for about count members, or until f returns false, and returns the next cursor. A scan starts and ends
// with cursor 0. It visits every member that exists throughout, despite changes between calls.
func (s *Set) Scan(cursor uint64, count int, f func(member []byte) bool) (next uint64) {
	return s.names().scan(cursor, count, f)
}
