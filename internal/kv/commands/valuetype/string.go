package valuetype

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var stringType = Type{
	Kind: store.String, Name: "string", JSONName: "string", Format: formats.Base, EventClass: '$', WriteEvent: "set",
	Encoding: stringEncoding, AppendRDB: appendString, Restore: restoreString,
}

// embeddedBytes is the maximum length of a string that Redis encodes as embstr.
const embeddedBytes = 44

func stringEncoding(_ *command.Context, _ []byte, it store.Item) string {
	_, integer := command.ParseInt(it.Value)
	switch {
	case integer:
		return "int"
	case len(it.Value) <= embeddedBytes:
		return "embstr"
	}
	return "raw"
}

func appendString(dst []byte, _ *command.Context, _ []byte, it store.Item, _ int) []byte {
	return rdb.AppendString(rdb.Begin(dst, store.String, 1), it.Value)
}

func restoreString(c *command.Context, key, payload []byte, expireAt int64) bool {
	return rdb.Read(payload, func(e rdb.Element) { c.SetString(key, e.Name, expireAt) }) // a string is one element
}
