package keyspace

import (
	"cmp"
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// ID identifies a stream entry by a time in milliseconds and a sequence number within that millisecond.
type ID struct{ Ms, Seq uint64 }

// MaxID is the highest ID.
var MaxID = ID{math.MaxUint64, math.MaxUint64}

// Compare returns -1, 0 or 1 if a is less than, equal to or greater than b.
func (a ID) Compare(b ID) int { return cmp.Or(cmp.Compare(a.Ms, b.Ms), cmp.Compare(a.Seq, b.Seq)) }

// Next returns the successor of a, or false if a is MaxID.
func (a ID) Next() (ID, bool) {
	switch {
	case a == MaxID:
		return ID{}, false
	case a.Seq == math.MaxUint64:
		return ID{Ms: a.Ms + 1}, true
	}
	return ID{a.Ms, a.Seq + 1}, true
}

// Previous returns the predecessor of a, or false if a is 0-0.
func (a ID) Previous() (ID, bool) {
	switch {
	case a == ID{}:
		return MaxID, false
	case a.Seq == 0:
		return ID{a.Ms - 1, math.MaxUint64}, true
	}
	return ID{a.Ms, a.Seq - 1}, true
}

// Append appends the ID in its text form, ms-seq.
func (a ID) Append(dst []byte) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(dst, a.Ms, 10), '-'), a.Seq, 10)
}

// ParseID parses the text form produced by Append.
func ParseID(text []byte) (id ID, ok bool) {
	ms, seq, _ := strings.Cut(string(text), "-")
	var badMs, badSeq error
	id.Ms, badMs = strconv.ParseUint(ms, 10, 64)
	id.Seq, badSeq = strconv.ParseUint(seq, 10, 64)
	return id, badMs == nil && badSeq == nil
}

// Stream elements use an order-preserving number encoding that never starts with a zero byte. A number up to maxShort
// takes one byte. A larger one is a length byte followed by the big-endian value.
const maxShort = 246

func appendNumber(dst []byte, n uint64) []byte {
	if n <= maxShort {
		return append(dst, byte(n)+1)
	}
	size := (bits.Len64(n) + 7) / 8
	dst = append(dst, byte(maxShort+1+size))
	for i := size - 1; i >= 0; i-- {
		dst = append(dst, byte(n>>(8*i)))
	}
	return dst
}

func appendID(dst []byte, id ID) []byte { return appendNumber(appendNumber(dst, id.Ms), id.Seq) }

// numberReader decodes an element from the front. Reading past the end yields 0.
type numberReader []byte

func (r *numberReader) next() (n uint64) {
	if len(*r) == 0 {
		return 0
	}
	first := int((*r)[0])
	*r = (*r)[1:]
	if first <= maxShort+1 {
		return uint64(max(first-1, 0))
	}
	size := min(first-maxShort-1, len(*r))
	for _, digit := range (*r)[:size] {
		n = n<<8 | uint64(digit)
	}
	*r = (*r)[size:]
	return n
}

func (r *numberReader) id() ID {
	ms := r.next()
	return ID{ms, r.next()}
}
