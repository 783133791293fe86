package command

import (
	"math"
	"strconv"
)

// ElementScan is a scan through the elements of one key, as SSCAN asks for it.
type ElementScan struct {
	// Cursor is where to go on, and Count about how many elements to look at.
	Cursor uint64
	Count  int
	// Pattern is what names must match; nil: all do.
	Pattern []byte
}

// ScanCursor reads the cursor of a scan through elements, or adds the error reply. Redis looks at
// the key next, and at the options only if there is something to scan.
func ScanCursor(arg []byte, r *Reply) (ElementScan, bool) {
	cursor, ok := ParseCursor(arg)
	if !ok {
		r.Error(ErrCursor)
	}
	return ElementScan{Cursor: cursor, Count: 10}, ok
}

// Options reads MATCH and COUNT, or adds the error reply.
func (s *ElementScan) Options(options [][]byte, r *Reply) bool {
	for ; len(options) > 0; options = options[2:] {
		switch {
		case len(options) > 1 && Is(options[0], "COUNT"):
			n, ok := IntArg(options[1], r)
			if !ok {
				return false
			}
			if n < 1 {
				r.Error(ErrSyntax)
				return false
			}
			s.Count = int(min(n, math.MaxInt32))
		case len(options) > 1 && Is(options[0], "MATCH"):
			if s.Pattern = options[1]; string(s.Pattern) == "*" {
				s.Pattern = nil
			}
		default:
			r.Error(ErrSyntax)
			return false
		}
	}
	return true
}

// TakeAllIfCompact makes a new scan return the whole collection, whatever COUNT says, if Redis would keep the collection in a
// compact encoding. Applications count on that for small collections.
func (s *ElementScan) TakeAllIfCompact(c *Context, encoding string) {
	if s.Cursor == 0 && encoding != "hashtable" && encoding != "skiplist" && !c.InLegacyScript {
		s.Count = math.MaxInt32
	}
}

// CutOption returns the options that all scans have, and whether one without an argument was among them.
func CutOption(options [][]byte, name string) (rest [][]byte, found bool) {
	for i := 0; i < len(options); i += 2 {
		if Is(options[i], name) {
			rest, _ = CutOption(options[i+1:], name)
			return append(options[:i:i], rest...), true
		}
	}
	return options, false
}

// Matches tells whether an element's name is asked for.
func (s *ElementScan) Matches(name []byte) bool {
	return s.Pattern == nil || GlobMatch(s.Pattern, name)
}

// longScan is about how long the reply to a scan through elements is at most, whatever COUNT it was given.
const longScan = 32 << 20

// Found collects what a scan finds.
type Found struct {
	n       int
	replies Reply
}

// Found returns an empty one.
func (c *Context) Found() Found { return Found{replies: Reply{Buf: c.Scratch()}} }

// Add adds a part of an element, unless the reply is too long already.
func (f *Found) Add(part []byte) {
	if f.replies.IsError() {
		return
	}
	f.n++
	f.replies.Bulk(part)
	f.replies.Fits(0, "scan with NOVALUES, and ask for the long values one by one")
}

// IsLong tells whether the reply is so long that the rest is left to the next call.
func (f *Found) IsLong() bool { return len(f.replies.Buf) > longScan }

// Scanned adds the reply to a scan: the cursor to go on with, and what was found.
func (c *Context) Scanned(next uint64, f *Found, r *Reply) {
	if !f.replies.IsError() {
		r.Array(2)
		var digits [20]byte
		r.Bulk(strconv.AppendUint(digits[:0], next, 10))
		r.Array(f.n)
	}
	r.Raw(f.replies.Buf)
	c.Keep(f.replies.Buf)
}
