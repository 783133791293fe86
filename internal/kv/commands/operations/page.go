package operations

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// page collects the elements of a reply, up to a count and an approximate size.
type page struct {
	kind        store.Kind
	left, bytes int
	strict      bool // the size limit also applies to the first element
	rejected    bool // an element was rejected for its size
	elements    []byte
}

func newPage(kind store.Kind, count, bytes int) *page {
	return &page{kind: kind, left: count, bytes: bytes}
}

// full reports whether the page has reached one of its limits.
func (p *page) full() bool { return p.left <= 0 || p.bytes <= 0 }

// fits reports whether e may be added. Unless the page is strict, the first element may exceed the size limit.
func (p *page) fits(e *Element) bool {
	isShort := elementSize(e) <= p.bytes || len(p.elements) == 0 && !p.strict
	p.rejected = p.rejected || !isShort
	return p.left > 0 && isShort
}

func (p *page) add(e Element) {
	p.left--
	p.bytes -= elementSize(&e)
	p.elements = valuetype.Of(p.kind).Parts.Append(p.elements, &e)
}

// cloneElement returns a copy of e that remains valid when the store changes.
func cloneElement(e Element) Element {
	e.Name, e.Value = bytes.Clone(e.Name), bytes.Clone(e.Value)
	return e
}
