package vm

import (
	"math"
	"strings"
)

// maxChain limits the tables that one __index or __newindex passes through.
const maxChain = 100

// Metamethod returns a field of a value's metatable, or nil.
func (s *Stack) Metamethod(v Value, event string) Value {
	v.Type().checkNotFreed()
	metatable := s.Metatables[v.Type()]
	if t, ok := v.Table(); ok {
		metatable = t.Metatable
	}
	if metatable == nil {
		return Value{}
	}
	return metatable.Field(event)
}

// Apply calls a function and returns its first result.
func (s *Stack) Apply(f Value, arguments ...Value) Value {
	s.Push(f)
	for _, v := range arguments {
		s.Push(v)
	}
	s.Call(len(arguments), 1)
	return s.Pop()
}

// Index returns object[key].
func (s *Stack) Index(object, key Value) Value {
	for n := range maxChain {
		s.chargeLookup(key, n)
		if t, ok := object.Table(); ok {
			v := t.Get(key)
			if !v.IsNil() {
				return v
			}
		}
		next := s.Metamethod(object, "__index")
		switch next.Type() {
		case TypeNil:
			return Value{}
		case TypeFunction:
			return s.Apply(next, object, key)
		}
		object = next
	}
	s.fail("loop in gettable")
	return Value{}
}

// assign executes object[key] = v.
func (s *Stack) assign(object, key, v Value) {
	for n := range maxChain {
		s.chargeLookup(key, n)
		t, isTable := object.Table()
		next := s.Metamethod(object, "__newindex")
		switch {
		case next.IsNil(), isTable && !t.Get(key).IsNil():
			s.checkKey(key)
			t.Set(key, v)
			return
		case next.Type() == TypeFunction:
			s.Push(next)
			s.Push(object)
			s.Push(key)
			s.Push(v)
			s.Call(3, 0)
			return
		}
		object = next
	}
	s.fail("loop in gettable")
}

// chargeLookup charges for the nth table of a chain. The globals and the libraries are the second of theirs.
func (s *Stack) chargeLookup(key Value, n int) {
	s.Meter.ChargeString(key)
	if n > 1 {
		s.Meter.Charge(1)
	}
}

func (s *Stack) checkKey(key Value) {
	switch {
	case key.IsNil():
		s.fail("table index is nil")
	case key.isNumber() && math.IsNaN(key.float()):
		s.fail("table index is NaN")
	}
}

var arithmeticEvents = [...]string{OpAdd: "__add", OpSubtract: "__sub", OpMultiply: "__mul", OpDivide: "__div", OpModulo: "__mod"}

// Only a table can lack a metamethod for arithmetic, because the host gives the other types one that converts strings.
const noArithmetic = "attempt to perform arithmetic on a table value"

// arithmetic computes a binary operator for operands that are not both numbers.
func (s *Stack) arithmetic(op Op, a, b Value) Value {
	f := s.Metamethod(a, arithmeticEvents[op])
	if f.IsNil() {
		f = s.Metamethod(b, arithmeticEvents[op])
	}
	if f.Type() != TypeFunction {
		s.fail(noArithmetic)
	}
	return s.Apply(f, a, b)
}

// modulo is exact, whereas Lua rounds the quotient.
func (s *Stack) modulo(a, b Value) Value {
	if !a.isNumber() || !b.isNumber() {
		return s.arithmetic(OpModulo, a, b)
	}
	divisor := b.float()
	rest := math.Mod(a.float(), divisor)
	if (divisor > 0 && rest < 0) || (divisor < 0 && rest > 0) {
		rest += divisor
	}
	return Number(rest)
}

func (s *Stack) negate(v Value) Value {
	if v.isNumber() {
		return Number(-v.float())
	}
	f := s.Metamethod(v, "__unm")
	if f.Type() != TypeFunction {
		s.fail(noArithmetic)
	}
	return s.Apply(f, v)
}

func (s *Stack) length(v Value) Value {
	if text, ok := v.Text(); ok {
		return Number(len(text))
	}
	f := s.Metamethod(v, "__len")
	t, isTable := v.Table()
	if isTable && f.Type() != TypeFunction {
		return Number(t.Len())
	}
	return s.Apply(f, v)
}

// compareWith calls a metamethod for comparison. ok is false unless both values have the same one.
func (s *Stack) compareWith(event string, a, b Value) (result, ok bool) {
	f := s.Metamethod(a, event)
	if f.Type() != TypeFunction || !f.Equals(s.Metamethod(b, event)) {
		return false, false
	}
	return s.Apply(f, a, b).IsTrue(), true
}

// Less returns a < b.
func (s *Stack) Less(a, b Value) bool {
	switch s.commonType(a, b) {
	case TypeNumber:
		return a.float() < b.float()
	case TypeString:
		return s.compareStrings(a, b) < 0
	}
	result, ok := s.compareWith("__lt", a, b)
	if !ok {
		s.fail("attempt to compare two %s values", a.Type())
	}
	return result
}

// lessOrEqual returns a <= b for operands that are not both numbers.
func (s *Stack) lessOrEqual(a, b Value) bool {
	if s.commonType(a, b) == TypeString {
		return s.compareStrings(a, b) <= 0
	}
	if result, ok := s.compareWith("__le", a, b); ok {
		return result
	}
	return !s.Less(b, a)
}

func (s *Stack) compareStrings(a, b Value) int {
	s.Meter.Charge(min(len(a.text()), len(b.text())) / bytesPerStep)
	return strings.Compare(a.text(), b.text())
}

func (s *Stack) commonType(a, b Value) Type {
	if a.Type() != b.Type() {
		s.fail("attempt to compare %s with %s", a.Type().String(), b.Type().String())
	}
	return a.Type()
}

// compare returns the condition of OpEqual for two tables, or of OpLess or OpLessEqual for operands that are not both numbers.
func (s *Stack) compare(op Op, a, b Value) bool {
	switch op {
	case OpLess:
		return s.Less(a, b)
	case OpLessEqual:
		return s.lessOrEqual(a, b)
	}
	a.Type().checkNotFreed()
	b.Type().checkNotFreed()
	result, _ := s.compareWith("__eq", a, b)
	return result
}
