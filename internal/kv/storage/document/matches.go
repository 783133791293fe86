package document

import "iter"

// Matches is a list of values of one document. The zero value is empty.
type Matches struct {
	text *Text
	list recordList
	size int
}

// depthBits is the part of a record's tag that holds the depth of a match. The rest is the length of its label.
const depthBits = 8

// add appends a value that has been measured.
func (m *Matches) add(v Value) {
	m.text = v.text
	m.size += v.Size()
	m.list.add(record{offset: v.start, length: v.Size(), tag: (v.start-v.head)<<depthBits | v.depth})
}

func (m *Matches) valueOf(r record) Value {
	return Value{text: m.text, head: r.offset - r.tag>>depthBits, start: r.offset, end: r.offset + r.length, depth: r.tag % (1 << depthBits)}
}

// Len returns the number of values.
func (m *Matches) Len() int { return m.list.count }

// Size returns the total length of the values' compact text.
func (m *Matches) Size() int { return m.size }

// Memory returns the bytes that the list itself takes.
func (m *Matches) Memory() int { return m.list.bytes() }

// First returns the first value. There must be one.
func (m *Matches) First() Value {
	r, _ := m.list.decode(0)
	return m.valueOf(r)
}

// KeepFirst drops all values but the first.
func (m *Matches) KeepFirst() {
	if m.Len() > 1 {
		first := m.First()
		*m = Matches{}
		m.add(first)
	}
}

// All returns the values in their order.
func (m *Matches) All() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		for records := m.list.reader(); ; {
			r, ok := records.next()
			if !ok || !yield(m.valueOf(r)) {
				return
			}
		}
	}
}

// Outermost returns the values by their place in the document, without repeated ones and those within another.
func (m *Matches) Outermost() iter.Seq[Value] {
	sorted := m.list.sortedReader()
	return func(yield func(Value) bool) {
		for records, end := sorted, 0; ; {
			r, ok := records.next()
			switch {
			case !ok:
				return
			case r.offset < end:
			case !yield(m.valueOf(r)):
				return
			default:
				end = r.offset + r.length
			}
		}
	}
}
