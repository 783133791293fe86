package valuetype

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var listType = Type{
	Kind: store.List, Name: "list", JSONName: "list", Format: formats.Collections, EventClass: 'l', WriteEvent: "rpush",
	Encoding: func(c *command.Context, key []byte, it store.Item) string {
		v := keyspace.OpenList(c.Store, key, it)
		return v.EncodingBySettings()
	},
	AppendRDB: appendList, Restore: restoreList,
	Parts: ValuePart, Ordered: true, Writable: true,
	Open: func(c *command.Context, key []byte, it store.Item) Collection {
		return &list{keyspace.OpenList(c.Store, key, it)}
	},
	Commands: Commands{
		Length: []string{"llen"}, Read: []string{"lrange", "0", "-1"}, Put: []string{"rpush", ""},
		Delete: []string{"lpop"}, Increment: []string{"lset", "0", ""},
	},
}

func appendList(dst []byte, c *command.Context, key []byte, it store.Item, limit int) []byte {
	l, from := keyspace.OpenList(c.Store, key, it), len(dst)
	dst = rdb.Begin(dst, store.List, l.Len())
	l.Each(0, func(element []byte) bool {
		dst = rdb.AppendString(dst, element)
		return len(dst)-from <= limit
	})
	return dst
}

func restoreList(c *command.Context, key, payload []byte, expireAt int64) bool {
	return restoreCollection(c, key, payload, expireAt, func() bool {
		l := keyspace.OpenList(c.Store, key, store.Item{})
		rdb.Read(payload, func(e rdb.Element) { l.Insert(l.Len(), e.Name) })
		l.Save()
		return true
	})
}

type list struct{ keyspace.List }

func (l *list) EachElement(from int, f func(Element) bool) {
	l.Each(from, func(value []byte) bool { return f(Element{Value: value}) })
}

func (l *list) RemoveElements(from, n int) { l.Remove(from, n) }
