package documents

import (
	"errors"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

var negations = map[bool]document.Literal{false: {Text: []byte("true")}, true: {Text: []byte("false")}}

// JSON.TOGGLE key path
func toggle(c *command.Context, args [][]byte, r *command.Reply) {
	t, ok := begin(c).findExisting(args[1], args[2], r)
	if !ok {
		return
	}
	change[bool]{
		want: aBoolean,
		edit: func(e *document.Edit, v document.Value) (bool, error) {
			e.Replace(v, negations[v.Bool()])
			return !v.Bool(), nil
		},
		reply: func(r *command.Reply, isTrue bool) {
			switch {
			case t.path.IsLegacy:
				r.BulkString(strconv.FormatBool(isTrue))
			case isTrue:
				r.Int(1)
			default:
				r.Int(0)
			}
		},
	}.run(t, r)
}

// parseArgument parses an argument that must be JSON of one type.
func (x execution) parseArgument(json []byte, want accepted, example string, r *command.Reply) (l document.Literal, ok bool) {
	l, err := x.work.Parse(json, nil)
	if !succeeded(err, r) {
		return l, false
	}
	if found := l.Value().Type(); !want.accept(found) {
		r.Error("ERR the argument must be " + want.name + " in JSON, such as " + example + ", but it is of type " + found.String())
		return l, false
	}
	return l, true
}

// JSON.STRAPPEND key [path] value
func strAppend(c *command.Context, args [][]byte, r *command.Reply) {
	if !hasAtMost(4, args, r) {
		return
	}
	last := len(args) - 1
	x := begin(c)
	suffix, ok := x.parseArgument(args[last], aString, `"text"`, r)
	if !ok {
		return
	}
	t, ok := x.findExisting(args[1], optionalPath(args[:last], 2), r)
	if !ok {
		return
	}
	added := len(suffix.Value().Content())
	change[int]{
		want: aString, reply: replyLength,
		edit: func(e *document.Edit, v document.Value) (int, error) {
			e.Extend(v, suffix)
			return len(v.Content()) + added, nil
		},
	}.run(t, r)
}

// arithmetic returns the function for JSON.NUMINCRBY or JSON.NUMMULTBY key path value.
func arithmetic(operation func(a, b document.Number) (document.Number, error)) func(*command.Context, [][]byte, *command.Reply) {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		x := begin(c)
		argument, ok := x.parseArgument(args[3], aNumber, "-1.5", r)
		if !ok {
			return
		}
		t, ok := x.findExisting(args[1], args[2], r)
		if !ok {
			return
		}
		operand := argument.Value().Number()
		ch := change[document.Number]{
			want: aNumber, reply: replyNumber,
			edit: func(e *document.Edit, v document.Value) (document.Number, error) {
				n, err := operation(v.Number(), operand)
				if errors.Is(err, document.ErrOverflow) && !c.Allows(formats.IntegerOverflow) {
					n, err = operation(v.Number(), operand.AsFloat())
				}
				e.ReplaceWithNumber(v, n)
				return n, err
			},
		}
		switch {
		case r.Proto >= 3:
			ch.runWithArray(t, r)
		case t.path.IsLegacy:
			ch.reply = func(r *command.Reply, n document.Number) { r.Bulk(n.AppendTo(nil)) }
			ch.runWithLast(t, r)
		default:
			json := numberArray{'['}
			ch.apply(t, r, len(r.Buf), json.add, func(document.Number) { r.Bulk(append(json, ']')) })
		}
	}
}

func replyNumber(r *command.Reply, n document.Number) {
	if n.IsFloat {
		r.Double(n.Float)
	} else {
		r.Int(n.Int)
	}
}

// numberArray is a JSON array without its closing bracket.
type numberArray []byte

// add appends a number, or null for nil.
func (a *numberArray) add(n *document.Number) {
	json := *a
	if cap(json)-len(json) < maxNumberBytes+len(",]") {
		json = slices.Grow(json, max(len(json), 2*maxNumberBytes)) // append would grow by only a quarter
	}
	if len(json) > len("[") {
		json = append(json, ',')
	}
	if n == nil {
		*a = append(json, "null"...)
	} else {
		*a = n.AppendTo(json)
	}
}
