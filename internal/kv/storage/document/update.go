package document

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

// update applies sorted splices that do not overlap, and that result in the given size.
func (t *Text) update(splices []splice, size int) Update {
	if t.directory == nil || size <= maxSmall/2 {
		return New(t.appendSpliced(make([]byte, 0, size), 0, t.Len(), splices))
	}
	old, kept := t.directory, 0
	d, u := make(directory, 0, len(old)+entryBytes), Update{KeepsPieces: true}
	for len(splices) > 0 {
		first, last, n, size := old.firstRun(splices)
		text := t.appendSpliced(make([]byte, 0, size), old.start(first), old.end(last), splices[:n])
		run := Run{Index: first, Count: last + 1 - first}
		d, run.Pieces = d.appendMoved(old, kept, first).appendCut(text, old.at(first).depth)
		u.Runs, splices, kept = append(u.Runs, run), splices[n:], last+1
	}
	u.Head = d.appendMoved(old, kept, old.len())
	return u
}

// firstRun returns the pieces that must be cut again for the first n splices, and the size of their new text. The last piece reaches
// beyond those splices, so the text still ends with a comma.
func (d directory) firstRun(splices []splice) (first, last, n, size int) {
	first = d.find(splices[0].from)
	last, growth := first, 0
	for ; ; last++ {
		for ; n < len(splices) && splices[n].from < d.end(last); n++ {
			s := &splices[n]
			last, growth = max(last, d.find(s.to)), growth+s.growth()
		}
		size = d.end(last) - d.start(first) + growth
		if size >= minPiece || last == d.len()-1 || size+d.end(last+1)-d.end(last) > maxPiece {
			return first, last, n, size
		}
	}
}

// appendSpliced appends the text between two offsets, with the splices that lie between them.
func (t *Text) appendSpliced(dst []byte, from, to int, splices []splice) []byte {
	for _, s := range splices {
		if dst = t.appendRange(dst, from, s.from); s.kind == afterComma {
			dst = append(dst, ',')
		}
		dst, from = append(dst, s.text...), s.to
	}
	return t.appendRange(dst, from, to)
}
