package document

// Edit collects changes to one document, which all refer to its text before the edit. A change within a value that is replaced or removed
// has no effect, and neither has a second change at the same place. The zero value is ready to use.
type Edit struct {
	splices spliceList
	err     error
	number  []byte
}

// IsEmpty reports whether no change has been made.
func (e *Edit) IsEmpty() bool { return e.splices.records.count == 0 && e.err == nil }

func (e *Edit) checkDepth(depth int) {
	if depth > MaxDepth {
		e.err = ErrTooDeep
	}
}

// Replace replaces a value.
func (e *Edit) Replace(v Value, with Literal) {
	e.checkDepth(v.depth + with.Depth)
	e.splices.add(exact, v.start, v.measured().end, with.Text)
}

// ReplaceWithNumber is Replace without an allocation for each number.
func (e *Edit) ReplaceWithNumber(v Value, n Number) {
	e.number = n.AppendTo(e.number[:0])
	e.splices.add(exact, v.start, v.measured().end, e.number) // it is short, and so is copied
}

// Remove removes the entries of a container from first to last.
func (e *Edit) Remove(first, last Value) {
	e.splices.add(removal, first.head, last.measured().end, nil)
}

// Clear removes all entries of an Array or an Object.
func (e *Edit) Clear(v Value) { e.splices.add(exact, v.start+1, v.measured().end-1, nil) }

// Extend appends the characters of one String to another.
func (e *Edit) Extend(v Value, suffix Literal) {
	quote := v.measured().end - 1
	e.splices.add(exact, quote, quote, suffix.Text[1:len(suffix.Text)-1])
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
	e.splices.add(addition, closer, closer, entries.text[:len(entries.text)-1])
}

// Insert adds elements before another one.
func (e *Edit) Insert(before Value, elements Entries) {
	e.checkDepth(before.depth + elements.depth)
	e.splices.add(exact, before.head, before.head, elements.text)
}

// Finish computes the edited document. It does not change t, and the result does not alias it.
func (e *Edit) Finish(t *Text) (Update, error) {
	if e.err != nil {
		return Update{}, e.err
	}
	splices, size := e.splices.cursor(t), t.Len()
	for s := splices; !s.isDone; s.advance() {
		size += s.growth()
	}
	if size > MaxBytes {
		return Update{}, ErrTooLarge
	}
	return t.update(&splices, size), nil
}
