package documents

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// accepted is the type of the values that a command works on.
type accepted struct {
	name   string // with its article
	accept func(document.Type) bool
}

func only(t document.Type, name string) accepted {
	return accepted{name, func(other document.Type) bool { return other == t }}
}

var (
	anArray  = only(document.Array, "an array")
	anObject = only(document.Object, "an object")
	aString  = only(document.String, "a string")
	aBoolean = only(document.Boolean, "a bool")
	aNumber  = accepted{"a number", document.Type.IsNumber}
	anyValue = accepted{"a value", func(document.Type) bool { return true }}
)

// read writes the reply of a read. With a JSONPath, that is an array with the result of each match, or null if it has another type. With
// a legacy path, it is the result of the first match.
func (t *target) read(want accepted, r *command.Reply, result func(document.Value)) {
	switch {
	case !t.path.IsLegacy:
		r.Array(len(t.matches))
		for _, v := range t.matches {
			if want.accept(v.Type()) {
				result(v)
			} else {
				r.Null()
			}
		}
	case len(t.matches) == 0:
		r.Error(errNoPath(t.spelling))
	case !want.accept(t.matches[0].Type()):
		r.Error("WRONGTYPE wrong type of path value - expected " + want.name + " but found " + t.matches[0].Type().String())
	default:
		result(t.matches[0])
	}
}

// change describes a write that edits each match of one type, and has a result for it.
type change[T any] struct {
	want  accepted
	edit  func(e *document.Edit, v document.Value) (T, error)
	reply func(r *command.Reply, result T)
}

// run makes the change. With a JSONPath, the reply is an array, as for a read. With a legacy path, it is the last result.
func (ch change[T]) run(t *target, r *command.Reply) {
	var edit document.Edit
	if results, ok := ch.collect(t, &edit, r); ok {
		t.commit(&edit, r, func() { ch.replyWith(results, t.path.IsLegacy, r) })
	}
}

// collect edits the matches. It returns a result for each, which is nil if the match has another type.
func (ch change[T]) collect(t *target, edit *document.Edit, r *command.Reply) (results []*T, ok bool) {
	results = make([]*T, len(t.matches))
	for i, v := range t.matches {
		if ch.want.accept(v.Type()) {
			result, err := ch.edit(edit, v)
			if !succeeded(err, r) {
				return nil, false
			}
			results[i] = &result
		}
	}
	if t.path.IsLegacy && lastOf(results) == nil {
		r.Error(errNoPath(t.spelling) + " or not " + ch.want.name)
		return nil, false
	}
	return results, true
}

func (ch change[T]) replyWith(results []*T, onlyLast bool, r *command.Reply) {
	if onlyLast {
		ch.reply(r, *lastOf(results))
		return
	}
	r.Array(len(results))
	for _, result := range results {
		if result == nil {
			r.Null()
		} else {
			ch.reply(r, *result)
		}
	}
}

func lastOf[T any](results []*T) (last *T) {
	for i := len(results) - 1; i >= 0 && last == nil; i-- {
		last = results[i]
	}
	return last
}

func replyLength(r *command.Reply, n int) { r.Int(int64(n)) }
