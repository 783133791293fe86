package documents

import (
	"cmp"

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
// a legacy path, it is the result of the first match. result may stop early if the command's work reaches its limit.
func (t *target) read(want accepted, r *command.Reply, result func(document.Value)) {
	from := len(r.Buf)
	switch {
	case !t.path.IsLegacy:
		r.Array(t.matches.Len())
		for v := range t.matches.All() {
			if t.work.Err() == nil && want.accept(v.Type()) {
				result(v)
			} else {
				r.Null()
			}
		}
	case t.matches.Len() == 0:
		r.Error(errNoPath(t.spelling))
	case !want.accept(t.matches.First().Type()):
		r.Error("WRONGTYPE wrong type of path value - expected " + want.name + " but found " + t.matches.First().Type().String())
	default:
		result(t.matches.First())
	}
	if err := t.work.Err(); err != nil {
		failFrom(from, err, r)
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
	if t.path.IsLegacy {
		ch.runWithLast(t, r)
	} else {
		ch.runWithArray(t, r)
	}
}

func (ch change[T]) runWithLast(t *target, r *command.Reply) {
	ch.apply(t, r, len(r.Buf), func(*T) {}, func(last T) { ch.reply(r, last) })
}

func (ch change[T]) runWithArray(t *target, r *command.Reply) {
	from := len(r.Buf)
	r.Array(t.matches.Len())
	add := func(result *T) {
		if result == nil {
			r.Null()
		} else {
			ch.reply(r, *result)
		}
	}
	ch.apply(t, r, from, add, func(T) {})
}

// apply edits the matches. It keeps no results, because a million would take much more memory than their reply. It calls
// add with each, which is nil if the match has another type, and then finish with the last that is not nil. Both may write the reply and
// read the old values. If the change fails, an error replaces the reply, which begins at the offset from.
func (ch change[T]) apply(t *target, r *command.Reply, from int, add func(result *T), finish func(last T)) {
	var edit document.Edit
	var last T
	var err error
	hasResult := false
	for v := range t.matches.All() {
		if !ch.want.accept(v.Type()) {
			add(nil)
			continue
		}
		last, err = ch.edit(&edit, v)
		if err = cmp.Or(err, t.work.Err()); err != nil {
			failFrom(from, err, r)
			return
		}
		add(&last)
		hasResult = true
	}
	if t.path.IsLegacy && !hasResult {
		r.Fail(from, errNoPath(t.spelling)+" or not "+ch.want.name)
		return
	}
	finish(last)
	if err := t.commit(&edit); err != nil {
		failFrom(from, err, r)
	}
}

func replyLength(r *command.Reply, n int) { r.Int(int64(n)) }
