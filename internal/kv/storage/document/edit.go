package document

import (
	"cmp"
	"slices"
)

// Edit collects changes to one document, which all refer to its text before the edit. A change within a value that is replaced or removed
// has no effect, and neither has a second change at the same place. The zero value is ready to use.
type Edit struct {
	splices []splice
	err     error
}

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
)

// IsEmpty reports whether no change has been made.
func (e *Edit) IsEmpty() bool { return len(e.splices) == 0 && e.err == nil }

func (e *Edit) add(kind spliceKind, from, to int, text []byte) {
	e.splices = append(e.splices, splice{from, to, text, kind})
}

func (e *Edit) checkDepth(depth int) {
	if depth > MaxDepth {
		e.err = ErrTooDeep
	}
}

// Replace replaces a value.
func (e *Edit) Replace(v Value, with Literal) {
	e.checkDepth(v.depth + with.Depth)
	e.add(exact, v.start, v.measured().end, with.Text)
}

// Remove removes the entries of a container from first to last.
func (e *Edit) Remove(first, last Value) { e.add(removal, first.head, last.measured().end, nil) }

// Clear removes all entries of an Array or an Object.
func (e *Edit) Clear(v Value) { e.add(exact, v.start+1, v.measured().end-1, nil) }

// Extend appends the characters of one String to another.
func (e *Edit) Extend(v Value, suffix Literal) {
	quote := v.measured().end - 1
	e.add(exact, quote, quote, suffix.Text[1:len(suffix.Text)-1])
}

// Entries is one or more elements or members, ready to be inserted.
type Entries struct {
	text  []byte // each entry is followed by a comma
	depth int
}

// AddElement appends an element.
func (n *Entries) AddElement(l Literal) { n.add(nil, l) }

func (n *Entries) add(label []byte, l Literal) {
	n.text, n.depth = append(append(append(n.text, label...), l.Text...), ','), max(n.depth, l.Depth)
}

// Append adds entries at the end of an Array or an Object. The object must not have members with their names.
func (e *Edit) Append(container Value, entries Entries) {
	closer := container.measured().end - 1
	e.checkDepth(container.depth + 1 + entries.depth)
	e.add(addition, closer, closer, entries.text[:len(entries.text)-1])
}

// Insert adds elements before another one.
func (e *Edit) Insert(before Value, elements Entries) {
	e.checkDepth(before.depth + elements.depth)
	e.add(exact, before.head, before.head, elements.text)
}

// Finish computes the edited document. It does not change t, and the result does not alias it.
func (e *Edit) Finish(t *Text) (Update, error) {
	if e.err != nil {
		return Update{}, e.err
	}
	splices := withoutOverlaps(e.splices)
	placeCommas(t, splices)
	size := t.Len()
	for _, s := range splices {
		size += s.growth()
	}
	if size > MaxBytes {
		return Update{}, ErrTooLarge
	}
	return t.update(splices, size), nil
}

// withoutOverlaps sorts splices, drops those that have no effect, and joins the removals of adjacent entries.
func withoutOverlaps(splices []splice) []splice {
	slices.SortStableFunc(splices, func(a, b splice) int { return cmp.Compare(a.from, b.from) })
	kept := splices[:min(len(splices), 1)]
	for _, s := range splices[len(kept):] {
		switch last := &kept[len(kept)-1]; {
		case s.from < last.to, s.from == last.from:
		case s.kind == removal && last.kind == removal && s.from == last.to+len(","):
			last.to = s.to
		default:
			kept = append(kept, s)
		}
	}
	return kept
}

// placeCommas extends each removal by the comma that is no longer needed, and marks the additions that need one.
func placeCommas(t *Text, splices []splice) {
	emptied := -1 // the closing bracket of the last container that has lost all its entries
	for i := range splices {
		switch s := &splices[i]; {
		case s.kind == addition && s.from != emptied && !isOpener(t.at(s.from-1)):
			s.kind = afterComma
		case s.kind != removal:
		case t.at(s.to) == ',':
			s.to++
		case t.at(s.from-1) == ',':
			s.from--
		default:
			emptied = s.to
		}
	}
}

// Outermost sorts values by their place in the document, and drops repeated ones and those within another.
func Outermost(values []Value) []Value {
	slices.SortFunc(values, func(a, b Value) int { return cmp.Compare(a.start, b.start) })
	kept, end := values[:0], 0
	for _, v := range values {
		if v.start >= end {
			kept, end = append(kept, v), v.measured().end
		}
	}
	return kept
}
