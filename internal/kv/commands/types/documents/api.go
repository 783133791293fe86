package documents

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// These functions do the work of the JSON commands for the HTTP and gRPC API, which has other replies. They write only errors to r,
// and then return false.

// Select returns the parts of a JSON text: the match of a singular path, if it has one, and an array of the matches of any other. It also
// returns false if the command must be offloaded.
func Select(c *command.Context, key, path []byte, r *command.Reply) (parts [][]byte, ok bool) {
	t, ok := find(c, key, path, r)
	if !ok || !t.Exists() || len(t.matches) == 0 && t.path.IsSingular() {
		return nil, ok
	}
	if sizeOf(t.matches) > command.MaxReplyBytes {
		r.Error(errReplyTooLong)
		return nil, false
	}
	var json jsonParts
	json.addValues(t.matches, !t.path.IsSingular())
	return append(json.parts, json.tail), true
}

// Assign is JSON.SET or JSON.MERGE. It changes nothing unless the path has a match or a parent.
func Assign(c *command.Context, key, path, json []byte, merges bool, r *command.Reply) (isAssigned, ok bool) {
	if !c.Item(key).Exists() {
		if parsed, err := document.ParsePath(path); err == nil && !parsed.IsRoot() {
			return false, true
		}
	}
	outcome := assignment{merges: merges}.run(c, key, path, json, r)
	return outcome == assigned, outcome != refused
}

// AssignedLength is the Spec.Length of a command that calls Assign with its first three arguments.
func AssignedLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	return command.LengthAfter(st, args, new(estimator).growth(st, args[1], args[2], command.CommandSize(args[3:4])))
}

// AssignmentMultiplies is the Spec.Multiplies of such a command.
func AssignmentMultiplies(args [][]byte) bool { return pathMultiplies(args) }
