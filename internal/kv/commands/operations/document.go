package operations

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ReadDocumentArgs is like ReadArgs for one key, but the command also returns a JSON document or an encoded Bloom filter.
func ReadDocumentArgs(key []byte) (*command.Spec, [][]byte) {
	return readDocumentSpec, [][]byte{[]byte(readDocumentSpec.Name), key}
}

// readDocument implements RINGKV.READ.DOCUMENT key. The reply is an array of one OpResult.
func readDocument(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[1])
	result := resultOf(it)
	if value := valuetype.Of(it.Kind).Value; value != nil {
		if it.HasTrees() && c.ShouldOffload(math.MaxInt) {
			return
		}
		result = OpResult{Found: true, Type: it.Kind, Version: it.Version, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
		result.Value = value(c, args[1], it)
	}
	r.Array(1)
	result.append(r)
}

// GetDocumentArgs returns the command that reads the values at a path of a JSON document, as documents.Select does.
func GetDocumentArgs(key, path []byte) (*command.Spec, [][]byte) {
	return getDocumentSpec, [][]byte{[]byte(getDocumentSpec.Name), key, path}
}

// getDocument implements RINGKV.DOCUMENT.GET key path. The reply is an array of one OpResult.
func getDocument(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[1])
	result := OpResult{Found: it.Exists(), Type: it.Kind, Version: it.Version, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
	var text [][]byte
	var ok bool
	if it.Exists() && it.Kind != store.Document {
		result.Status = OpWrongType
	} else if text, ok = documents.Select(c, args[1], args[2], r); !ok {
		return
	} else if text == nil {
		result.Status = OpNoPath
	}
	head := result.head()
	r.Array(1)
	r.BulkOf(append([][]byte{head[:]}, text...)...)
}
