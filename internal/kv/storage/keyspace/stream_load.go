package keyspace

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// LoadStream returns a stream initialized from the head element of a snapshot record. Pass the remaining elements to
// Load.
func LoadStream(head []byte) Stream {
	s := OpenStream(store.New(0), nil, store.Item{})
	s.readHead(append([]byte{}, head...))
	return s
}

// Load consumes the next element. An entry is returned and not retained. Consumer group state is retained, so the
// stream's groups are complete after the last element.
func (s *Stream) Load(element []byte) (e StreamEntry, isEntry bool) {
	if element[0] != 0 {
		return s.entry(element), true
	}
	s.elements.insert(s.elements.len(), element)
	return StreamEntry{}, false
}
