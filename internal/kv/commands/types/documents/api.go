package documents

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Internal lists the commands behind the documents of the HTTP and gRPC API. Each replies with an array of one operations.OpResult.
var Internal = append([]*command.Spec{readSpec}, writeSpecs...)

var readSpec = &command.Spec{
	Name: "ringkv.document.get", Arity: 3, Format: format,
	Flags: command.ReadOnly | command.Internal, Scope: command.Key, KeySpecs: command.OneKey(command.KeyRO),
	Run: readPath,
}

// ReadArgs returns the command that reads the match of a singular path, or an array of the matches of any other.
func ReadArgs(key, path []byte) (*command.Spec, [][]byte) {
	return readSpec, [][]byte{[]byte(readSpec.Name), key, path}
}

// RINGKV.DOCUMENT.GET key path
func readPath(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[1])
	result := operations.OpResult{Found: it.Exists(), Type: it.Kind, Version: it.Version, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
	if it.Exists() && it.Kind != store.Document {
		result.Status = operations.OpWrongType
		result.Reply(r)
		return
	}
	switch t, ok := begin(c).find(args[1], args[2], r); {
	case !ok:
	case !t.Exists() || (t.matches.Len() == 0 && t.path.IsSingular()):
		result.Status = operations.OpNoPath
		result.Reply(r)
	case t.matches.Size() > command.MaxReplyBytes:
		r.Error(errReplyTooLong)
	default:
		values := selection{matches: t.matches, asArray: !t.path.IsSingular()}
		result.ReplyFrom(r, values.size(), values.appendTo)
	}
}
