package valuetype

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var setType = Type{
	Kind: store.Set, Name: "set", JSONName: "set", Format: formats.Collections, EventClass: 's', WriteEvent: "sadd",
	Encoding: func(c *command.Context, key []byte, it store.Item) string {
		v := keyspace.OpenSet(c.Store, key, it)
		return v.EncodingBySettings()
	},
	AppendRDB: appendSet, Restore: restoreSet,
	Parts: NamePart, Writable: true,
	Open: func(c *command.Context, key []byte, it store.Item) Collection {
		return &set{keyspace.OpenSet(c.Store, key, it)}
	},
	Commands: Commands{
		Length: []string{"scard"}, Read: []string{"smembers"}, Put: []string{"sadd", ""},
		Delete: []string{"srem", ""}, Increment: []string{"sadd", ""},
	},
}

func appendSet(dst []byte, c *command.Context, key []byte, it store.Item, limit int) []byte {
	s, from := keyspace.OpenSet(c.Store, key, it), len(dst)
	dst = rdb.Begin(dst, store.Set, s.Len())
	s.Each(0, func(member []byte) bool {
		dst = rdb.AppendString(dst, member)
		return len(dst)-from <= limit
	})
	return dst
}

func restoreSet(c *command.Context, key, payload []byte, expireAt int64) bool {
	return restoreCollection(c, key, payload, expireAt, func() bool {
		s := keyspace.OpenSet(c.Store, key, store.Item{})
		rdb.Read(payload, func(e rdb.Element) { s.Add(e.Name) })
		s.Save()
		return true
	})
}

type set struct{ keyspace.Set }

func (s *set) Element(name []byte) (Element, bool) { return Element{Name: name}, s.Has(name) }
func (s *set) PutElement(e *Element) bool          { return s.Add(e.Name) }
func (s *set) RemoveElement(name []byte) bool      { return s.Remove(name) }
func (s *set) ScanElements(cursor uint64, f func(Element)) uint64 {
	return s.Scan(cursor, 1, func(member []byte) bool {
		f(Element{Name: member})
		return true
	})
}
