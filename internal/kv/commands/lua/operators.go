package lua

import (
	"math"

	vm "github.com/yuin/gopher-lua"
)

// operators returns the hidden metatable of all types except tables. The interpreter consults it when an operand has
// the wrong type, and its metamethods either coerce strings to numbers or raise Lua's error.

func (m *Machine) operators() *vm.LTable {
	t := m.stacks[0].NewTable()
	for event, compute := range arithmetic {
		t.RawSetString(event, m.stacks[0].NewFunction(operate(event, compute)))
	}
	for event, f := range map[string]vm.LGFunction{
		"__unm": negate, "__len": lengthError, "__index": indexError, "__newindex": indexError,
		"__call": callError, "__lt": compareError, "__le": compareError,
	} {
		t.RawSetString(event, m.stacks[0].NewFunction(f))
	}
	return t
}

var arithmetic = map[string]func(a, b float64) float64{
	"__add": func(a, b float64) float64 { return a + b },
	"__sub": func(a, b float64) float64 { return a - b },
	"__mul": func(a, b float64) float64 { return a * b },
	"__div": func(a, b float64) float64 { return a / b },
	"__mod": modulo,
}

// modulo is a - floor(a/b)*b, rounded after each step as in Lua 5.1.
func modulo(a, b float64) float64 {
	return a - float64(math.Floor(a/b)*b)
}

func operate(event string, compute func(a, b float64) float64) vm.LGFunction {
	return func(L *vm.LState) int {
		a, b := L.Get(1), L.Get(2)
		if callOperator(L, event, a, b) {
			return 1
		}
		x, okX := asNumber(a)
		y, okY := asNumber(b)
		if !okX || !okY {
			wrong, operand := a, instruction.b
			if okX {
				wrong, operand = b, instruction.c
			}
			operandError(L, "perform arithmetic on", wrong, operandRegister(L, operand))
		}
		L.Push(vm.LNumber(compute(x, y)))
		return 1
	}
}

// callOperator calls the metamethod for event of the first table operand that has one, and reports whether it found
// one.
func callOperator(L *vm.LState, event string, a, b vm.LValue) bool {
	for _, v := range []vm.LValue{a, b} {
		if _, ok := v.(*vm.LTable); !ok {
			continue
		}
		if f, ok := L.GetMetaField(v, event).(*vm.LFunction); ok {
			L.Push(f)
			L.Push(a)
			L.Push(b)
			L.Call(2, 1)
			return true
		}
	}
	return false
}

// operandRegister returns the given operand of the caller's current instruction, or -1.
func operandRegister(L *vm.LState, field func(instruction) int) int {
	fn, pc := luaFrameAt(L, 1)
	if fn == nil {
		return -1
	}
	return field(instruction(fn.Proto.Code[pc]))
}

func negate(L *vm.LState) int {
	f, ok := asNumber(L.Get(1))
	if !ok {
		operandError(L, "perform arithmetic on", L.Get(1), operandRegister(L, instruction.b))
	}
	L.Push(vm.LNumber(-f))
	return 1
}

func lengthError(L *vm.LState) int {
	operandError(L, "get length of", L.Get(1), operandRegister(L, instruction.b))
	return 0
}

func indexError(L *vm.LState) int {
	operand := instruction.b
	if fn, pc := luaFrameAt(L, 1); fn != nil {
		if op := instruction(fn.Proto.Code[pc]).op(); op == vm.OP_SETTABLE || op == vm.OP_SETTABLEKS {
			operand = instruction.a
		}
	}
	operandError(L, "index", L.Get(1), operandRegister(L, operand))
	return 0
}

func callError(L *vm.LState) int {
	kind, name := calledAs(L)
	if name != "" {
		fail(L, "attempt to call %s '%s' (a %s value)", kind, name, L.Get(1).Type())
	}
	fail(L, "attempt to call a %s value", L.Get(1).Type())
	return 0
}

func compareError(L *vm.LState) int {
	a, b := L.Get(1).Type(), L.Get(2).Type()
	if a == b {
		fail(L, "attempt to compare two %s values", a)
	}
	fail(L, "attempt to compare %s with %s", a, b)
	return 0
}
