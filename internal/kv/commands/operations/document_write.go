package operations

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// DocumentAction is a kind of change to a JSON document.
type DocumentAction uint8

// The actions, which correspond to JSON.SET, JSON.MERGE and JSON.DEL.
const (
	DocumentSet DocumentAction = iota
	DocumentMerge
	DocumentDelete
)

// DocumentOp is an atomic change to a JSON document.
type DocumentOp struct {
	Action          DocumentAction
	Key, Path, JSON []byte
	DocumentOptions
}

// DocumentOptions holds the fixed-size fields of a DocumentOp. Their order is part of the log format.
type DocumentOptions struct {
	HasVersion, IfAbsent, IfPresent bool
	IfVersion                       uint64
	TTL                             int64 // in milliseconds; 0 keeps the key's TTL, if any
}

// DocumentArgs returns the command that applies o. With a non-empty idempotencyKey, it is executed at most once. The reply is an array
// of one OpResult, whose value for a DocumentDelete is the decimal number of deleted values.
func DocumentArgs(o DocumentOp, idempotencyKey string) (*command.Spec, [][]byte) {
	spec := [...]*command.Spec{DocumentSet: setDocumentSpec, DocumentMerge: mergeDocumentSpec, DocumentDelete: deleteDocumentSpec}[o.Action]
	args := [][]byte{[]byte(spec.Name), o.Key, o.Path, o.JSON, encodeFixed(&o.DocumentOptions)}
	if idempotencyKey != "" {
		database, name := ring.ParseStoredKey(o.Key) // the fingerprint must not change with the layout
		args = append(args, idempotencyArgs(idempotencyKey, args[0], []byte{byte(database)}, name, o.Path, o.JSON, args[4])...)
	}
	return spec, args
}

// newDocumentSpec returns the command for an action. Its arguments are key path json options [id fingerprint].
func newDocumentSpec(name string, action DocumentAction) *command.Spec {
	s := &command.Spec{
		Name: name, Arity: -5, Format: formats.Documents, Flags: command.Write | command.Internal, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate), Run: action.run,
	}
	if action != DocumentDelete {
		s.Flags, s.Length, s.Multiplies = s.Flags|command.DenyOOM, documents.AssignedLength, documents.AssignmentMultiplies
	}
	return s
}

func (a DocumentAction) run(c *command.Context, args [][]byte, r *command.Reply) {
	o := DocumentOp{Action: a, Key: args[1], Path: args[2], JSON: args[3]}
	do := func(answer *command.Reply) bool {
		result, ok := o.execute(c, r)
		if ok {
			answer.Array(1)
			result.append(answer)
		}
		return ok
	}
	switch {
	case !decodeFixed(args[4], &o.DocumentOptions) || len(args) != 5 && len(args) != 7:
		r.Error(command.ErrSyntax)
	case len(args) == 5:
		do(r)
	default:
		deduplicate(c, args[5], args[6], r, do)
	}
}

// execute applies o. If it returns false, it has changed nothing, and has written an error to r.
func (o *DocumentOp) execute(c *command.Context, r *command.Reply) (result OpResult, ok bool) {
	it := c.Item(o.Key)
	result = OpResult{Found: it.Exists(), Type: it.Kind, Version: it.Version}
	switch {
	case !o.allow(it):
		result.Status = OpConditionNotMet
	case it.Exists() && it.Kind != store.Document:
		result.Status = OpWrongType
	case o.Action == DocumentDelete:
		deleted, ok := documents.Delete(c, o.Key, o.Path, r)
		result.Value, result.Version = strconv.AppendInt(nil, int64(deleted), 10), c.Item(o.Key).Version
		return result, ok
	default:
		if isAssigned, ok := documents.Assign(c, o.Key, o.Path, o.JSON, o.Action == DocumentMerge, r); !isAssigned {
			result.Status = OpNoPath
			return result, ok
		}
		if o.TTL > 0 {
			c.Store.SetExpiry(o.Key, expiryOf(c, &Op{TTL: o.TTL}, it))
		}
		result.Version = c.Item(o.Key).Version
	}
	return result, true
}

// allow reports whether a key meets the conditions.
func (o *DocumentOptions) allow(it store.Item) bool {
	if !it.Exists() {
		return !o.HasVersion && !o.IfPresent
	}
	return !o.IfAbsent && (!o.HasVersion || it.Version == o.IfVersion)
}
