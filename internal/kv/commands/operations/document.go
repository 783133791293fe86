package operations

import (
	"bytes"
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ReadDocumentArgs is like ReadArgs for one key, but the command also returns the text of a JSON document.
func ReadDocumentArgs(key []byte) (*command.Spec, [][]byte) {
	return readDocumentSpec, [][]byte{[]byte(readDocumentSpec.Name), key}
}

// readDocument implements RINGKV.READ.DOCUMENT key. The reply is an array of one OpResult.
func readDocument(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[1])
	result := resultOf(it)
	if it.Kind == store.Document {
		if it.HasTrees() && c.ShouldOffload(math.MaxInt) {
			return
		}
		result = OpResult{Found: true, Type: it.Kind, Version: it.Version, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
		result.Value = documentText(c, args[1], it)
	}
	r.Array(1)
	result.append(r)
}

// documentText returns the text of a document. It may alias the store.
func documentText(c *command.Context, key []byte, it store.Item) []byte {
	d := keyspace.OpenDocument(c.Store, key, it)
	if text, isWhole := d.Whole(); isWhole {
		return text
	}
	return bytes.Join(d.Text().Root().AppendParts(nil), nil)
}
