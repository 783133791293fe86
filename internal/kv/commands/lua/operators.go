package lua

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// operators returns the hidden metatable of all types except tables. The interpreter consults it when an operand has
// the wrong type, and its metamethods either coerce strings to numbers or raise Lua's error.

func (m *Machine) operators() *vm.Table {
	t := vm.NewTable(0, 0)
	for event, compute := range arithmetic {
		t.SetField(event, m.stacks[0].NewFunction(operate(event, compute)).Value())
	}
	for event, f := range map[string]vm.GoFunction{
		"__unm": negate, "__len": lengthError, "__index": indexError, "__newindex": indexError,
		"__call": callError, "__lt": compareError, "__le": compareError,
	} {
		t.SetField(event, m.stacks[0].NewFunction(f).Value())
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

func operate(event string, compute func(a, b float64) float64) vm.GoFunction {
	return func(L *vm.Stack) int {
		a, b := L.Get(1), L.Get(2)
		if callOperator(L, event, a, b) {
			return 1
		}
		x, okX := asNumber(L, a)
		y, okY := asNumber(L, b)
		if !okX || !okY {
			wrong, operand := a, vm.Instruction.B
			if okX {
				wrong, operand = b, vm.Instruction.C
			}
			operandError(L, "perform arithmetic on", wrong, operandRegister(L, operand))
		}
		L.Push(vm.Number(compute(x, y)))
		return 1
	}
}

// callOperator calls the metamethod for event of the first table operand that has one, and reports whether it found
// one.
func callOperator(L *vm.Stack, event string, a, b vm.Value) bool {
	for _, v := range []vm.Value{a, b} {
		if _, ok := v.Table(); !ok {
			continue
		}
		f := L.Metamethod(v, event)
		if f.Type() == vm.TypeFunction {
			L.Push(L.Apply(f, a, b))
			return true
		}
	}
	return false
}

// operandRegister returns the given operand of the caller's current instruction, or -1.
func operandRegister(L *vm.Stack, field func(vm.Instruction) int) int {
	fn, pc := luaFrameAt(L, 1)
	if fn == nil {
		return -1
	}
	return field(fn.Prototype.Code[pc])
}

func negate(L *vm.Stack) int {
	f, ok := asNumber(L, L.Get(1))
	if !ok {
		operandError(L, "perform arithmetic on", L.Get(1), operandRegister(L, vm.Instruction.B))
	}
	L.Push(vm.Number(-f))
	return 1
}

func lengthError(L *vm.Stack) int {
	operandError(L, "get length of", L.Get(1), operandRegister(L, vm.Instruction.B))
	return 0
}

func indexError(L *vm.Stack) int {
	operand := vm.Instruction.B
	if fn, pc := luaFrameAt(L, 1); fn != nil {
		op := fn.Prototype.Code[pc].Op()
		if op == vm.OpSetTable || op == vm.OpSetField {
			operand = vm.Instruction.A
		}
	}
	operandError(L, "index", L.Get(1), operandRegister(L, operand))
	return 0
}

func callError(L *vm.Stack) int {
	kind, name := calledAs(L)
	if name != "" {
		fail(L, "attempt to call %s '%s' (a %s value)", kind, name, L.Get(1).Type())
	}
	fail(L, "attempt to call a %s value", L.Get(1).Type())
	return 0
}

func compareError(L *vm.Stack) int {
	a, b := L.Get(1).Type(), L.Get(2).Type()
	if a == b {
		fail(L, "attempt to compare two %s values", a)
	}
	fail(L, "attempt to compare %s with %s", a, b)
	return 0
}
