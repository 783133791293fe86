package valuetype

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var documentType = Type{
	Kind: store.Document, Name: rdb.DocumentModule, JSONName: "json", Format: formats.Documents, EventClass: 'd', WriteEvent: "json.set",
	Encoding:  func(*command.Context, []byte, store.Item) string { return "raw" },
	AppendRDB: appendDocument, Restore: restoreDocument, Value: documentText,
	Commands: Commands{Read: []string{"json.get"}},
}

func documentText(c *command.Context, key []byte, it store.Item) []byte {
	d := keyspace.OpenDocument(c.Store, key, it)
	if text, isWhole := d.Whole(); isWhole {
		return text
	}
	return bytes.Join(d.Text().Root().AppendParts(nil), nil)
}

func appendDocument(dst []byte, c *command.Context, key []byte, it store.Item, _ int) []byte {
	d := keyspace.OpenDocument(c.Store, key, it)
	return rdb.AppendDocument(dst, d.Text().Root().AppendParts(nil))
}

func restoreDocument(c *command.Context, key, payload []byte, expireAt int64) bool {
	text, ok := rdb.ReadModuleString(payload, store.Document)
	if !ok || !c.Allows(formats.Documents) {
		return false
	}
	l, err := document.Parse(text, nil)
	switch {
	case err != nil:
		return false
	case hasPassed(c, expireAt):
		c.Store.Delete(key)
	default:
		d := keyspace.OpenDocument(c.Store, key, store.Item{ExpireAt: expireAt})
		d.Apply(document.New(l.Text))
	}
	return true
}
