package document

import (
	"bytes"
	"iter"
	"math/bits"
	"slices"
)

// AppendFingerprint appends text that is equal for two values exactly if they are, whatever the order of their members and the spelling
// of their numbers. As in JSON.ARRINDEX, an integer differs from a float with the same value. The text is incomplete if the
// document's Work has reached its limit.
func (v Value) AppendFingerprint(dst []byte) []byte {
	return v.appendFingerprint(slices.Grow(dst, v.Size()), false)
}

func (v Value) appendFingerprint(dst []byte, ignoresNumberType bool) []byte {
	switch t := v.Type(); t {
	case Integer, Float:
		n := v.Number()
		if ignoresNumberType {
			n = n.normalized()
		} else if n.Float == 0 {
			n.Float = 0 // without a sign
		}
		return n.AppendTo(dst)
	case Array, Object:
		entries := v.Entries()
		if t == Object {
			entries = v.sortedMembers()
		}
		dst = append(dst, v.firstByte())
		for e := range entries {
			if v.text.work.Err() != nil {
				break
			}
			dst = e.appendFingerprint(append(appendSeparator(dst), e.label()...), ignoresNumberType)
		}
		return append(dst, closerOf(v.firstByte()))
	}
	return v.AppendTo(dst)
}

// compareWork is the Work for comparing two labels, which may be in different pieces, besides their text.
const compareWork = 48

// sortedMembers returns the members of an Object by label.
func (v Value) sortedMembers() iter.Seq[Value] {
	t, heads := v.text, make([]uint32, 0, v.Len())
	comparisons := bits.Len(uint(cap(heads))) // of each label; the true number depends on the version of Go
	for m := range v.Entries() {
		heads = append(heads, uint32(m.head))
		t.work.add(comparisons * (compareWork + m.start - m.head))
	}
	if t.work.Err() != nil {
		heads = nil
	}
	labelAt := func(head uint32) []byte {
		b := t.from(int(head))
		return b[:stringEnd(b, 0)+len(":")]
	}
	slices.SortFunc(heads, func(a, b uint32) int { return bytes.Compare(labelAt(a), labelAt(b)) })
	return func(yield func(Value) bool) {
		for _, head := range heads {
			if !yield(Value{text: t, head: int(head), start: int(head) + len(labelAt(head)), depth: v.depth + 1}) {
				return
			}
		}
	}
}
