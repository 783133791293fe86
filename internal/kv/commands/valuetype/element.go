package valuetype

import (
	"encoding/binary"
	"math"
)

// Element is an element of a hash, list, set, sorted set or stream.
type Element struct {
	// Name is the field of a hash, the member of a set or sorted set, or the ID of a stream's entry.
	Name []byte
	// Value is the value of a hash field or list element.
	Value []byte
	// Score is the score of a sorted set member.
	Score float64
	// ExpireAt is the expiry time of a hash field in milliseconds since the Unix epoch, or 0 for none.
	ExpireAt int64
	// Fields holds the fields of a stream entry.
	Fields []Element
}

// Parts is a set of the fields of Element.
type Parts uint8

// The parts of an element. ExpiryPart is optional in each element; the others are required.
const (
	NamePart Parts = 1 << iota
	ValuePart
	ScorePart
	ExpiryPart
	FieldsPart
)

// Collection is the interface common to all collection types. Elements obtained from it alias the store's memory and
// are valid until the next change.
type Collection interface {
	Len() int
	Save()
}

// Named is a collection whose elements have names.
type Named interface {
	Collection
	Element(name []byte) (Element, bool)
	PutElement(e *Element) (isNew bool)
	RemoveElement(name []byte) bool
	// ScanElements calls f for the next elements at cursor and returns the next cursor. A scan starts and ends with 0.
	ScanElements(cursor uint64, f func(Element)) (next uint64)
}

// Ordered is a collection whose elements have indexes.
type Ordered interface {
	Collection
	EachElement(from int, f func(Element) bool)
	RemoveElements(from, n int)
}

// Sequence is an ordered collection in which the caller chooses the index of each element.
type Sequence interface {
	Ordered
	Insert(at int, value []byte)
	Replace(at int, value []byte)
}

// Append appends the encoding of e for the log and for other nodes: its length-prefixed name and value, followed by an 8-byte
// expiry time or score if p has that part. With FieldsPart, the value holds the fields, encoded in the same way.
func (p Parts) Append(b []byte, e *Element) []byte {
	b = append(binary.AppendUvarint(b, uint64(len(e.Name))), e.Name...)
	b = append(binary.AppendUvarint(b, uint64(len(e.Value))), e.Value...)
	switch {
	case p&ExpiryPart != 0:
		b = binary.LittleEndian.AppendUint64(b, uint64(e.ExpireAt))
	case p&ScorePart != 0:
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(e.Score))
	}
	return b
}

// Decode decodes a series of elements encoded by Append. The elements alias b.
func (p Parts) Decode(b []byte) (out []Element, ok bool) {
	next := func() []byte {
		n, size := binary.Uvarint(b)
		if ok = ok && size > 0 && n <= uint64(len(b)-size); !ok {
			return nil
		}
		part := b[size : size+int(n) : size+int(n)]
		b = b[size+int(n):]
		return part
	}
	for ok = true; ok && len(b) > 0; {
		e := Element{Name: next(), Value: next()}
		if p&(ExpiryPart|ScorePart) != 0 {
			if len(b) < 8 {
				return nil, false
			}
			number := binary.LittleEndian.Uint64(b)
			if b = b[8:]; p&ExpiryPart != 0 {
				e.ExpireAt = int64(number)
			} else {
				e.Score = math.Float64frombits(number)
			}
		}
		if p&FieldsPart != 0 && ok {
			e.Fields, ok = fieldParts.Decode(e.Value)
			e.Value = nil
		}
		out = append(out, e)
	}
	return out, ok
}

// fieldParts are the parts of the elements in Element.Fields.
const fieldParts = NamePart | ValuePart

// Callers discover these interfaces with type assertions, which a changed method signature would silently defeat.
var (
	_ = []Named{(*hash)(nil), (*set)(nil), (*sortedSet)(nil), (*stream)(nil)}
	_ = []Ordered{(*sortedSet)(nil), (*stream)(nil)}
	_ = []Sequence{(*list)(nil)}
)
