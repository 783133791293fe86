package documents

import (
	"iter"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

const (
	errNotAtRoot   = "ERR new objects must be created at the root"
	errDynamicPath = "ERR wrong static path: a path with '*', '..', a slice, a union or a filter can only change values that exist"
	errFloatArrays = "ERR FPHA is not supported: numbers keep their digits, so round them before you store them"
)

// assignment is what JSON.SET, JSON.MSET and JSON.MERGE do with a value.
type assignment struct {
	ifMissing, ifExists bool
	merges              bool
}

// JSON.SET key path value [NX | XX]
func set(c *command.Context, args [][]byte, r *command.Reply) {
	var a assignment
	for _, option := range args[4:] {
		switch {
		case command.Is(option, "NX") && !a.ifExists:
			a.ifMissing = true
		case command.Is(option, "XX") && !a.ifMissing:
			a.ifExists = true
		case command.Is(option, "FPHA"):
			r.Error(errFloatArrays)
			return
		default:
			r.Error(command.ErrSyntax)
			return
		}
	}
	a.runAlone(c, args, r)
}

// JSON.MERGE key path value
func merge(c *command.Context, args [][]byte, r *command.Reply) {
	assignment{merges: true}.runAlone(c, args, r)
}

func (a assignment) runAlone(c *command.Context, args [][]byte, r *command.Reply) {
	switch a.run(begin(c), args[1], args[2], args[3], r) {
	case assigned:
		r.OK()
	case skipped:
		r.Null()
	case refused:
	}
}

// JSON.MSET key path value [key path value ...]
func mSet(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args)%3 != 1 {
		r.Error(command.ArityError("json.mset"))
		return
	}
	var growth []int64
	x := begin(c)
	c.Store.Begin()
	for i := 1; i < len(args); i += 3 {
		before := lengthInWorkspace(c, args[i])
		outcome := assignment{}.run(x, args[i], args[i+1], args[i+2], r)
		if outcome != assigned {
			if outcome == skipped {
				r.Error(errNoPath(args[i+1]) + ", and cannot be created: no key was changed")
			}
			c.Store.Rollback()
			return
		}
		if c.Workspace != nil {
			growth = append(growth, lengthInWorkspace(c, args[i])-before)
		}
	}
	c.Store.Commit()
	if c.Workspace != nil { // otherwise it would log the whole documents
		for triple := range slices.Chunk(args[1:], 3) {
			c.Equivalents = append(c.Equivalents, append([][]byte{args[0]}, triple...))
		}
		c.EquivalentsGrowth = growth
	}
	r.OK()
}

// lengthInWorkspace returns the length of a document's text. It is 0 for any other key, and outside a workspace.
func lengthInWorkspace(c *command.Context, key []byte) int64 {
	if c.Workspace == nil {
		return 0
	}
	if d, ok := c.Document(key, new(command.Reply)); ok && d.Exists() {
		return int64(d.Text().Len())
	}
	return 0
}

// maxBuffered is the length up to which a value is parsed into the context's buffer. A longer one needs no memory if it is compact.
const maxBuffered = 256 << 10

type outcome uint8

const (
	assigned outcome = iota
	skipped          // a condition is not met, or the path has no parent
	refused          // the reply is an error
)

func (a assignment) run(x execution, key, path, json []byte, r *command.Reply) outcome {
	var buf []byte
	if len(json) <= maxBuffered {
		buf = x.Buffer(len(json))[:0]
	}
	value, err := x.work.Parse(json, buf)
	if !succeeded(err, r) {
		return refused
	}
	if isRoot(path) && !a.merges {
		return a.replaceDocument(x.Context, key, value, r) // it needs no search
	}
	t, ok := x.find(key, path, r)
	switch {
	case !ok:
		return refused
	case !t.Exists() && !t.path.IsRoot():
		r.Error(errNotAtRoot)
		return refused
	case t.matches.Len() > 0 && a.ifMissing, t.matches.Len() == 0 && a.ifExists:
		return skipped
	case t.matches.Len() > 0:
		return a.replaceMatches(t, value, r)
	case a.merges:
		value, err = value.WithoutNulls(x.work)
		if !succeeded(err, r) {
			return refused
		}
	}
	if !t.Exists() {
		t.Apply(document.New(value.Text))
		return assigned
	}
	return addMember(x, t, value, r)
}

func (a assignment) replaceDocument(c *command.Context, key []byte, value document.Literal, r *command.Reply) outcome {
	d, ok := c.Document(key, r)
	switch {
	case !ok:
		return refused
	case d.Exists() && a.ifMissing, !d.Exists() && a.ifExists:
		return skipped
	}
	d.Apply(document.New(value.Text))
	return assigned
}

func (a assignment) replaceMatches(t *target, value document.Literal, r *command.Reply) outcome {
	var edit document.Edit
	matches := t.matches.Outermost()
	if a.merges && count(matches) > document.MaxBytes/len(value.Text) { // the patch is read again for each match
		fail(document.ErrTooLarge, r)
		return refused
	}
	for v := range matches {
		if a.merges {
			edit.Merge(v, value)
		} else {
			edit.Replace(v, value)
		}
		if !succeeded(t.work.Err(), r) {
			return refused
		}
	}
	return t.assign(&edit, r)
}

func count(values iter.Seq[document.Value]) (n int) {
	for range values {
		n++
	}
	return n
}

// addMember creates the value at a path without matches.
func addMember(x execution, t *target, value document.Literal, r *command.Reply) outcome {
	if !t.path.IsSingular() {
		r.Error(errDynamicPath)
		return refused
	}
	path, isMember := t.path.Parent()
	parents, err := x.search(document.NewSearch(t.text), path)
	switch {
	case !succeeded(err, r):
		return refused
	case parents.Len() > 0 && !isMember && parents.First().Type() == document.Array:
		fail(errIndexOutOfBounds, r)
		return refused
	case parents.Len() == 0 || !isMember || parents.First().Type() != document.Object:
		return skipped
	}
	var edit document.Edit
	edit.Append(parents.First(), t.path.Member(value))
	return t.assign(&edit, r)
}

func (t *target) assign(edit *document.Edit, r *command.Reply) outcome {
	if !succeeded(t.commit(edit), r) {
		return refused
	}
	return assigned
}
