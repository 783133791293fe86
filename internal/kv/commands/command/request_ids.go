package command

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
)

// requestIDsSpec lets code that does not look for request IDs apply them as a command without effect.
var requestIDsSpec = &Spec{
	Name: batch.RequestIDsCommand, Arity: 2, Format: formats.RequestIDs, Flags: Write | Internal, Scope: OnePartition,
	Run: func(_ *Context, _ [][]byte, r *Reply) { r.OK() },
}
