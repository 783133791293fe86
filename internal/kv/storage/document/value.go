package document

import (
	"iter"
	"math"
)

// Type is the type of a JSON value.
type Type uint8

// The types. Redis distinguishes integers from other numbers.
const (
	Null Type = iota
	Boolean
	Integer
	Float
	String
	Array
	Object
)

// String returns the name that JSON.TYPE uses.
func (t Type) String() string {
	return [...]string{"null", "boolean", "integer", "number", "string", "array", "object"}[t]
}

// IsNumber reports whether the type is Integer or Float.
func (t Type) IsNumber() bool { return t == Integer || t == Float }

// Value is a place in a document. It is valid until the document changes, and so are the slices that its methods return.
//
// The elements of arrays and the members of objects are both called entries. A member starts with its label: the quoted name and a colon.
type Value struct {
	text        *Text
	head, start int // the offsets of the label and of the value, which are equal without a label
	end         int // 0 if it is not known yet
	depth       int // the number of arrays and objects around the value
}

func (v Value) firstByte() byte   { return v.text.at(v.start) }
func (v Value) isContainer() bool { return isOpener(v.firstByte()) }

// inside returns the position of a container's first entry.
func (v Value) inside() position { return position{v.start + 1, v.depth + 1} }

// measured returns v with its end.
func (v Value) measured() Value {
	if v.end == 0 {
		v.end = v.text.valueEnd(position{v.start, v.depth})
	}
	return v
}

// IsRoot reports whether the value is the whole document.
func (v Value) IsRoot() bool { return v.start == 0 }

// Type returns the value's type.
func (v Value) Type() Type {
	switch v.firstByte() {
	case 'n':
		return Null
	case 't', 'f':
		return Boolean
	case '"':
		return String
	case '[':
		return Array
	case '{':
		return Object
	}
	if _, isInteger := parseInteger(v.token()); isInteger {
		return Integer
	}
	return Float
}

// Size returns the length of the value's compact text.
func (v Value) Size() int { return v.measured().end - v.start }

// AppendTo appends the value's compact text.
func (v Value) AppendTo(dst []byte) []byte { return v.text.appendRange(dst, v.start, v.measured().end) }

// AppendParts appends slices of the document that together are the value's compact text.
func (v Value) AppendParts(parts [][]byte) [][]byte {
	v.text.eachPart(v.start, v.measured().end, func(part []byte) { parts = append(parts, part) })
	return parts
}

// token returns the text of a value that is not a container, or of any value in a Literal.
func (v Value) token() []byte {
	size := v.Size()
	return v.text.from(v.start)[:size]
}

// Bool returns the value of a Boolean.
func (v Value) Bool() bool { return v.firstByte() == 't' }

// Number returns the value of an Integer or a Float.
func (v Value) Number() Number { return parseNumber(v.token()) }

// Content returns the characters of a String in UTF-8.
func (v Value) Content() []byte { return unquote(v.token()) }

// label is empty unless the value belongs to a member.
func (v Value) label() []byte { return v.text.from(v.head)[:v.start-v.head] }

// Name returns the name of the member that the value belongs to.
func (v Value) Name() []byte {
	label := v.label()
	return unquote(label[:len(label)-1])
}

// IsEmpty reports whether an Array or an Object has no entries.
func (v Value) IsEmpty() bool { return isCloser(v.text.at(v.start + 1)) }

// Len returns the number of entries of an Array or an Object.
func (v Value) Len() int {
	if v.IsEmpty() {
		return 0
	}
	_, commas := v.text.skip(v.inside(), v.depth+1, math.MaxInt)
	return commas + 1
}

// Entries returns the elements of an Array, or the values of the members of an Object. Other values have none.
func (v Value) Entries() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		if v.isContainer() && !v.IsEmpty() {
			v.text.eachEntry(v.inside(), v.firstByte() == '{', yield)
		}
	}
}

// ElementsFrom returns the elements of an Array from index i on.
func (v Value) ElementsFrom(i int) iter.Seq[Value] {
	return func(yield func(Value) bool) {
		if first, ok := v.Element(i); ok {
			v.text.eachEntry(position{first.start, first.depth}, false, yield)
		}
	}
}

// entryWork is the Work for a visit to an entry, besides its text.
const entryWork = 16

func (t *Text) eachEntry(first position, areMembers bool, yield func(Value) bool) {
	for offset := first.offset; ; {
		e := Value{text: t, head: offset, start: offset, depth: first.depth}
		if areMembers {
			e.start += stringEnd(t.from(offset), 0) + len(":")
		}
		t.work.add(entryWork + e.start - e.head)
		e = e.measured()
		if !yield(e) || t.at(e.end) != ',' {
			return
		}
		offset = e.end + 1
	}
}

// Element returns the element of an Array at an index that is not negative. It returns false if the array is too short, along with the
// place of the closing bracket.
func (v Value) Element(i int) (element Value, ok bool) {
	offset, passed := v.start+1, 0
	if i > 0 {
		offset, passed = v.text.skip(v.inside(), v.depth+1, i)
	}
	return Value{text: v.text, head: offset, start: offset, depth: v.depth + 1}, passed == i && !isCloser(v.text.at(offset))
}

// member returns the value of the member of an Object with a label. Without such a member, it returns false and the place of the
// closing brace.
func (v Value) member(label []byte) (member Value, ok bool) {
	offset, ok := v.text.findMember(v.inside(), label)
	return Value{text: v.text, head: offset, start: offset + len(label), depth: v.depth + 1}, ok
}
