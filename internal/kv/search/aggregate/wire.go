package aggregate

import (
	"encoding/binary"
	"errors"
	"math"
)

// The encoding of a Partial. The plan tells which alternative applies, and how many slots, keys and reducers there are.
// [x] is a count followed by that many x. Counts are unsigned varints, and floats are 8 bytes, little-endian.
//
//	partial  version byte, number of slots, then rows or groups
//	rows     number of rows seen, [record]
//	record   rank float, key string, a value for each slot, [name string, value]
//	groups   [marker byte, a value for each key, a state for each reducer]
//	state    COUNT                   number of rows
//	         SUM, AVG                number of terms, [float], [scaled float], float that is not finite or 0
//	         MIN, MAX                float, negated for MIN
//	         COUNT_DISTINCT, TOLIST  [value]
//	         FIRST_VALUE             record with two slots
//	value    kind byte, then nothing, a float, a string, or [value that is not a list]
//	string   [byte]

const (
	wireVersion = 1
	// groupMarker ensures that every item of a list takes at least one byte, so that a count can be checked against the length.
	groupMarker = 'g'
)

var errEncoding = errors.New("a partition sent an aggregation that is corrupt or belongs to another plan")

// AppendTo appends the encoding of the Partial, for Merge on a node that has parsed the same arguments.
func (a *Partial) AppendTo(dst []byte) []byte {
	return a.first.appendTo(appendCount(append(dst, wireVersion), len(a.first.current.values)))
}

// Merge adds the documents of an encoded Partial. It does not keep encoded. It returns ErrTooLarge as soon as the Partial exceeds maxBytes,
// unless that is 0.
func (a *Partial) Merge(encoded []byte, maxBytes int64) error {
	d := decoder{rest: String(encoded).Text(), isFull: func() bool { return maxBytes > 0 && a.Size() > maxBytes }}
	if d.check(d.byte() == wireVersion && d.uvarint() == uint64(len(a.first.current.values))) {
		a.first.merge(&d)
	}
	if d.isFull() {
		return ErrTooLarge
	}
	if !d.check(d.rest == "") {
		return errEncoding
	}
	return nil
}

func appendCount(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

func appendFloat(dst []byte, x float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(x))
}

func appendString(dst []byte, s string) []byte { return append(appendCount(dst, len(s)), s...) }

// appendValue gives equal values equal encodings, so these also serve as the keys of maps.
func appendValue(dst []byte, v Value) []byte {
	if v.Kind() != KindList {
		return appendScalar(dst, v)
	}
	dst = appendCount(append(dst, byte(KindList)), len(v.List()))
	for _, element := range v.List() {
		dst = appendScalar(dst, element)
	}
	return dst
}

func appendScalar(dst []byte, v Value) []byte {
	dst = append(dst, byte(v.Kind()))
	switch v.Kind() {
	case KindNumber:
		x, _ := v.Float()
		return appendFloat(dst, x)
	case KindString:
		return appendString(dst, v.Text())
	default:
		return dst
	}
}

func appendRecord(dst []byte, r *record) []byte {
	dst = appendString(appendFloat(dst, r.rank), r.key)
	for _, v := range r.values {
		dst = appendValue(dst, v)
	}
	dst = appendCount(dst, len(r.all))
	for _, f := range r.all {
		dst = appendValue(appendString(dst, f.Name), f.Value)
	}
	return dst
}

// decoder returns strings that share memory with its input. After a failure it has no input left, and returns zero values.
type decoder struct {
	rest   string
	failed bool
	isFull func() bool // if set, it ends the items
}

// check fails unless valid, and reports whether the input has been valid so far.
func (d *decoder) check(valid bool) bool {
	if !valid {
		d.rest, d.failed = "", true
	}
	return !d.failed
}

func (d *decoder) take(n uint64) (taken string) {
	if d.check(n <= uint64(len(d.rest))) {
		taken, d.rest = d.rest[:n], d.rest[n:]
	}
	return taken
}

func (d *decoder) byte() byte {
	if b := d.take(1); b != "" {
		return b[0]
	}
	return 0
}

func (d *decoder) uvarint() uint64 {
	x, n := binary.Uvarint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	if d.check(n > 0) {
		d.rest = d.rest[n:]
	}
	return x
}

// addTo reads a number of rows and returns it added to total.
func (d *decoder) addTo(total int64) int64 {
	if n := d.uvarint(); d.check(n <= uint64(math.MaxInt64-total)) {
		total += int64(n)
	}
	return total
}

// items reads a count, and iterates that many times or until a failure.
func (d *decoder) items(yield func() bool) {
	n := d.uvarint()
	for d.check(n <= uint64(len(d.rest))) && n > 0 && yield() {
		d.check(d.isFull == nil || !d.isFull())
		n--
	}
}

func (d *decoder) float() float64 {
	var bits [8]byte
	copy(bits[:], d.take(8))
	return math.Float64frombits(binary.LittleEndian.Uint64(bits[:]))
}

func (d *decoder) string() string { return d.take(d.uvarint()) }

func (d *decoder) value() Value {
	if d.rest == "" || Kind(d.rest[0]) != KindList {
		return d.scalar()
	}
	d.byte()
	var elements []Value
	for range d.items {
		elements = append(elements, d.scalar())
	}
	return List(elements)
}

func (d *decoder) scalar() Value {
	switch kind := Kind(d.byte()); kind {
	case KindNull:
		return Null()
	case KindNumber:
		return Number(d.float())
	case KindString:
		return String(d.string())
	default:
		d.check(kind == KindMissing)
		return Value{}
	}
}

// record overwrites r, whose values tell the number of slots.
func (d *decoder) record(r *record) {
	r.rank, r.key, r.all = d.float(), d.string(), r.all[:0]
	for i := range r.values {
		r.values[i] = d.value()
	}
	for range d.items {
		r.all = append(r.all, Field{d.string(), d.value()})
	}
}
