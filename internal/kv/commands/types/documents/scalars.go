package documents

import (
	"errors"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// JSON.TOGGLE key path
func toggle(c *command.Context, args [][]byte, r *command.Reply) {
	t, ok := findExisting(c, args[1], args[2], r)
	if !ok {
		return
	}
	change[bool]{
		want: aBoolean,
		edit: func(e *document.Edit, v document.Value) (bool, error) {
			e.Replace(v, document.Literal{Text: strconv.AppendBool(nil, !v.Bool())})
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
func parseArgument(json []byte, want accepted, example string, r *command.Reply) (l document.Literal, ok bool) {
	l, err := document.Parse(json, nil)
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
	suffix, ok := parseArgument(args[last], aString, `"text"`, r)
	if !ok {
		return
	}
	t, ok := findExisting(c, args[1], optionalPath(args[:last], 2), r)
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
		argument, ok := parseArgument(args[3], aNumber, "-1.5", r)
		if !ok {
			return
		}
		t, ok := findExisting(c, args[1], args[2], r)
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
				e.Replace(v, document.Literal{Text: n.AppendTo(nil)})
				return n, err
			},
		}
		var edit document.Edit
		results, ok := ch.collect(t, &edit, r)
		if !ok {
			return
		}
		t.commit(&edit, r, func() {
			switch {
			case r.Proto >= 3:
				ch.replyWith(results, false, r)
			case t.path.IsLegacy:
				r.Bulk(lastOf(results).AppendTo(nil))
			default:
				r.Bulk(numbersAsJSON(results))
			}
		})
	}
}

func replyNumber(r *command.Reply, n document.Number) {
	if n.IsFloat {
		r.Double(n.Float)
	} else {
		r.Int(n.Int)
	}
}

func numbersAsJSON(numbers []*document.Number) []byte {
	json := []byte{'['}
	for i, n := range numbers {
		if i > 0 {
			json = append(json, ',')
		}
		if n == nil {
			json = append(json, "null"...)
		} else {
			json = n.AppendTo(json)
		}
	}
	return append(json, ']')
}
