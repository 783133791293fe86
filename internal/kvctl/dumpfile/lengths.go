package dumpfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/units"
)

// A large collection takes several lines. Each has the number of elements from there to the key's end, so that a reader notices a line
// that is missing, repeated or out of place:
//
//	{"key":"jobs","type":"list","elements":[…],"version":7,"length":2500}
//	{"key":"jobs","type":"list","elements":[…],"continued":true,"version":7,"length":1500}
//	{"key":"jobs","type":"list","elements":[…],"continued":true,"version":7,"length":500}
//
// The pending entries of a stream count as elements. Readers up to 0.4.0 ignore the field, whereas they reject unknown ones.

// ErrIncompleteKey is returned for a key that lacks some of its lines.
var ErrIncompleteKey = errors.New("the key is incomplete")

// heldBytes is how much of a key a LengthWriter keeps in memory. The rest is in a temporary file.
const heldBytes = 32 << 20

// LengthWriter adds the lengths to the lines of a listing. A key can change while it is listed, so it counts the elements itself, and
// holds the lines of a key back until it has all of them.
type LengthWriter struct {
	to   io.Writer
	held []heldLine
	size int // of the held lines
	// spool is nil, and so keeps lines in memory, until a key exceeds heldBytes. dir is its private directory.
	spool *spool.Spool
	dir   string
}

type heldLine struct {
	text     spool.Blob
	elements int
}

// NewLengthWriter returns a LengthWriter. The caller must call Close.
func NewLengthWriter(to io.Writer) *LengthWriter {
	return &LengthWriter{to: to}
}

// WriteLine takes a compact JSON object and its newline, which the caller must not modify afterwards.
func (w *LengthWriter) WriteLine(text []byte) error {
	has := func(field string) bool { return bytes.Contains(text, []byte(field)) } // quotes in user data are escaped
	if !has(`"continued":true`) {
		if err := w.Flush(); err != nil {
			return err
		}
	}
	if !has(`"type":"`) || has(`"type":"json"`) || has(`"type":"bloom"`) {
		_, err := w.to.Write(text)
		return err
	}
	var l struct {
		Elements []struct{}
		Stream   struct {
			Groups []struct{ Pending []struct{} }
		}
	}
	if err := json.Unmarshal(text, &l); err != nil {
		return err
	}
	elements := len(l.Elements)
	for _, g := range l.Stream.Groups {
		elements += len(g.Pending)
	}
	blob, err := w.hold(text)
	if err != nil {
		return fmt.Errorf("hold a large key in %s: %w: set TMPDIR to another directory", os.TempDir(), err)
	}
	w.held = append(w.held, heldLine{blob, elements})
	return nil
}

func (w *LengthWriter) hold(text []byte) (_ spool.Blob, err error) {
	if w.size += len(text); w.size > heldBytes && w.spool == nil {
		if w.dir, err = os.MkdirTemp("", "ringkv-dump-"); err != nil {
			return spool.Blob{}, err
		}
		w.spool = spool.In(vfs.OS{}, w.dir).New(fullLineBytes)
	}
	return w.spool.Put(text)
}

// Flush writes the lines of the latest key, which must be complete.
func (w *LengthWriter) Flush() error {
	length := 0
	for _, l := range w.held {
		length += l.elements
	}
	for _, l := range w.held {
		text, err := l.text.Bytes()
		if err != nil {
			return err
		}
		if len(w.held) > 1 || length >= operations.PageElements || len(text) >= fullLineBytes {
			text = fmt.Appendf(nil, "%s,\"length\":%d}\n", text[:bytes.LastIndexByte(text, '}')], length)
		}
		if _, err := w.to.Write(text); err != nil {
			return err
		}
		l.text.Release()
		length -= l.elements
	}
	w.held, w.size = nil, 0
	return nil
}

// Close discards the lines that have not been flushed.
func (w *LengthWriter) Close() {
	if w.spool != nil {
		w.spool.Close()
		_ = os.Remove(w.dir) // it is empty
	}
}

// fullLineBytes is the size from which a node may have ended a line for lack of space.
const fullLineBytes = operations.PageBytes / 2

// isFull reports whether a node may have continued a record in another line for lack of space.
func (r *Record) isFull() bool {
	n := len(r.Elements)
	return n == operations.PageElements || n > 0 && n < operations.PageElements && r.Size >= fullLineBytes
}

// count returns what a record contributes to the length of its key.
func (r *Record) count() int {
	n := len(r.Elements)
	if r.State != nil {
		for _, g := range r.State.Groups {
			n += len(g.Pending)
		}
	}
	return n
}

// lengthOf returns the length that a LengthWriter has given a line, or 0. The output of "kvctl get" has a length before its elements,
// which people do not update when they edit it.
func lengthOf(l *line, text []byte) int {
	if l.Length == nil || bytes.LastIndex(text, []byte(`"length":`)) < bytes.Index(text, []byte(`"elements":`)) {
		return 0
	}
	length, _ := strconv.ParseFloat(string(bytes.Trim(l.Length, `"`)), 64) // other tools may write 5.0 or "5", and the rest means none
	return int(length)
}

// lengthChecker checks that each key has all its lines.
type lengthChecker struct {
	unverified func(*Record) error // see Reader.Unverified
	last       *Record
	hasLength  bool
	missing    int // elements of the last record's key, if it has a length
}

func (c *lengthChecker) add(r *Record) error {
	switch follows := c.last != nil && r.Name == c.last.Name && r.Type == c.last.Type; {
	case r.Continued && !follows && (r.versioned || r.length > 0): // a line that a person has written may add to an existing key
		return r.WrapError(fmt.Errorf("%w: this line continues it, but does not follow its earlier lines", ErrIncompleteKey))
	case !r.Continued || !follows:
		if err := c.endKey(); err != nil {
			return err
		}
		c.hasLength, c.missing = r.length > 0, r.length
	case c.hasLength && cmp.Or(r.length, c.missing) != c.missing:
		return r.WrapError(fmt.Errorf(`%w or out of order: "length" is %d, but the previous line leaves %d elements`,
			ErrIncompleteKey, r.length, c.missing))
	}
	c.last, c.missing = r, c.missing-r.count()
	return nil
}

func (c *lengthChecker) endKey() error {
	switch r := c.last; {
	case c.hasLength && c.missing > 0:
		return r.WrapError(fmt.Errorf(`%w: by its "length", %s should follow`, ErrIncompleteKey, units.Plural(c.missing, "more element")))
	case r != nil && r.versioned && r.length == 0 && r.isFull() && c.unverified != nil:
		return c.unverified(r)
	}
	return nil
}
