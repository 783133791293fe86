package document

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

// Update describes how to store a new or edited document.
type Update struct {
	// Head is the text of a small document, or the directory of a large one.
	Head []byte
	// KeepsPieces is set if Runs refers to the existing pieces. Otherwise those are discarded.
	KeepsPieces bool
	// Runs is in the order of the text. It is empty for a small document.
	Runs []Run
}

// IsEmptyContainer reports whether the document is now [] or {}.
func (u *Update) IsEmptyContainer() bool {
	return len(u.Runs) == 0 && isOpener(u.Head[0]) && len(u.Head) == 2
}

// Run replaces Count pieces, starting at Index, with others. Index refers to the pieces before the update.
type Run struct {
	Index, Count int
	Pieces       [][]byte
}

// New returns the update that replaces a whole document with compact text. It aliases text.
func New(text []byte) Update {
	if len(text) <= maxSmall {
		return Update{Head: text}
	}
	d, pieces := directory(nil).appendCut(text, 0)
	return Update{Head: d, Runs: []Run{{Pieces: pieces}}}
}

// update applies splices that result in the given size.
func (t *Text) update(splices *spliceCursor, size int) Update {
	if t.directory == nil || size <= maxSmall/2 {
		t.work.add(rewriteWork * size)
		return New(t.appendSpliced(make([]byte, 0, size), 0, t.Len(), splices, math.MaxInt))
	}
	old, kept := t.directory, 0
	t.work.add(len(old))
	d, u := make(directory, 0, len(old)+entryBytes), Update{KeepsPieces: true}
	for !splices.isDone {
		first, last, n, size := old.firstRun(*splices)
		t.work.add(rewriteWork * size)
		heapguard.Before(size)
		text := t.appendSpliced(make([]byte, 0, size), old.start(first), old.end(last), splices, n)
		run := Run{Index: first, Count: last + 1 - first}
		d, run.Pieces = d.appendMoved(old, kept, first).appendCut(text, old.at(first).depth)
		u.Runs, kept = append(u.Runs, run), last+1
	}
	u.Head = d.appendMoved(old, kept, old.len())
	return u
}

// rewriteWork is the Work for a byte that is copied, cut and stored.
const rewriteWork = 1

// firstRun returns the pieces that must be cut again for the next n splices, and the size of their new text. The last piece reaches
// beyond those splices, so the text still ends with a comma.
func (d directory) firstRun(s spliceCursor) (first, last, n, size int) {
	first = d.find(s.from)
	last, growth := first, 0
	for ; ; last++ {
		for ; !s.isDone && s.from < d.end(last); s.advance() {
			if s.to >= d.end(last) {
				last = d.find(s.to)
			}
			growth += s.growth()
			n++
		}
		size = d.end(last) - d.start(first) + growth
		if size >= minPiece || last == d.len()-1 || size+d.end(last+1)-d.end(last) > maxPiece {
			return first, last, n, size
		}
	}
}

// appendSpliced appends the text between two offsets, with up to n splices that are between them. It advances the cursor past those.
func (t *Text) appendSpliced(dst []byte, from, to int, s *spliceCursor, n int) []byte {
	for ; n > 0 && !s.isDone; n-- {
		dst = t.appendRange(dst, from, s.from)
		if s.kind == afterComma {
			dst = append(dst, ',')
		}
		dst, from = append(dst, s.text...), s.to
		s.advance()
	}
	return t.appendRange(dst, from, to)
}
