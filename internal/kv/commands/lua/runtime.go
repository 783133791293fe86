package lua

import (
	"github.com/ringkv/ringkv/internal/kv/commands/lua/codegen"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// standardRuntime has the operations that compiled code of the Standard dialect calls. They are constants of programs, which
// all machines share, so each finds its machine through the stack that it runs on.
var standardRuntime = &codegen.Runtime{
	Concat: operation(method((*Machine).concat), 0),
	Set:    operation(method((*Machine).set), 0),
	Power:  operation(compute("__pow", pow), 0),
	Modulo: operation(compute("__mod", modulo), 2),
	Length: operation(method((*Machine).lengthOperator), 2),
	List:   operation(method((*Machine).listItems), 3),
	Bounds: operation(bounds, 0),

	Number: parseNumber,
	Arithmetic: map[string]func(a, b float64) float64{
		"+": arithmetic["__add"], "-": arithmetic["__sub"], "*": arithmetic["__mul"], "/": arithmetic["__div"], "%": modulo, "^": pow,
	},
}

// operationEnv marks the functions of standardRuntime.
var operationEnv = new(vm.Table)

// operation wraps f as a runtime function. Calling it takes more instructions than the same operation in the Legacy
// dialect, so refund steps are credited to keep the dialects' step counts close. refund must be less than the minimum
// cost of the call.
func operation(f vm.GoFunction, refund int64) *vm.Function {
	return &vm.Function{Env: operationEnv, Go: f, Refund: refund}
}

func method(f func(*Machine, *vm.Stack) int) vm.GoFunction {
	return func(L *vm.Stack) int { return f(machineOf(L), L) }
}

func machineOf(L *vm.Stack) *Machine { return L.Host.(*Machine) }

// lengthOperator implements #v. Lua 5.1 does not consult a table's metatable for it.
func (m *Machine) lengthOperator(L *vm.Stack) int {
	v := L.Get(1)
	if t, ok := v.Table(); ok {
		L.Push(vm.Number(m.length(t)))
		return 1
	}
	text, ok := v.Text()
	if !ok {
		operandError(L, "get length of", v, argumentRegister(L, 1))
	}
	L.Push(vm.Number(len(text)))
	return 1
}

// bounds converts the three values of a numeric for loop.
func bounds(L *vm.Stack) int {
	for i, which := range [...]string{"initial value", "limit", "step"} {
		if _, ok := L.Get(i + 1).Number(); ok {
			continue
		}
		f, ok := asNumber(L, L.Get(i+1))
		if !ok {
			fail(L, "'for' %s must be a number", which)
		}
		L.Replace(i+1, vm.Number(f))
	}
	return 3
}

// visibleLevel converts a stack level as a script counts it, without the frames of the runtime's operations.
func visibleLevel(L *vm.Stack, level int) int {
	for at := 1; at <= min(level, maxCountedLevels); at++ {
		frame, ok := L.Level(at)
		if !ok {
			break
		}
		if frame.Function.Env == operationEnv {
			level++
		}
	}
	return level
}

// maxCountedLevels bounds the work of visibleLevel.
const maxCountedLevels = 16
