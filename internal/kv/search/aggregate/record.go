package aggregate

import (
	"cmp"
	"strings"
	"unsafe"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate/expression"
)

// record is a row inside the pipeline.
type record struct {
	// rank and key are its position in the input of a stage. After the first stage, rank is the index and key is empty.
	rank   float64
	key    string
	values []Value // by slot
	all    []Field
	others int64 // see Row.Others
}

// clone returns a record that shares no memory with r.
func (r *record) clone() record {
	c := record{rank: r.rank, key: strings.Clone(r.key), values: make([]Value, len(r.values)), all: make([]Field, len(r.all))}
	for i, v := range r.values {
		c.values[i] = v.Clone()
	}
	for i, f := range r.all {
		c.all[i] = Field{strings.Clone(f.Name), f.Value.Clone()}
	}
	return c
}

func (r *record) size() int64 {
	size := int64(unsafe.Sizeof(*r)) + int64(len(r.key))
	for _, v := range r.values {
		size += v.Size()
	}
	return size + sizeOfFields(r.all)
}

func sizeOfFields(fields []Field) (size int64) {
	for _, f := range fields {
		size += int64(unsafe.Sizeof(f.Name)) + int64(len(f.Name)) + f.Value.Size()
	}
	return size
}

// ordering is a total order of records: by its keys, then by position.
type ordering []sortKey

type sortKey struct {
	slot       int
	descending bool
}

func (o ordering) compare(a, b *record) int {
	for _, key := range o {
		if order := compareValues(a.values[key.slot], b.values[key.slot], key.descending); order != 0 {
			return order
		}
	}
	return comparePositions(a, b)
}

func comparePositions(a, b *record) int {
	if order := cmp.Compare(a.rank, b.rank); order != 0 {
		return order
	}
	return strings.Compare(a.key, b.key)
}

// compareValues puts missing values and nulls last in both directions.
func compareValues(a, b Value, descending bool) int {
	switch {
	case !a.Exists() && !b.Exists():
		return 0
	case !a.Exists():
		return 1
	case !b.Exists():
		return -1
	case descending:
		return expression.Compare(b, a)
	default:
		return expression.Compare(a, b)
	}
}

func orNull(v Value) Value {
	if v.Kind() == KindMissing {
		return Null()
	}
	return v
}

// SizeOf returns the approximate memory of a row of a Result.
func SizeOf(row []Field) int64 { return sizeOfFields(row) }
