package bloomfilters

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// adder is a command that adds items.
type adder struct {
	parse        func(args [][]byte) (q request, problem string)
	returnsArray bool
}

var (
	add    = adder{parse: parseAdd}
	mAdd   = adder{parse: parseAdd, returnsArray: true}
	insert = adder{parse: parseInsert, returnsArray: true}
)

func (a adder) run(c *command.Context, args [][]byte, r *command.Reply) {
	q, problem := a.parse(args)
	if failed(problem, r) {
		return
	}
	f, ok := c.Bloom(args[1], r)
	if !ok || !f.Exists() && failed(create(&f, q), r) {
		return
	}
	if a.returnsArray {
		r.Array(len(q.items))
	}
	for _, item := range q.items {
		switch added, full := f.Add(item); {
		case !full:
			r.Bool(added)
		case f.Head().Expansion == 0:
			r.Error(errFull)
		default:
			r.Error(errCannotGrow)
		}
	}
	f.Save()
	countSteps(c, &f)
}

func reserve(c *command.Context, args [][]byte, r *command.Reply) {
	q, problem := parseReserve(args)
	if failed(problem, r) {
		return
	}
	if f, ok := c.Bloom(args[1], r); ok && !failed(create(&f, q), r) {
		f.Save()
		r.OK()
	}
}

// create creates the filter that a request describes, without saving it. It returns an error reply, or "".
func create(f *keyspace.Bloom, q request) (problem string) {
	switch {
	case f.Exists():
		return errExists
	case q.noCreate:
		return errNotFound
	case !q.shape.IsValid():
		return errTooLarge
	}
	f.Create(bloom.Head{Shape: q.shape})
	return ""
}

// failed writes an error reply, unless it is empty.
func failed(problem string, r *command.Reply) bool {
	if problem != "" {
		r.Error(problem)
	}
	return problem != ""
}
