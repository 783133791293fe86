package index

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// ints is an immutable array of integers, each in as few bytes as the largest needs. The multiples of a step, such as the offsets of terms
// with one length, take none. The zero value holds any number of zeros.
type ints struct {
	data        []byte
	width, mask uint32
	step        uint32 // if width is 0
}

func packInts(values []uint32) ints {
	var step uint32
	if len(values) > 1 {
		step = values[1]
	}
	isRegular := true
	for i := 0; i < len(values) && isRegular; i++ {
		isRegular = uint64(values[i]) == uint64(i)*uint64(step)
	}
	if isRegular {
		return ints{step: step}
	}
	width := (bits.Len32(slices.Max(values)) + 7) / 8
	data := make([]byte, len(values)*width+3) // every value is read and written as four bytes
	for i, v := range values {
		binary.LittleEndian.PutUint32(data[i*width:], v)
	}
	return ints{data: data, width: uint32(width), mask: uint32(uint64(1)<<(8*width) - 1)}
}

func (a *ints) at(i uint32) uint32 {
	if a.width == 0 {
		return i * a.step
	}
	return binary.LittleEndian.Uint32(a.data[i*a.width:]) & a.mask
}

// span is the numbers from first up to, but not including, end.
type span struct{ first, end uint32 }

func (s span) len() int { return int(s.end - s.first) }

// between returns the span from the value at index s.first to that at s.end, for an array of offsets.
func (a *ints) between(s span) span { return span{a.at(s.first), a.at(s.end)} }

// only returns the span of one number.
func only(n uint32) span { return span{n, n + 1} }

// spans is a set of numbers, as ascending spans that neither overlap nor touch.
type spans []span

// with returns the set with one more span, which must not start before its last one.
func (ss spans) with(s span) spans {
	switch last := len(ss) - 1; {
	case s.first >= s.end:
	case last >= 0 && s.first <= ss[last].end:
		ss[last].end = max(ss[last].end, s.end)
	default:
		ss = append(ss, s)
	}
	return ss
}

// unite returns the set of spans that are in any order. It reuses their memory.
func unite(list []span) spans {
	slices.SortFunc(list, func(a, b span) int { return int(a.first) - int(b.first) })
	ss := spans(list[:0])
	for _, s := range list {
		ss = ss.with(s)
	}
	return ss
}

func (ss spans) contains(n uint32) bool {
	for len(ss) > 1 {
		if middle := len(ss) / 2; n < ss[middle].first {
			ss = ss[:middle]
		} else {
			ss = ss[middle:]
		}
	}
	return len(ss) == 1 && ss[0].first <= n && n < ss[0].end
}
