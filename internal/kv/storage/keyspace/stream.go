package keyspace

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Stream is the accessor for a stream: its entries in ID order and the state of its consumer groups. Unlike other
// collections, an empty stream still exists.
//
// The key's record starts with a head element, which holds counters (see appendNumber) and the field names that most
// entries share. The remaining elements are, in this order:
//
//	0 ...             consumer groups and producers; see stream_group.go and stream_idempotency.go
//	ID 0 values       an entry with the shared field names
//	ID n fields       an entry with n other fields, as names and values
type Stream struct {
	collection
	state StreamState
	// length is the number of entries. lastNumber is the last number assigned to a group or consumer.
	length, lastNumber uint64
	names              tree.Elements // the shared field names
}

// StreamState is the metadata of a stream.
type StreamState struct {
	// Last is the highest ID ever assigned, and Deleted the highest ID that was explicitly deleted.
	Last, Deleted ID
	// Added is the number of entries ever added.
	Added uint64
}

// maxCommonNames limits the size of the shared field names, because the head is rewritten on every change.
const maxCommonNames = 128

// OpenStream opens a key that holds a stream, or does not exist.
func OpenStream(st *store.Store, key []byte, it store.Item) (s Stream) {
	s.open(st, key, store.Stream, it)
	if s.exists {
		head, next := s.c.Packed.At(0)
		s.elements.packed = s.c.Packed[next:]
		s.readHead(head)
	}
	return s
}

func (s *Stream) readHead(head []byte) {
	b := numberReader(head)
	s.length, s.lastNumber = b.next(), b.next()
	s.state = StreamState{Last: b.id(), Deleted: b.id(), Added: b.next()}
	s.names = tree.Elements(b)
}

func (s *Stream) appendHead(b []byte) []byte {
	b = appendNumber(appendNumber(b, s.length), s.lastNumber)
	b = appendID(appendID(b, s.state.Last), s.state.Deleted)
	return append(appendNumber(b, s.state.Added), s.names...)
}

// Save writes the modifications to the store.
func (s *Stream) Save() {
	if !s.changed {
		return
	}
	var buf [64 + maxCommonNames]byte
	head := s.appendHead(buf[:0])
	packed := make(tree.Elements, 0, tree.ElementSize(len(head))+len(s.elements.packed))
	s.c.Packed = append(tree.AppendElement(packed, head), s.elements.packed...)
	s.c.Trees[0] = s.elements.tree.Root
	s.st.Put(s.key, s.kind, &s.c, s.expireAt)
	s.exists, s.changed = true, false
}

// Discard frees a new stream that was never saved.
func (s *Stream) Discard() { s.elements.remove(0, s.elements.len()) }

// Len returns the number of entries.
func (s *Stream) Len() int { return int(s.length) }

// StoredLen returns the number of stored elements, including consumer group state.
func (s *Stream) StoredLen() int { return s.elements.len() }

// NumGroupsAndConsumers returns the number of groups and consumers ever created.
func (s *Stream) NumGroupsAndConsumers() int { return int(s.lastNumber) }

// State returns the stream's metadata.
func (s *Stream) State() StreamState { return s.state }

// SetState replaces the stream's metadata. The stream need not exist yet.
func (s *Stream) SetState(state StreamState) { s.state, s.changed = state, true }

// StreamEntry is an entry of a stream. It aliases the store's memory.
type StreamEntry struct {
	ID ID
	// Fields is the number of fields.
	Fields int
	names  tree.Elements // the shared field names, or nil if body holds names too
	body   tree.Elements
}

// Each calls f for each field.
func (e *StreamEntry) Each(f func(name, value []byte)) {
	var name, value []byte
	for names, at, offset := e.names, 0, 0; offset < len(e.body); {
		if names == nil {
			name, offset = e.body.At(offset)
		} else {
			name, at = names.At(at)
		}
		value, offset = e.body.At(offset)
		f(name, value)
	}
}

func (s *Stream) entry(element []byte) StreamEntry {
	b := numberReader(element)
	e := StreamEntry{ID: b.id(), Fields: int(b.next())}
	if e.Fields == 0 {
		e.names, e.Fields = s.names, s.names.Len()
	}
	e.body = tree.Elements(b)
	return e
}

// Add appends an entry. id must be greater than every ID assigned before. fields alternates names and values.
func (s *Stream) Add(id ID, fields [][]byte) {
	if s.length == 0 {
		s.names = commonNames(fields)
	}
	size := 32
	for _, f := range fields {
		size += tree.ElementSize(len(f))
	}
	element := appendID(make([]byte, 0, size), id)
	if s.hasCommonNames(fields) {
		element = appendNumber(element, 0)
		for i := 1; i < len(fields); i += 2 {
			element = tree.AppendElement(element, fields[i])
		}
	} else {
		element = appendNumber(element, uint64(len(fields)/2))
		for _, f := range fields {
			element = tree.AppendElement(element, f)
		}
	}
	s.elements.insert(s.elements.len(), element)
	s.length++
	s.state.Added++
	s.state.Last, s.changed = id, true
}

func commonNames(fields [][]byte) (names tree.Elements) {
	for i := 0; i < len(fields); i += 2 {
		if len(names)+tree.ElementSize(len(fields[i])) > maxCommonNames {
			return nil
		}
		names = tree.AppendElement(names, fields[i])
	}
	return names
}

func (s *Stream) hasCommonNames(fields [][]byte) bool {
	offset := 0
	for i := 0; i < len(fields); i += 2 {
		if offset == len(s.names) {
			return false
		}
		var name []byte
		if name, offset = s.names.At(offset); !bytes.Equal(name, fields[i]) {
			return false
		}
	}
	return offset == len(s.names)
}

// first returns the element index of the first entry.
func (s *Stream) first() int { return s.elements.len() - int(s.length) }

// seek returns the element index at which id is or would be, and the entry's element if it exists.
func (s *Stream) seek(id ID) (rank int, element []byte) {
	var buf [20]byte
	return prefixIndex{&s.elements}.seek(appendID(buf[:0], id))
}

// Get returns the entry with the given ID and whether it exists.
func (s *Stream) Get(id ID) (e StreamEntry, exists bool) {
	if _, element := s.seek(id); element != nil {
		return s.entry(element), true
	}
	return StreamEntry{}, false
}

// CountBefore returns the number of entries with an ID less than id, or less than or equal to it if orEqual is set.
func (s *Stream) CountBefore(id ID, orEqual bool) int {
	rank, element := s.seek(id)
	if orEqual && element != nil {
		rank++
	}
	return rank - s.first()
}

// Each calls f for each entry with an ID of at least from, until f returns false.
func (s *Stream) Each(from ID, f func(*StreamEntry) bool) {
	rank, _ := s.seek(from)
	s.elements.each(rank, func(element []byte) bool {
		e := s.entry(element)
		return f(&e)
	})
}

// EachFrom is like Each but starts at the entry with index i.
func (s *Stream) EachFrom(i int, f func(*StreamEntry) bool) {
	s.elements.each(s.first()+i, func(element []byte) bool {
		e := s.entry(element)
		return f(&e)
	})
}

// EachBack is like Each but iterates backward over the entries with an ID of at most from.
func (s *Stream) EachBack(from ID, f func(*StreamEntry) bool) {
	left := s.CountBefore(from, true)
	if left == 0 {
		return
	}
	s.elements.eachBack(s.first()+left-1, func(element []byte) bool {
		left--
		e := s.entry(element)
		return f(&e) && left > 0
	})
}

// First returns the ID of the first entry, or 0-0 if there is none.
func (s *Stream) First() (id ID) {
	s.Each(ID{}, func(e *StreamEntry) bool {
		id = e.ID
		return false
	})
	return id
}

// LastEntryID returns the ID of the last entry, or 0-0 if there is none. It may be less than the highest ID ever assigned.
func (s *Stream) LastEntryID() (id ID) {
	s.EachBack(MaxID, func(e *StreamEntry) bool {
		id = e.ID
		return false
	})
	return id
}

// Delete removes an entry and reports whether it existed.
func (s *Stream) Delete(id ID) bool {
	existed := s.Trim(id)
	if existed && id.Compare(s.state.Deleted) > 0 {
		s.state.Deleted = id
	}
	return existed
}

// Trim is like Delete, but does not raise StreamState.Deleted.
func (s *Stream) Trim(id ID) bool {
	var buf [20]byte
	if !(prefixIndex{&s.elements}).remove(appendID(buf[:0], id)) {
		return false
	}
	s.length--
	s.changed = true
	return true
}

// DropFirst removes the first n entries, which must exist.
func (s *Stream) DropFirst(n int) {
	if n > 0 {
		s.elements.remove(s.first(), n)
		s.length -= uint64(n)
		s.changed = true
	}
}
