package valuetype

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Tools recognize a filter by the name of Redis's module type. Payloads have a different module type; see rdb.AppendBloom.
var bloomType = Type{
	Kind: store.Bloom, Name: "MBbloom--", JSONName: "bloom", Format: formats.BloomFilters, EventClass: 'd', WriteEvent: "bf.add",
	Encoding:  func(*command.Context, []byte, store.Item) string { return "raw" },
	AppendRDB: appendBloom, Restore: restoreBloom, Value: bloomValue,
	Commands: Commands{Read: []string{"bf.exists", "item"}},
}

func bloomValue(c *command.Context, key []byte, it store.Item) []byte {
	f := keyspace.OpenBloom(c.Store, key, it)
	return bytes.Join(f.Parts(), nil)
}

func appendBloom(dst []byte, c *command.Context, key []byte, it store.Item, _ int) []byte {
	f := keyspace.OpenBloom(c.Store, key, it)
	return rdb.AppendBloom(dst, f.Parts())
}

func restoreBloom(c *command.Context, key, payload []byte, expireAt int64) bool {
	encoded, ok := rdb.ReadModuleString(payload, store.Bloom)
	head, blocks, err := bloom.Decode(encoded)
	switch {
	case !ok || err != nil || !c.Allows(formats.BloomFilters):
		return false
	case hasPassed(c, expireAt):
		c.Store.Delete(key)
	default:
		f := keyspace.OpenBloom(c.Store, key, store.Item{ExpireAt: expireAt})
		f.Create(head, blocks...)
		f.Save()
	}
	return true
}
