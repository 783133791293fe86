package document

// splice replaces the text between two offsets.
type splice struct {
	from, to int
	text     []byte
	kind     spliceKind
}

func (s *splice) growth() int {
	if s.kind == afterComma {
		return len(",") + len(s.text)
	}
	return len(s.text) - (s.to - s.from)
}

// spliceKind tells what a splice does about commas, which depends on the other splices.
type spliceKind uint8

const (
	exact      spliceKind = iota
	removal               // of entries, without a comma on either side
	addition              // of entries before a closing bracket
	afterComma            // an addition that needs a comma before it

	kindBits = 2
)

// spliceList holds splices as records. A short text is the record's data. Otherwise the tag has its number in long, from 1.
type spliceList struct {
	records recordList
	long    [][]byte
}

// add appends a splice. It keeps a long text instead of copying it.
func (l *spliceList) add(kind spliceKind, from, to int, text []byte) {
	if len(text) <= maxRecordData {
		l.records.add(record{offset: from, length: to - from, tag: int(kind), data: text})
		return
	}
	n := len(l.long)
	isRepeated := n > 0 && len(l.long[n-1]) == len(text) && &l.long[n-1][0] == &text[0]
	if !isRepeated {
		l.long = append(l.long, text)
	}
	l.records.add(record{offset: from, length: to - from, tag: len(l.long)<<kindBits | int(kind)})
}

// spliceCursor visits the splices of a list in the order of the text. It leaves out those that have no effect, joins the removals of
// adjacent entries, and places the commas. A copy continues from the same place, and does not affect the original.
type spliceCursor struct {
	splice        // the current one
	isDone   bool // there is no current one
	list     *spliceList
	document *Text
	records  recordReader

	ahead    splice
	hasAhead bool
	emptied  int // the closing bracket of the last container that has lost all its entries
}

func (l *spliceList) cursor(t *Text) spliceCursor {
	c := spliceCursor{list: l, document: t, records: l.records.sortedReader(), emptied: -1}
	c.readAhead()
	c.advance()
	return c
}

func (c *spliceCursor) readAhead() {
	r, ok := c.records.next()
	c.ahead = splice{from: r.offset, to: r.offset + r.length, text: r.data, kind: spliceKind(r.tag % (1 << kindBits))}
	c.hasAhead = ok
	number := r.tag >> kindBits
	if number > 0 {
		c.ahead.text = c.list.long[number-1]
	}
}

func (c *spliceCursor) advance() {
	c.splice, c.isDone = c.ahead, !c.hasAhead
	if c.isDone {
		return
	}
	c.readAhead()
	for c.hasAhead && c.absorb(&c.ahead) {
		c.readAhead()
	}
	c.placeComma()
}

// absorb reports whether a later splice has no effect, or only extends the current one.
func (c *spliceCursor) absorb(s *splice) bool {
	if s.from < c.to || s.from == c.from {
		return true
	}
	isAdjacent := s.kind == removal && c.kind == removal && s.from == c.to+len(",")
	if isAdjacent {
		c.to = s.to
	}
	return isAdjacent
}

// placeComma extends a removal by the comma that is no longer needed, and marks an addition that needs one.
func (c *spliceCursor) placeComma() {
	switch {
	case c.kind == addition && c.from != c.emptied && !isOpener(c.document.at(c.from-1)):
		c.kind = afterComma
	case c.kind != removal:
	case c.document.at(c.to) == ',':
		c.to++
	case c.document.at(c.from-1) == ',':
		c.from--
	default:
		c.emptied = c.to
	}
}
