package documents

import (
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
	switch a.run(c, args[1], args[2], args[3], r) {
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
	c.Store.Begin()
	for i := 1; i < len(args); i += 3 {
		before := lengthInWorkspace(c, args[i])
		if outcome := (assignment{}).run(c, args[i], args[i+1], args[i+2], r); outcome != assigned {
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

type outcome uint8

const (
	assigned outcome = iota
	skipped          // a condition is not met, or the path has no parent
	refused          // the reply is an error
)

func (a assignment) run(c *command.Context, key, path, json []byte, r *command.Reply) outcome {
	value, err := document.Parse(json, c.Buffer(len(json))[:0])
	if !succeeded(err, r) {
		return refused
	}
	if isRoot(path) && !a.merges {
		return a.replaceDocument(c, key, value, r) // it needs no search
	}
	t, ok := find(c, key, path, r)
	switch {
	case !ok:
		return refused
	case !t.Exists() && !t.path.IsRoot():
		r.Error(errNotAtRoot)
		return refused
	case len(t.matches) > 0 && a.ifMissing, len(t.matches) == 0 && a.ifExists:
		return skipped
	case len(t.matches) > 0:
		return a.replaceMatches(t, value, r)
	case a.merges:
		value = value.WithoutNulls()
	}
	if !t.Exists() {
		t.Apply(document.New(value.Text))
		return assigned
	}
	return addMember(c, t, value, r)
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
	matches := document.Outermost(t.matches)
	if a.merges && len(matches) > document.MaxBytes/len(value.Text) { // the patch is read again for each match
		fail(document.ErrTooLarge, r)
		return refused
	}
	for _, v := range matches {
		if a.merges {
			edit.Merge(v, value)
		} else {
			edit.Replace(v, value)
		}
	}
	return t.assign(&edit, r)
}

// addMember creates the value at a path without matches.
func addMember(c *command.Context, t *target, value document.Literal, r *command.Reply) outcome {
	if !t.path.IsSingular() {
		r.Error(errDynamicPath)
		return refused
	}
	path, isMember := t.path.Parent()
	parents, err := findCounting(c, document.NewSearch(t.text), path)
	switch {
	case !succeeded(err, r):
		return refused
	case len(parents) > 0 && !isMember && parents[0].Type() == document.Array:
		fail(errIndexOutOfBounds, r)
		return refused
	case len(parents) == 0 || !isMember || parents[0].Type() != document.Object:
		return skipped
	}
	var edit document.Edit
	edit.Append(parents[0], t.path.Member(value))
	return t.assign(&edit, r)
}

func (t *target) assign(edit *document.Edit, r *command.Reply) outcome {
	if !t.commit(edit, r, func() {}) {
		return refused
	}
	return assigned
}
