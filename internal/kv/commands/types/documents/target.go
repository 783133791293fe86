package documents

import (
	"fmt"
	"math"
	"slices"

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

// succeeded writes err as the reply, unless it is nil.
func succeeded(err error, r *command.Reply) bool {
	if err != nil {
		fail(err, r)
	}
	return err == nil
}

// target is a key, and the values that a path matches in its document.
type target struct {
	keyspace.Document
	path     document.Path
	spelling []byte         // of the path
	text     *document.Text // nil if the key does not exist
	matches  []document.Value
}

// find searches the document at a key. If it returns false, it has written an error, or the command is a read that must be offloaded.
func find(c *command.Context, key, path []byte, r *command.Reply) (t *target, ok bool) {
	t = &target{spelling: path}
	var err error
	if t.path, err = document.ParsePath(path); !succeeded(err, r) {
		return nil, false
	}
	if t.Document, ok = c.Document(key, r); !ok || !t.Exists() {
		return t, ok
	}
	if t.text = t.Text(); shouldOffload(c, t.text, 1, t.path) {
		return nil, false
	}
	t.matches, err = findCounting(c, document.NewSearch(t.text), t.path)
	return t, succeeded(err, r)
}

// maxCommandSteps is more work than any script can pay for. A command with many paths need not finish once it has done that much.
const maxCommandSteps = 512 << 20

// findCounting is Search.Find, and adds its work to Context.SearchSteps.
func findCounting(c *command.Context, search *document.Search, path document.Path) ([]document.Value, error) {
	if c.InScript && c.SearchSteps > maxCommandSteps {
		return nil, document.ErrTooMuchWork
	}
	search.PairwiseInequality = !c.Allows(formats.NegatedEquality)
	before := search.Steps()
	matches, err := search.Find(path)
	c.SearchSteps += search.Steps() - before
	return matches, err
}

// findExisting is like find, but a missing key is an error.
func findExisting(c *command.Context, key, path []byte, r *command.Reply) (t *target, ok bool) {
	if t, ok = find(c, key, path, r); ok && !t.Exists() {
		r.Error(errNoKey)
		return nil, false
	}
	return t, ok
}

// bytesPerElement is how much text a read scans in the time that it takes to visit an element of a collection.
const bytesPerElement = 64

// shouldOffload is Context.ShouldOffload for a search of that many documents like text.
func shouldOffload(c *command.Context, text *document.Text, documents int, paths ...document.Path) bool {
	if slices.ContainsFunc(paths, func(p document.Path) bool { return !p.IsLinear() }) {
		return c.ShouldOffload(math.MaxInt)
	}
	return c.ShouldOffload(len(paths) * documents * (1 + text.Len()/bytesPerElement))
}

// maxShownPath limits the part of a path that an error repeats.
const maxShownPath = 128

func errNoPath(path []byte) string {
	return fmt.Sprintf("ERR Path '%s' does not exist", path[:min(len(path), maxShownPath)])
}

// commit applies an edit, unless it is empty. It first calls reply, which may still read the old values.
func (t *target) commit(edit *document.Edit, r *command.Reply, reply func()) (ok bool) {
	if edit.IsEmpty() {
		reply()
		return true
	}
	u, err := edit.Finish(t.text)
	if !succeeded(err, r) {
		return false
	}
	reply()
	t.Apply(u)
	return true
}
