package document

import (
	"bytes"
	"slices"
)

// AppendFingerprint appends text that is equal for two values exactly if they are, whatever the order of their members and the spelling
// of their numbers. As in JSON.ARRINDEX, an integer differs from a float with the same value.
func (v Value) AppendFingerprint(dst []byte) []byte { return v.appendFingerprint(dst, false) }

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
			entries = slices.Values(slices.SortedFunc(entries, func(a, b Value) int { return bytes.Compare(a.label(), b.label()) }))
		}
		dst = append(dst, v.firstByte())
		for e := range entries {
			dst = e.appendFingerprint(append(appendSeparator(dst), e.label()...), ignoresNumberType)
		}
		return append(dst, closerOf(v.firstByte()))
	}
	return v.AppendTo(dst)
}
