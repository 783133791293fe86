package expression

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

// Kind is the type of a Value. Values of different kinds sort in the order of these constants.
type Kind uint8

// The kinds of value. A reply omits a missing value, and has nil for a null.
const (
	KindMissing Kind = iota
	KindNull
	KindNumber
	KindString
	KindList
)

// Value is a property of a row, or the result of an expression. The zero Value is missing.
//
// It has four words, because the compiler keeps no larger struct in registers.
type Value struct {
	text   string
	number float64
	shape  *shape // nil if missing
}

// shape is the kind of a value, and the elements of a list.
type shape struct {
	kind Kind
	list []Value
}

var nullShape, numberShape, stringShape = shape{kind: KindNull}, shape{kind: KindNumber}, shape{kind: KindString}

const valueSize = int64(unsafe.Sizeof(Value{}))

// Null returns the null value.
func Null() Value { return Value{shape: &nullShape} }

// Number returns a number. There is only one zero and one NaN, so that equal numbers have equal bits.
func Number(x float64) Value {
	switch {
	case x == 0:
		x = 0
	case math.IsNaN(x):
		x = math.NaN()
	}
	return Value{shape: &numberShape, number: x}
}

// String returns a string. It does not copy bytes, so they must not change while the value is in use. See Value.Clone.
func String[T string | []byte](text T) Value {
	if b, ok := any(text).([]byte); ok {
		return Value{shape: &stringShape, text: unsafe.String(unsafe.SliceData(b), len(b))}
	}
	return Value{shape: &stringShape, text: string(text)}
}

// List returns a list, without copying the elements. They must not be lists themselves.
func List(elements []Value) Value { return Value{shape: &shape{KindList, elements}} }

func boolean(b bool) Value {
	if b {
		return Number(1)
	}
	return Number(0)
}

// Kind returns the type of v.
func (v Value) Kind() Kind {
	if v.shape == nil {
		return KindMissing
	}
	return v.shape.kind
}

// Exists reports whether v is neither missing nor null.
func (v Value) Exists() bool { return v.Kind() > KindNull }

// List returns the elements of a list, and nil for other kinds.
func (v Value) List() []Value {
	if v.shape == nil {
		return nil
	}
	return v.shape.list
}

// Text returns the contents of a string, and "" for other kinds.
func (v Value) Text() string { return v.text }

// Float returns a number, or the number that a string spells. As in Redis, the empty string is 0.
func (v Value) Float() (x float64, ok bool) {
	if v.shape == &numberShape {
		return v.number, true
	}
	return v.parseFloat()
}

func (v Value) parseFloat() (float64, bool) {
	if v.text == "" {
		return 0, v.Kind() == KindString
	}
	return arguments.ParseFloat(v.text)
}

// IsTrue reports whether v is a number other than 0, or a string or list that is not empty.
func (v Value) IsTrue() bool { return v.number != 0 || v.text != "" || len(v.List()) > 0 }

// AppendText appends v as Redis prints it: a 64-bit integer in full, and any other number with 12 significant digits.
// The elements of a list are separated by commas. Missing and null values append nothing.
func (v Value) AppendText(dst []byte) []byte {
	switch x := v.number; {
	case v.Kind() == KindList:
		for i, element := range v.List() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = element.AppendText(dst)
		}
		return dst
	case v.Kind() != KindNumber:
		return append(dst, v.text...)
	case math.IsNaN(x):
		return append(dst, "nan"...)
	case math.IsInf(x, 1):
		return append(dst, "inf"...)
	case math.IsInf(x, -1):
		return append(dst, "-inf"...)
	case x == math.Trunc(x) && x >= -(1<<63) && x < 1<<63:
		return strconv.AppendInt(dst, int64(x), 10)
	default:
		return strconv.AppendFloat(dst, x, 'g', 12, 64)
	}
}

// Clone returns a value that shares no memory with v.
func (v Value) Clone() Value {
	if v.Kind() == KindList {
		elements := make([]Value, len(v.List()))
		for i, element := range v.List() {
			elements[i] = element.Clone()
		}
		return List(elements)
	}
	v.text = strings.Clone(v.text)
	return v
}

// Size returns the approximate number of bytes that v and its contents take.
func (v Value) Size() int64 {
	size := valueSize + int64(len(v.text))
	for _, element := range v.List() {
		size += element.Size()
	}
	return size
}

// Compare is a total order: by kind, then numbers by size with NaN first, strings by bytes and lists by elements.
// Unlike the comparison operators it converts nothing, because 9 < "10" < "8" < 9 would be a cycle.
func Compare(a, b Value) int {
	switch {
	case a.Kind() != b.Kind():
		return cmp.Compare(a.Kind(), b.Kind())
	case a.Kind() == KindNumber:
		return cmp.Compare(a.number, b.number)
	case a.Kind() == KindList:
		return slices.CompareFunc(a.List(), b.List(), Compare)
	default:
		return strings.Compare(a.text, b.text)
	}
}

// describe names a kind in an error. Errors never quote a row's values, so that they do not depend on which row fails first.
func (k Kind) describe() string {
	return [...]string{"a missing value", "null", "a number", "a string", "a list"}[k]
}
