package operations

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// collection is the interface common to all collection types. Elements obtained from it alias the store's memory and
// are valid until the next change.
type collection interface {
	Len() int
	Save()
}

// named is a collection whose elements have names, which is every type except list.
type named interface {
	collection
	get(name []byte) (Element, bool)
	put(e *Element) (isNew bool)
	remove(name []byte) bool
	// scan calls f for the next elements at cursor and returns the next cursor. A scan starts and ends with 0.
	scan(cursor uint64, f func(Element)) (next uint64)
}

// ordered is a collection whose elements have indexes: a list, sorted set or stream.
type ordered interface {
	collection
	each(from int, f func(Element) bool)
	cut(from, n int)
}

// open opens the collection at key, or an empty one of the given kind if the key does not exist.
func open(c *command.Context, key []byte, kind store.Kind, it store.Item) collection {
	switch kind {
	case store.Hash:
		return &hash{keyspace.OpenHash(c.Store, key, it, c.Now)}
	case store.List:
		return &list{keyspace.OpenList(c.Store, key, it)}
	case store.Set:
		return &set{keyspace.OpenSet(c.Store, key, it)}
	case store.Stream:
		return &stream{keyspace.OpenStream(c.Store, key, it)}
	default:
		return &sortedSet{keyspace.OpenSortedSet(c.Store, key, it)}
	}
}

type hash struct{ keyspace.Hash }

func (h *hash) get(name []byte) (Element, bool) {
	f, ok := h.Get(name)
	return fieldElement(f), ok
}

func (h *hash) put(e *Element) bool {
	return h.Put(keyspace.Field{Name: e.Name, Value: e.Value, ExpireAt: e.ExpireAt})
}

func (h *hash) remove(name []byte) bool { return h.Delete(name) }

func (h *hash) scan(cursor uint64, f func(Element)) uint64 {
	return h.Scan(cursor, 1, func(field keyspace.Field) bool {
		f(fieldElement(field))
		return true
	})
}

func fieldElement(f keyspace.Field) Element {
	return Element{Name: f.Name, Value: f.Value, ExpireAt: f.ExpireAt}
}

type list struct{ keyspace.List }

func (l *list) each(from int, f func(Element) bool) {
	l.Each(from, func(value []byte) bool { return f(Element{Value: value}) })
}

func (l *list) cut(from, n int) { l.Remove(from, n) }

type set struct{ keyspace.Set }

func (s *set) get(name []byte) (Element, bool) { return Element{Name: name}, s.Has(name) }
func (s *set) put(e *Element) bool             { return s.Add(e.Name) }
func (s *set) remove(name []byte) bool         { return s.Remove(name) }
func (s *set) scan(cursor uint64, f func(Element)) uint64 {
	return s.Scan(cursor, 1, func(member []byte) bool {
		f(Element{Name: member})
		return true
	})
}

type sortedSet struct{ keyspace.SortedSet }

func (s *sortedSet) get(name []byte) (Element, bool) {
	score, ok := s.Score(name)
	return Element{Name: name, Score: score}, ok
}

func (s *sortedSet) put(e *Element) (isNew bool) {
	s.Update(e.Name, func(_ float64, exists bool) (float64, bool) {
		isNew = !exists
		return e.Score, true
	})
	return isNew
}

func (s *sortedSet) remove(name []byte) bool { return s.Remove(name) }
func (s *sortedSet) scan(cursor uint64, f func(Element)) uint64 {
	return s.Scan(cursor, 1, func(member []byte, score float64) bool {
		f(Element{Name: member, Score: score})
		return true
	})
}

func (s *sortedSet) each(from int, f func(Element) bool) {
	s.Each(from, func(member []byte, score float64) bool { return f(Element{Name: member, Score: score}) })
}

func (s *sortedSet) cut(from, n int) { s.RemoveRange(from, n) }

// stream adapts a stream, using entry IDs as names. Entries can be read and deleted here, but only XADD adds them.
type stream struct{ keyspace.Stream }

func entryElement(e *keyspace.StreamEntry) Element {
	var fields []byte
	e.Each(func(name, value []byte) {
		fields = appendElement(fields, store.String, &Element{Name: name, Value: value})
	})
	return Element{Name: e.ID.Append(nil), Value: fields}
}

func (s *stream) get(name []byte) (Element, bool) {
	id, ok := keyspace.ParseID(name)
	e, exists := s.Get(id)
	if !ok || !exists {
		return Element{}, false
	}
	return entryElement(&e), true
}

func (*stream) put(*Element) bool { return false }

func (s *stream) remove(name []byte) bool {
	id, ok := keyspace.ParseID(name)
	return ok && s.Delete(id)
}

func (s *stream) scan(cursor uint64, f func(Element)) (next uint64) {
	s.each(int(cursor), func(e Element) bool {
		f(e)
		next = cursor + 1
		return false
	})
	if int(next) >= s.Len() {
		return 0
	}
	return next
}

func (s *stream) each(from int, f func(Element) bool) {
	s.EachFrom(from, func(e *keyspace.StreamEntry) bool { return f(entryElement(e)) })
}

func (s *stream) cut(from, n int) {
	var ids []keyspace.ID
	s.EachFrom(from, func(e *keyspace.StreamEntry) bool {
		if len(ids) < n {
			ids = append(ids, e.ID)
		}
		return len(ids) < n
	})
	for _, id := range ids {
		s.Delete(id)
	}
}

// page collects the elements of a reply, up to a count and an approximate size.
type page struct {
	kind        store.Kind
	left, bytes int
	strict      bool // the size limit also applies to the first element
	rejected    bool // an element was rejected for its size
	elements    []byte
}

func newPage(kind store.Kind, count, bytes int) *page {
	return &page{kind: kind, left: count, bytes: bytes}
}

// full reports whether the page has reached one of its limits.
func (p *page) full() bool { return p.left <= 0 || p.bytes <= 0 }

// fits reports whether e may be added. Unless the page is strict, the first element may exceed the size limit.
func (p *page) fits(e *Element) bool {
	isShort := e.size() <= p.bytes || len(p.elements) == 0 && !p.strict
	p.rejected = p.rejected || !isShort
	return p.left > 0 && isShort
}

func (p *page) add(e Element) {
	p.left--
	p.bytes -= e.size()
	p.elements = appendElement(p.elements, p.kind, &e)
}

// clone returns a copy of e that remains valid when the store changes.
func (e Element) clone() Element {
	e.Name, e.Value = bytes.Clone(e.Name), bytes.Clone(e.Value)
	return e
}
