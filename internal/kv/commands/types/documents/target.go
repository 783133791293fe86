package documents

import (
	"bytes"
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

const errNoKey = "ERR could not perform this operation on a key that doesn't exist"

// defaultPath is the root as a legacy path. Redis documents $ as the default in RESP3, but its clients expect the replies of this one.
var defaultPath = []byte(".")

// optionalPath returns argument i, or the default.
func optionalPath(args [][]byte, i int) []byte {
	if i < len(args) {
		return args[i]
	}
	return defaultPath
}

func isRoot(path []byte) bool { return string(path) == "$" || string(path) == "." }

// hasAtMost reports whether a call has no more than n arguments, including the name. If not, it writes an error.
func hasAtMost(n int, args [][]byte, r *command.Reply) bool {
	if len(args) > n {
		r.Error(command.ErrSyntax)
	}
	return len(args) <= n
}

func fail(err error, r *command.Reply) { r.Error("ERR " + err.Error()) }

// failFrom replaces the reply that a command has begun at an offset.
func failFrom(from int, err error, r *command.Reply) { r.Fail(from, "ERR "+err.Error()) }

// succeeded writes err as the reply, unless it is nil.
func succeeded(err error, r *command.Reply) bool {
	if err != nil {
		fail(err, r)
	}
	return err == nil
}

// execution is one run of a command.
type execution struct {
	*command.Context
	work *document.Work // nil in old log entries
}

func begin(c *command.Context) execution {
	if c.Allows(formats.BoundedWork) {
		c.DocumentWork = new(document.Work)
		return execution{c, c.DocumentWork}
	}
	return execution{Context: c}
}

// textOf returns an existing document, whose work counts toward the command's limit.
func (x execution) textOf(d *keyspace.Document) *document.Text {
	text := d.Text()
	text.CountWork(x.work)
	return text
}

// target is a key, and the values that a path matches in its document.
type target struct {
	keyspace.Document
	work     *document.Work
	path     document.Path
	spelling []byte         // of the path
	text     *document.Text // nil if the key does not exist
	matches  document.Matches
}

// find searches the document at a key. If it returns false, it has written an error, or the command is a read that must be offloaded.
func (x execution) find(key, path []byte, r *command.Reply) (t *target, ok bool) {
	t = &target{spelling: path, work: x.work}
	if x.ShouldOffload(parsingCost(path)) {
		return nil, false
	}
	var err error
	t.path, err = x.work.ParsePath(path)
	if !succeeded(err, r) {
		return nil, false
	}
	t.Document, ok = x.Document(key, r)
	if !ok || !t.Exists() {
		return t, ok
	}
	t.text = x.textOf(&t.Document)
	if shouldOffload(x.Context, t.text, 1, t.path) {
		return nil, false
	}
	t.matches, err = x.search(document.NewSearch(t.text), t.path)
	if err == nil {
		err = x.work.Add(t.matches.Size()) // the command may read them all
	}
	return t, succeeded(err, r)
}

// maxCommandSteps is more steps than any script can pay for. In old log entries, a command with many paths ends after that many.
const maxCommandSteps = 512 << 20

// search is Search.Find, and adds its steps to Context.SearchSteps.
func (x execution) search(search *document.Search, path document.Path) (document.Matches, error) {
	if x.work == nil && x.InScript && x.SearchSteps > maxCommandSteps {
		return document.Matches{}, document.ErrTooMuchWork
	}
	search.PairwiseInequality = !x.Allows(formats.NegatedEquality)
	before := search.Steps()
	matches, err := search.Find(path)
	x.SearchSteps += search.Steps() - before
	return matches, err
}

// findExisting is like find, but a missing key is an error.
func (x execution) findExisting(key, path []byte, r *command.Reply) (t *target, ok bool) {
	t, ok = x.find(key, path, r)
	if ok && !t.Exists() {
		r.Error(errNoKey)
		return nil, false
	}
	return t, ok
}

// bytesPerElement is how much text a read scans in the time that it takes to visit an element of a collection.
const bytesPerElement = 64

// parsingCost is the argument of Context.ShouldOffload for parsing a path. A regular expression can take milliseconds.
func parsingCost(path []byte) int {
	if bytes.Contains(path, []byte("=~")) {
		return math.MaxInt
	}
	return len(path)
}

// shouldOffload is Context.ShouldOffload for that many searches like one of path in text.
func shouldOffload(c *command.Context, text *document.Text, searches int, path document.Path) bool {
	if !path.IsLinear() {
		return c.ShouldOffload(math.MaxInt)
	}
	return c.ShouldOffload(searches * (1 + text.Len()/bytesPerElement))
}

// maxShownPath limits the part of a path that an error repeats.
const maxShownPath = 128

func errNoPath(path []byte) string {
	return fmt.Sprintf("ERR Path '%s' does not exist", path[:min(len(path), maxShownPath)])
}

// commit applies an edit, unless it is empty. The matches must not be used afterwards. If it returns an error, it has changed nothing.
func (t *target) commit(edit *document.Edit) error {
	if edit.IsEmpty() {
		return nil
	}
	u, err := edit.Finish(t.text)
	if err == nil {
		t.Apply(u)
	}
	return err
}
