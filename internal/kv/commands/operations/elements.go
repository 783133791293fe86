package operations

import (
	"encoding/binary"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Limits of one request for elements.
const (
	// MaxElements is the maximum number of elements that a request may put or delete.
	MaxElements = MaxOperations
	// PageElements and PageBytes limit the size of a reply. A single element may exceed PageBytes.
	PageElements = 1000
	PageBytes    = 1 << 20
)

// Element is an element of a collection.
type Element = valuetype.Element

// elementSize estimates the encoded size of e.
func elementSize(e *Element) int { return len(e.Name) + len(e.Value) + 16 }

// Elements is the decoded result of an operation on a collection.
type Elements struct {
	// Length is the number of elements in the collection after the operation.
	Length uint64
	// Changed is the number of elements added or deleted.
	Changed uint64
	// Next is the position of the next page, or 0 if this is the last.
	Next     uint64
	Elements []Element
}

// encode returns the value of a result: Length, Changed and Next, followed by the encoded elements.
func (e *Elements) encode(elements []byte) []byte {
	b := make([]byte, 0, 3*binary.MaxVarintLen64+len(elements))
	for _, n := range []uint64{e.Length, e.Changed, e.Next} {
		b = binary.AppendUvarint(b, n)
	}
	return append(b, elements...)
}

// DecodeElements decodes the result of a collection command. The elements alias r.Value.
func DecodeElements(r *OpResult) (*Elements, error) {
	out, b := &Elements{}, r.Value
	for _, n := range []*uint64{&out.Length, &out.Changed, &out.Next} {
		v, size := binary.Uvarint(b)
		if size <= 0 {
			return nil, fmt.Errorf("elements: %w", errBadResult)
		}
		*n, b = v, b[size:]
	}
	var ok bool
	if out.Elements, ok = valuetype.Of(r.Type).Parts.Decode(b); !ok {
		return nil, fmt.Errorf("elements: %w", errBadResult)
	}
	return out, nil
}

// ElementsQuery selects a page of a collection, or of the requested names if there are any.
type ElementsQuery struct {
	// From is the start of the page: 0, or Next from the previous page. For lists and sorted sets it is an element
	// index, and negative values count from the end. If names are given, it is an index into them.
	From int64
	// Count is the maximum number of elements to return.
	Count int64
	// Unordered allows a sorted set to be returned in any order. In exchange, changes between pages cannot hide a member
	// that exists throughout.
	Unordered bool
}

// GetElementsArgs returns the command that reads elements of key.
func GetElementsArgs(key []byte, q ElementsQuery, names ...[]byte) (*command.Spec, [][]byte) {
	return getElementsSpec, append([][]byte{[]byte(getElementsSpec.Name), key, EncodeFixed(&q)}, names...)
}

// EncodeFixed encodes a fixed-size struct in field order, little endian, for the log and for other nodes.
func EncodeFixed(v any) []byte {
	b, err := binary.Append(nil, binary.LittleEndian, v)
	if err != nil {
		panic(err) // v has a variable-size field
	}
	return b
}

// DecodeFixed is the inverse of EncodeFixed. It reports whether b has the right length.
func DecodeFixed(b []byte, v any) bool {
	n, err := binary.Decode(b, binary.LittleEndian, v)
	return err == nil && n == len(b)
}

// getElements implements RINGKV.ELEMENTS.GET key query [name ...]. The reply is an array of one OpResult.
func getElements(c *command.Context, args [][]byte, r *command.Reply) {
	var q ElementsQuery
	if !DecodeFixed(args[2], &q) {
		r.Error(command.ErrSyntax)
		return
	}
	it := c.Item(args[1])
	result := OpResult{Found: it.Exists(), Type: it.Kind, Version: it.Version, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
	switch {
	case !it.Exists():
	case !valuetype.Of(it.Kind).IsCollection():
		result = wrongType(it.Kind, it.Version)
	default:
		result.Value = q.read(valuetype.Of(it.Kind).Open(c, args[1], it), it.Kind, args[3:])
	}
	r.Array(1)
	result.append(r)
}

// read executes the query and returns the encoded Elements.
func (q *ElementsQuery) read(from valuetype.Collection, kind store.Kind, names [][]byte) []byte {
	return q.fill(newPage(kind, int(min(max(q.Count, 0), PageElements)), PageBytes), from, names)
}

// fill is like read, but has the limits of p.
func (q *ElementsQuery) fill(p *page, from valuetype.Collection, names [][]byte) []byte {
	info := Elements{Length: uint64(from.Len())}
	byName, isNamed := from.(valuetype.Named)
	byIndex, isOrdered := from.(valuetype.Ordered)
	switch {
	case len(names) > 0 && isNamed:
		info.Next = uint64(readNamed(byName, names, clampIndex(q.From, len(names)), p))
	case len(names) > 0: // list elements have no names
	case isOrdered && !(q.Unordered && isNamed):
		first := clampIndex(q.From, from.Len())
		next := first
		if first < from.Len() {
			byIndex.EachElement(first, func(e Element) bool {
				if !p.fits(&e) {
					return false
				}
				next++
				p.add(e)
				return true
			})
		}
		if next < from.Len() {
			info.Next = uint64(next)
		}
	default:
		for info.Next = uint64(q.From); ; {
			info.Next = byName.ScanElements(info.Next, p.add)
			if info.Next == 0 || p.full() {
				break
			}
		}
	}
	return info.encode(p.elements)
}

// readNamed adds the elements for names[next:] to p. It returns the index of the first name that did not fit, or 0 if
// all did.
func readNamed(from valuetype.Named, names [][]byte, next int, p *page) int {
	for p.left = len(names); next < len(names); next++ {
		e, found := from.Element(names[next])
		if found && !p.fits(&e) {
			return next
		}
		if found {
			p.add(e)
		}
	}
	return 0
}

// clampIndex resolves an index that counts from the end if negative, and clamps it to [0, length].
func clampIndex(at int64, length int) int {
	if at < 0 {
		at = max(0, at+int64(length))
	}
	return int(min(at, int64(length)))
}
