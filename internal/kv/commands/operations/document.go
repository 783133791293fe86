package operations

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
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
