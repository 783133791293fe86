package documents

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// inspection describes a read with the arguments key [path], and a result for each match of one type.
type inspection struct {
	want   accepted
	result func(r *command.Reply, v document.Value)
	// isNullWithoutMatch is set if a legacy path that matches nothing is not an error.
	isNullWithoutMatch bool
}

var (
	arrLen  = inspection{want: anArray, result: replyEntries}
	objLen  = inspection{want: anObject, result: replyEntries, isNullWithoutMatch: true}
	objKeys = inspection{want: anObject, result: replyNames, isNullWithoutMatch: true}
	strLen  = inspection{want: aString, result: func(r *command.Reply, v document.Value) { replyLength(r, len(v.Content())) }}
)

func (in inspection) run(c *command.Context, args [][]byte, r *command.Reply) {
	t, ok := findOptional(c, args, r)
	switch {
	case !ok:
	case t.path.IsLegacy && (!t.Exists() || (t.matches.Len() == 0 && in.isNullWithoutMatch)):
		r.Null()
	case !t.Exists():
		r.Error(errNoKey)
	default:
		t.read(in.want, r, func(v document.Value) { in.result(r, v) })
	}
}

// findOptional is find for a read with the arguments key [path].
func findOptional(c *command.Context, args [][]byte, r *command.Reply) (t *target, ok bool) {
	if !hasAtMost(3, args, r) {
		return nil, false
	}
	return begin(c).find(args[1], optionalPath(args, 2), r)
}

func replyEntries(r *command.Reply, container document.Value) { replyLength(r, container.Len()) }

func replyNames(r *command.Reply, object document.Value) {
	r.Array(object.Len())
	for m := range object.Entries() {
		r.Bulk(m.Name())
	}
}

// JSON.TYPE key [path]
func typeOf(c *command.Context, args [][]byte, r *command.Reply) {
	t, ok := findOptional(c, args, r)
	if !ok {
		return
	}
	if r.Proto >= 3 {
		r.Array(1)
	}
	if !t.Exists() || (t.path.IsLegacy && t.matches.Len() == 0) {
		r.Null()
		return
	}
	t.read(anyValue, r, func(v document.Value) { r.BulkString(v.Type().String()) })
}

// JSON.DEBUG MEMORY key [path]
func debugMemory(c *command.Context, args [][]byte, r *command.Reply) {
	switch t, ok := findOptional(c, args[1:], r); {
	case !ok:
	case !t.Exists() && t.path.IsLegacy:
		r.Int(0)
	default:
		t.read(anyValue, r, func(v document.Value) { replyLength(r, v.Size()) })
	}
}

// JSON.RESP key [path]
func resp(c *command.Context, args [][]byte, r *command.Reply) {
	switch t, ok := findOptional(c, args, r); {
	case !ok:
	case !t.Exists():
		r.Null()
	case t.shownSize() > command.MaxReplyBytes:
		r.Error(errReplyTooLong)
	default:
		t.read(anyValue, r, func(v document.Value) { replyTree(r, v, t.work) })
	}
}

// replyWork is the document.Work for an element of a reply.
const replyWork = 32

// replyTree stops if the work reaches its limit.
func replyTree(r *command.Reply, v document.Value, work *document.Work) {
	if work.Add(replyWork) != nil {
		return
	}
	switch v.Type() {
	case document.Null:
		r.Null()
	case document.Boolean:
		r.Simple(strconv.FormatBool(v.Bool()))
	case document.Integer, document.Float:
		replyNumber(r, v.Number())
	case document.String:
		r.Bulk(v.Content())
	case document.Array:
		r.Array(1 + v.Len())
		r.Simple("[")
		for e := range v.Entries() {
			replyTree(r, e, work)
		}
	case document.Object:
		r.Array(1 + 2*v.Len())
		r.Simple("{")
		for m := range v.Entries() {
			r.Bulk(m.Name())
			replyTree(r, m, work)
		}
	}
}
