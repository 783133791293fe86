package document

import (
	"bytes"
	"math"
	"slices"
)

// Pieces holds the pieces of a large document.
type Pieces interface {
	// Each calls f for each piece from index i on, until f returns false. Pieces stay valid until the document changes.
	Each(i int, f func(piece []byte) bool)
}

// Text is a read-only view of a stored document. It is not safe for concurrent use.
//
// It panics if a piece does not match the directory. That ends a command which has got placeholders for cold pieces.
type Text struct {
	directory directory // nil for a small document
	pieces    Pieces
	work      *Work

	// The piece that was read last, or all of a small document.
	window       []byte
	index, start int
	setWindow    func(piece []byte) bool // for Pieces.Each; a new closure for each piece would be allocated
}

// Small returns the document with the given compact text.
func Small(text []byte) *Text { return &Text{window: text} }

// Large returns the document with the given pieces. head is Update.Head.
func Large(head []byte, pieces Pieces) *Text {
	t := &Text{directory: head, pieces: pieces}
	t.setWindow = func(piece []byte) bool {
		t.window = piece
		return false
	}
	return t
}

// CountWork adds all further work on the document to w, and makes w the limit of its searches.
func (t *Text) CountWork(w *Work) { t.work = w }

// Len returns the length of the compact text.
func (t *Text) Len() int {
	if t.directory == nil {
		return len(t.window)
	}
	return t.directory.start(t.directory.len())
}

// LongestPiece returns the length of the longest piece, which is more than a few kilobytes only if it has a long string.
func (t *Text) LongestPiece() (longest int) {
	if t.directory == nil {
		return len(t.window)
	}
	for i := range t.directory.len() {
		longest = max(longest, t.directory.end(i)-t.directory.start(i))
	}
	return longest
}

// Root returns the whole document as a value.
func (t *Text) Root() Value { return Value{text: t, end: t.Len()} }

const errMismatch = "document: a piece does not match the directory"

// matches reports whether piece can be piece i. Placeholders consist of zeros.
func (t *Text) matches(i int, piece []byte) bool {
	return len(piece) == t.directory.end(i)-t.directory.start(i) && piece[0] != 0
}

// from returns the text from an offset to the end of its piece.
func (t *Text) from(offset int) []byte {
	if uint(offset-t.start) >= uint(len(t.window)) {
		t.load(t.directory.find(offset))
	}
	return t.window[offset-t.start:]
}

func (t *Text) load(i int) {
	t.window, t.index, t.start = nil, i, t.directory.start(i)
	t.pieces.Each(i, t.setWindow)
	if !t.matches(i, t.window) {
		panic(errMismatch)
	}
}

func (t *Text) at(offset int) byte { return t.from(offset)[0] }

// eachPart calls f for the parts of the text between two offsets, in order.
func (t *Text) eachPart(from, to int, f func(part []byte)) {
	switch {
	case from == to:
	case from >= t.start && to <= t.start+len(t.window):
		f(t.window[from-t.start : to-t.start])
	default:
		t.eachPartOfPieces(from, to, f)
	}
}

// eachPartOfPieces continues after a placeholder, so that one attempt finds all the cold pieces.
func (t *Text) eachPartOfPieces(from, to int, f func(part []byte)) {
	i, isIntact := t.directory.find(from), true
	t.pieces.Each(i, func(piece []byte) bool {
		start := t.directory.start(i)
		if isIntact = isIntact && t.matches(i, piece); isIntact {
			f(piece[max(from-start, 0):min(to-start, len(piece))])
			t.window, t.index = piece, i // the next range probably continues here
			t.start = start
		}
		i++
		return t.directory.start(i) < to
	})
	if !isIntact || t.directory.start(i) < to {
		panic(errMismatch)
	}
}

func (t *Text) appendRange(dst []byte, from, to int) []byte {
	if from == to {
		return dst
	}
	if from >= t.start && to <= t.start+len(t.window) {
		return append(dst, t.window[from-t.start:to-t.start]...)
	}
	grown := slices.Grow(dst, max(to-from, 0)) // unlike dst, it escapes
	t.eachPartOfPieces(from, to, func(part []byte) { grown = append(grown, part...) })
	return grown
}

// position is an offset outside of strings, with the number of arrays and objects that are open there.
type position struct{ offset, depth int }

// A byte that is scanned is a unit of Work.
const (
	summaryWork   = 2 // for a piece that is skipped with the directory
	memberWork    = 8 // for a member whose label is compared
	searchedBytes = 8 // per unit, when a piece is searched for a label
)

// skip moves through the array or object whose entries have the given depth. It stops after n commas between those entries, or at the
// closing bracket, and returns that offset and the number of commas that it has passed. n must be positive.
func (t *Text) skip(from position, depth, n int) (offset, passed int) {
	offset, open := from.offset, from.depth
	for {
		b := t.from(offset)
		for i := 0; i < len(b); i++ {
			switch b[i] {
			case '"':
				i = stringEnd(b, i) - 1
			case '[', '{':
				open++
			case ']', '}':
				if open--; open < depth {
					t.work.add(i)
					return offset + i, passed
				}
			case ',':
				if open == depth {
					if passed++; passed == n {
						t.work.add(i)
						return offset + i + 1, passed
					}
				}
			}
		}
		next := t.index + 1
		for ; ; next++ {
			s := t.directory.at(next)
			if s.least < depth || s.least == depth && passed+s.commas >= n {
				break
			}
			if s.least == depth {
				passed += s.commas
			}
		}
		t.work.add(len(b) + (next-t.index)*summaryWork)
		offset, open = t.directory.start(next), t.directory.at(next).depth
	}
}

// valueEnd returns the offset after the value that starts at a position.
func (t *Text) valueEnd(start position) int {
	switch b := t.from(start.offset); b[0] {
	case '"':
		size := stringEnd(b, 0)
		t.work.add(size)
		return start.offset + size
	case '[', '{':
		closer, _ := t.skip(position{start.offset + 1, start.depth + 1}, start.depth+1, math.MaxInt)
		return closer + 1
	default:
		i := 1
		for i < len(b) && b[i] != ',' && !isCloser(b[i]) {
			i++
		}
		t.work.add(i)
		return start.offset + i
	}
}

// findMember searches an object for the member with a label, starting at its first member. It returns the offset of the member or of the
// closing brace.
func (t *Text) findMember(first position, label []byte) (offset int, found bool) {
	p, depth, searched := first, first.depth, -1
	for {
		b := t.from(p.offset)
		if t.directory != nil && t.index != searched {
			// Searching a piece for the label is much faster than visiting its members. The quote is too common to start with.
			searched = t.index
			if t.directory.at(t.index).least >= depth && !t.contains(b, label[1:]) {
				p = position{p.offset + len(b), t.directory.at(t.index + 1).depth}
				if p.depth == depth {
					continue
				}
				b = nil
			}
		}
		if bytes.HasPrefix(b, label) {
			return p.offset, true
		}
		t.work.add(memberWork)
		next, passed := t.skip(p, depth, 1)
		if passed == 0 {
			return next, false
		}
		p = position{next, depth}
	}
}

// contains is bytes.Contains, and accounts for its work.
func (t *Text) contains(b, part []byte) bool {
	i := bytes.Index(b, part)
	if i < 0 {
		t.work.add(len(b) / searchedBytes)
	} else {
		t.work.add(i / searchedBytes)
	}
	return i >= 0
}

func isOpener(c byte) bool { return c == '[' || c == '{' }
func isCloser(c byte) bool { return c == ']' || c == '}' }

// closerOf relies on the order of ASCII.
func closerOf(opener byte) byte { return opener + 2 }

// appendSeparator appends a comma to an unfinished array or object, unless it has no entry yet.
func appendSeparator(dst []byte) []byte {
	if isOpener(dst[len(dst)-1]) {
		return dst
	}
	return append(dst, ',')
}
