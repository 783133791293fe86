package vm

import (
	"math"
	"unsafe"
)

// Type is the type of a Value.
type Type uint8

// The types of Lua.
const (
	TypeNil Type = iota
	TypeBoolean
	TypeString
	TypeTable
	TypeFunction
	TypeUserdata
	TypeThread
	typeFreed
	TypeNumber
)

var typeNames = [...]string{"nil", "boolean", "string", "table", "function", "userdata", "thread", "", "number"}

// String returns the name that the function type gives.
func (t Type) String() string {
	t.checkNotFreed()
	return typeNames[t]
}

// Value is a Lua value. The zero value is nil. No value needs an allocation of its own, and its type can be told from one word.
//
// A number has the complement of its IEEE 754 bits in that word. This leaves the lowest words to other types, because they would stand
// for NaNs. Those have their Type above typeShift, and a string's length or a boolean below it.
type Value struct {
	_       [0]func() // forbids ==, which would compare the addresses of strings
	pointer unsafe.Pointer
	word    uint64
}

const (
	typeShift   = 40
	payloadMask = 1<<typeShift - 1

	falseWord    = uint64(TypeBoolean) << typeShift
	stringWord   = uint64(TypeString) << typeShift
	tableWord    = uint64(TypeTable) << typeShift
	functionWord = uint64(TypeFunction) << typeShift
	firstNumber  = uint64(TypeNumber) << typeShift
)

// The values of the simplest types.
var (
	Nil   = Value{}
	False = Value{word: falseWord}
	True  = Value{word: falseWord + 1}
)

// Bool returns True or False.
func Bool(b bool) Value {
	if b {
		return Value{word: falseWord + 1}
	}
	return Value{word: falseWord}
}

// Number returns the Lua number that is nearest to n.
func Number[N float64 | int | int8 | int32 | int64 | uint8 | uint64](n N) Value {
	return Value{word: max(^math.Float64bits(float64(n)), firstNumber)}
}

// String returns a Lua string.
func String(s string) Value {
	return Value{pointer: unsafe.Pointer(unsafe.StringData(s)), word: stringWord | uint64(len(s))}
}

// Object is a userdata or a thread. Only the host knows what it stands for.
type Object struct{ Data any }

// Userdata returns o as a value of type userdata.
func (o *Object) Userdata() Value { return reference(TypeUserdata, o) }

// Thread returns o as a value of type thread.
func (o *Object) Thread() Value { return reference(TypeThread, o) }

func reference[T any](t Type, to *T) Value {
	return Value{pointer: unsafe.Pointer(to), word: uint64(t) << typeShift}
}

// Type returns the type of v.
func (v Value) Type() Type { return Type(min(v.word>>typeShift, uint64(TypeNumber))) }

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.word == 0 }

// IsTrue reports whether v is neither nil nor false.
func (v Value) IsTrue() bool { return v.word > falseWord }

// Number returns v if it is a number. It does not convert a string.
func (v Value) Number() (_ float64, ok bool) { return v.float(), v.isNumber() }

// Text returns v if it is a string. It does not convert a number.
func (v Value) Text() (_ string, ok bool) {
	if !v.isString() {
		return "", false
	}
	return v.text(), true
}

// Table returns v if it is a table.
func (v Value) Table() (_ *Table, ok bool) {
	if v.word != tableWord {
		return nil, false
	}
	return (*Table)(v.pointer), true
}

// Function returns v if it is a function.
func (v Value) Function() (_ *Function, ok bool) {
	if v.word != functionWord {
		return nil, false
	}
	return (*Function)(v.pointer), true
}

// Object returns v if it is a userdata or a thread.
func (v Value) Object() (_ *Object, ok bool) {
	t := v.Type()
	if t != TypeUserdata && t != TypeThread {
		return nil, false
	}
	return (*Object)(v.pointer), true
}

// Equals compares two values without metamethods.
func (v Value) Equals(other Value) bool {
	switch {
	case v.isNumber():
		return v.float() == other.float() // a value of another type reads as NaN
	case v.word != other.word:
		return false
	}
	return v.pointer == other.pointer || (v.isString() && v.text() == other.text())
}

// Address identifies a table, a function, a userdata or a thread.
func (v Value) Address() unsafe.Pointer { return v.pointer }

// Key returns a key for Go's maps. Two keys are equal if Equals holds for their values.
func (v Value) Key() any {
	switch v.Type() {
	case TypeNumber:
		return v.float()
	case TypeString:
		return v.text()
	case TypeNil, TypeBoolean:
		return v.word
	}
	return v.pointer
}

func (v Value) isNumber() bool { return v.word >= firstNumber }
func (v Value) isString() bool { return v.word&^payloadMask == stringWord }
func (v Value) float() float64 { return math.Float64frombits(^v.word) }
func (v Value) text() string   { return unsafe.String((*byte)(v.pointer), v.word&payloadMask) }
