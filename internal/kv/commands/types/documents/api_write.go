package documents

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Action is a kind of change to a JSON document.
type Action uint8

// The actions, which correspond to JSON.SET, JSON.MERGE and JSON.DEL.
const (
	Set Action = iota
	Merge
	Delete
)

// Op is an atomic change to a JSON document.
type Op struct {
	Action          Action
	Key, Path, JSON []byte
	Options
}

// Options holds the fixed-size fields of an Op. Their order is part of the log format.
type Options struct {
	HasVersion, IfAbsent, IfPresent bool
	IfVersion                       uint64
	TTL                             int64 // in milliseconds; 0 keeps the key's TTL, if any
}

// WriteArgs returns the command that applies o. With a non-empty idempotencyKey, it is executed at most once. The value of the result
// of a Delete is the decimal number of deleted values.
func WriteArgs(o Op, idempotencyKey string) (*command.Spec, [][]byte) {
	spec := writeSpecs[o.Action]
	args := [][]byte{[]byte(spec.Name), o.Key, o.Path, o.JSON, operations.EncodeFixed(&o.Options)}
	if idempotencyKey != "" {
		database, name := ring.ParseStoredKey(o.Key) // the fingerprint must not change with the layout
		args = append(args, operations.IdempotencyArgs(idempotencyKey, args[0], []byte{byte(database)}, name, o.Path, o.JSON, args[4])...)
	}
	return spec, args
}

var writeSpecs = []*command.Spec{
	Set:    newWriteSpec("ringkv.document.set", Set),
	Merge:  newWriteSpec("ringkv.document.merge", Merge),
	Delete: newWriteSpec("ringkv.document.delete", Delete),
}

// newWriteSpec returns the command for an action. Its arguments are key path json options [id fingerprint].
func newWriteSpec(name string, action Action) *command.Spec {
	s := &command.Spec{
		Name: name, Arity: -5, Format: format, Flags: command.Write | command.Internal, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate), Run: action.run,
	}
	s.Cost = subtreeCost
	if action == Merge {
		s.Cost = editing{merges: true}.cost
	}
	if action != Delete {
		s.Flags, s.Multiplies = s.Flags|command.DenyOOM, pathMultiplies
		s.Length, s.LegacyLength = addsValue.length, addsValue.legacyLength
	}
	return s
}

// addsValue is for a Set or a Merge.
var addsValue estimate = func(e *estimator, st *store.Store, args [][]byte) int64 {
	return e.growth(st, args[1], args[2], batch.CommandSize(args[3:4]))
}

func (a Action) run(c *command.Context, args [][]byte, r *command.Reply) {
	o := Op{Action: a, Key: args[1], Path: args[2], JSON: args[3]}
	do := func(answer *command.Reply) bool {
		result, ok := o.execute(c, r)
		if ok {
			result.Reply(answer)
		}
		return ok
	}
	switch {
	case !operations.DecodeFixed(args[4], &o.Options) || len(args) != 5 && len(args) != 7:
		r.Error(command.ErrSyntax)
	case len(args) == 5:
		do(r)
	default:
		operations.Deduplicate(c, args[5], args[6], r, do)
	}
}

// execute applies o. If it returns false, it has changed nothing, and has written an error to r.
func (o *Op) execute(c *command.Context, r *command.Reply) (result operations.OpResult, ok bool) {
	it := c.Item(o.Key)
	result = operations.OpResult{Found: it.Exists(), Type: it.Kind, Version: it.Version}
	switch {
	case !o.allow(it):
		result.Status = operations.OpConditionNotMet
	case it.Exists() && it.Kind != store.Document:
		result.Status = operations.OpWrongType
	case o.Action == Delete:
		deleted, ok := deletePath(c, o.Key, o.Path, r)
		result.Value, result.Version = strconv.AppendInt(nil, int64(deleted), 10), c.Item(o.Key).Version
		return result, ok
	default:
		if outcome := o.assign(c, it.Exists(), r); outcome != assigned {
			result.Status = operations.OpNoPath
			return result, outcome == skipped
		}
		if o.TTL > 0 {
			c.Store.SetExpiry(o.Key, c.Now+min(o.TTL, math.MaxInt64-c.Now))
		}
		result.Version = c.Item(o.Key).Version
	}
	return result, true
}

// assign is JSON.SET or JSON.MERGE, except that it skips a path into a missing key instead of refusing it.
func (o *Op) assign(c *command.Context, exists bool, r *command.Reply) outcome {
	if !exists {
		if path, err := document.ParsePath(o.Path); err == nil && !path.IsRoot() {
			return skipped
		}
	}
	return assignment{merges: o.Action == Merge}.run(begin(c), o.Key, o.Path, o.JSON, r)
}

// allow reports whether a key meets the conditions.
func (o *Options) allow(it store.Item) bool {
	if !it.Exists() {
		return !o.HasVersion && !o.IfPresent
	}
	return !o.IfAbsent && (!o.HasVersion || it.Version == o.IfVersion)
}
