package command

import (
	"math"
	"strconv"
)

// ElementScan holds the parameters of a scan over the elements of one key, such as SSCAN.
type ElementScan struct {
	// Cursor is the position to resume at, and Count the approximate number of elements to visit.
	Cursor uint64
	Count  int
	// Pattern filters element names. Nil matches all.
	Pattern []byte
}

// ScanCursor parses the cursor of an element scan, or writes an error reply. Options are parsed separately because
// Redis checks the key first, and the options only if there is something to scan.
func ScanCursor(arg []byte, r *Reply) (ElementScan, bool) {
	cursor, ok := ParseCursor(arg)
	if !ok {
		r.Error(ErrCursor)
	}
	return ElementScan{Cursor: cursor, Count: 10}, ok
}

// Options parses MATCH and COUNT, or writes an error reply and returns false.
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

// CutOption removes a flag without an argument from the scan options, and reports whether it was present.
func CutOption(options [][]byte, name string) (rest [][]byte, found bool) {
	for i := 0; i < len(options); i += 2 {
		if Is(options[i], name) {
			rest, _ = CutOption(options[i+1:], name)
			return append(options[:i:i], rest...), true
		}
	}
	return options, false
}

// maxScanReply is the approximate size limit of an element scan's reply, regardless of COUNT.
const maxScanReply = 32 << 20

// ScanResult accumulates the elements returned by a scan.
type ScanResult struct {
	n       int
	replies Reply
	glob    Glob
}

// NewScanResult returns an empty ScanResult backed by the scratch buffer.
func (c *Context) NewScanResult(s *ElementScan) ScanResult {
	return ScanResult{replies: Reply{Buf: c.Scratch()}, glob: c.NewGlob(s.Pattern)}
}

// Matches reports whether an element name matches the scan's pattern.
func (r *ScanResult) Matches(name []byte) bool { return r.glob.pattern == nil || r.glob.Match(name) }

// Add appends one part of an element, such as a field or its value, unless the reply is already too long.
func (r *ScanResult) Add(part []byte) {
	if r.replies.IsError() {
		return
	}
	r.n++
	r.replies.Bulk(part)
	r.replies.Fits(0, "scan with NOVALUES, and ask for the long values one by one")
}

// IsFull reports whether the reply is large enough that the remaining elements should be left to the next call.
func (r *ScanResult) IsFull() bool { return len(r.replies.Buf) > maxScanReply }

// ReplyScan writes the reply to a scan: the next cursor and the elements found.
func (c *Context) ReplyScan(next uint64, f *ScanResult, r *Reply) {
	if f.glob.IsExceeded() {
		r.Error(ErrPatternTooSlow)
		return
	}
	if !f.replies.IsError() {
		r.Array(2)
		var digits [20]byte
		r.Bulk(strconv.AppendUint(digits[:0], next, 10))
		r.Array(f.n)
	}
	r.Raw(f.replies.Buf)
	c.KeepScratch(f.replies.Buf)
}
