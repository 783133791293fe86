package valuetype

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var hashType = Type{
	Kind: store.Hash, Name: "hash", JSONName: "hash", Format: formats.Collections, EventClass: 'h', WriteEvent: "hset",
	Encoding: func(c *command.Context, key []byte, it store.Item) string {
		v := keyspace.OpenHash(c.Store, key, it, c.Now)
		return v.EncodingBySettings()
	},
	AppendRDB: appendHash, Restore: restoreHash,
	Parts: NamePart | ValuePart | ExpiryPart, Writable: true,
	Open: func(c *command.Context, key []byte, it store.Item) Collection {
		return &hash{keyspace.OpenHash(c.Store, key, it, c.Now)}
	},
	Commands: Commands{
		Length: []string{"hlen"}, Read: []string{"hgetall"}, Put: []string{"hset", "", ""},
		Delete: []string{"hdel", ""}, Increment: []string{"hincrby", "", "1"},
	},
}

func appendHash(dst []byte, c *command.Context, key []byte, it store.Item, limit int) []byte {
	h, from := keyspace.OpenHash(c.Store, key, it, c.Now), len(dst)
	n, first := 0, int64(math.MaxInt64)
	h.Each(func(f keyspace.Field) bool {
		n++
		if f.ExpireAt != 0 {
			first = min(first, f.ExpireAt)
		}
		return true
	})
	times := first != math.MaxInt64
	if times {
		dst = rdb.BeginHashWithTTLs(dst, first, n)
	} else {
		dst = rdb.Begin(dst, store.Hash, n)
	}
	h.Each(func(f keyspace.Field) bool {
		if times {
			dst = rdb.AppendFieldTTL(dst, f.ExpireAt, first)
		}
		dst = rdb.AppendString(rdb.AppendString(dst, f.Name), f.Value)
		return len(dst)-from <= limit
	})
	return dst
}

func restoreHash(c *command.Context, key, payload []byte, expireAt int64) bool {
	return restoreCollection(c, key, payload, expireAt, func() bool {
		h := keyspace.OpenHash(c.Store, key, store.Item{}, c.Now)
		rdb.Read(payload, func(e rdb.Element) {
			if e.ExpireAt == 0 || e.ExpireAt > c.Now {
				h.Put(keyspace.Field{Name: e.Name, Value: e.Value, ExpireAt: e.ExpireAt})
			}
		})
		h.Save()
		return h.Exists()
	})
}

type hash struct{ keyspace.Hash }

func (h *hash) Element(name []byte) (Element, bool) {
	f, ok := h.Get(name)
	return fieldElement(f), ok
}

func (h *hash) PutElement(e *Element) bool {
	return h.Put(keyspace.Field{Name: e.Name, Value: e.Value, ExpireAt: e.ExpireAt})
}

func (h *hash) RemoveElement(name []byte) bool { return h.Delete(name) }

func (h *hash) ScanElements(cursor uint64, f func(Element)) uint64 {
	return h.Scan(cursor, 1, func(field keyspace.Field) bool {
		f(fieldElement(field))
		return true
	})
}

func fieldElement(f keyspace.Field) Element {
	return Element{Name: f.Name, Value: f.Value, ExpireAt: f.ExpireAt}
}
