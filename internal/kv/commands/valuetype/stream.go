package valuetype

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var streamType = Type{
	Kind: store.Stream, Name: "stream", JSONName: "stream", Format: formats.Streams, EventClass: 't', WriteEvent: "xadd",
	Encoding:  func(*command.Context, []byte, store.Item) string { return "stream" },
	AppendRDB: appendStream, Restore: restoreStream,
	Parts: NamePart | FieldsPart, Ordered: true,
	Open: func(c *command.Context, key []byte, it store.Item) Collection {
		return &stream{keyspace.OpenStream(c.Store, key, it)}
	},
	Commands: Commands{
		Length: []string{"xlen"}, Read: []string{"xrange", "-", "+"}, Put: []string{"xadd", "*", "", ""},
		Delete: []string{"xdel", "0-1"}, Increment: []string{"xadd", "*", "", ""},
	},
}

func appendStream(dst []byte, c *command.Context, key []byte, it store.Item, limit int) []byte {
	s := keyspace.OpenStream(c.Store, key, it)
	return rdb.AppendStream(dst, &s, limit)
}

func restoreStream(c *command.Context, key, payload []byte, expireAt int64) bool {
	s := keyspace.OpenStream(c.Store, key, store.Item{})
	read := rdb.ReadStream
	if !c.Allows(formats.Redis8) {
		read = rdb.ReadLegacyStream
	}
	if !read(payload[0], payload[1:], &s) {
		s.Discard()
		return false
	}
	if hasPassed(c, expireAt) {
		s.Discard()
		c.Store.Delete(key)
		return true
	}
	s.Save()
	if expireAt != 0 {
		c.Store.SetExpiry(key, expireAt)
	}
	return true
}

// stream adapts a stream, using entry IDs as names. Entries can be read and deleted here, but only XADD adds them.
type stream struct{ keyspace.Stream }

func entryElement(e *keyspace.StreamEntry) Element {
	var fields []byte
	e.Each(func(name, value []byte) {
		fields = fieldParts.Append(fields, &Element{Name: name, Value: value})
	})
	return Element{Name: e.ID.Append(nil), Value: fields}
}

func (s *stream) Element(name []byte) (Element, bool) {
	id, ok := keyspace.ParseID(name)
	e, exists := s.Get(id)
	if !ok || !exists {
		return Element{}, false
	}
	return entryElement(&e), true
}

func (*stream) PutElement(*Element) bool { return false }

func (s *stream) RemoveElement(name []byte) bool {
	id, ok := keyspace.ParseID(name)
	return ok && s.Delete(id)
}

func (s *stream) ScanElements(cursor uint64, f func(Element)) (next uint64) {
	s.EachElement(int(cursor), func(e Element) bool {
		f(e)
		next = cursor + 1
		return false
	})
	if int(next) >= s.Len() {
		return 0
	}
	return next
}

func (s *stream) EachElement(from int, f func(Element) bool) {
	s.EachFrom(from, func(e *keyspace.StreamEntry) bool { return f(entryElement(e)) })
}

func (s *stream) RemoveElements(from, n int) {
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
