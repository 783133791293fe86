package lua

import (
	"reflect"

	vm "github.com/yuin/gopher-lua"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/codegen"
)

// standardRuntime has the operations that compiled code of the Standard dialect calls. They are constants of programs, which
// all machines share, so each finds its machine through the stack that it runs on.
var standardRuntime = &codegen.Runtime{
	Concat: operation((*Machine).concat, 0),
	Set:    operation((*Machine).set, 0),
	Power:  operation(static(compute("__pow", pow)), 0),
	Modulo: operation(static(compute("__mod", modulo)), 2),
	Length: operation((*Machine).lengthOperator, 2),
	List:   operation((*Machine).listItems, 3),
	Bounds: operation(static(bounds), 0),

	Number: parseNumber,
	Arithmetic: map[string]func(a, b float64) float64{
		"+": arithmetic["__add"], "-": arithmetic["__sub"], "*": arithmetic["__mul"], "/": arithmetic["__div"], "%": modulo, "^": pow,
	},
}

// operationEnv marks the functions of standardRuntime.
var operationEnv = &vm.LTable{Metatable: vm.LNil}

// operation wraps f as a runtime function. Calling it takes more instructions than the same operation in the Legacy
// dialect, so refund steps are credited to keep the dialects' step counts close. refund must be less than the minimum
// cost of the call.
func operation(f func(*Machine, *vm.LState) int, refund int64) *vm.LFunction {
	return &vm.LFunction{IsG: true, Env: operationEnv, GFunction: func(L *vm.LState) int {
		m := machineOf(L)
		m.meter.steps -= refund
		return f(m, L)
	}}
}

func static(f vm.LGFunction) func(*Machine, *vm.LState) int {
	return func(_ *Machine, L *vm.LState) int { return f(L) }
}

func machineOf(L *vm.LState) *Machine { return L.Context().(*meter).machine }

// lengthOperator implements #v. Lua 5.1 does not consult a table's metatable for it.
func (m *Machine) lengthOperator(L *vm.LState) int {
	switch v := L.Get(1).(type) {
	case vm.LString:
		L.Push(vm.LNumber(len(v)))
	case *vm.LTable:
		L.Push(vm.LNumber(m.length(v)))
	default:
		operandError(L, "get length of", v, argumentRegister(L, 1))
	}
	return 1
}

// bounds converts the three values of a numeric for loop.
func bounds(L *vm.LState) int {
	for i, which := range [...]string{"initial value", "limit", "step"} {
		if _, ok := L.Get(i + 1).(vm.LNumber); ok {
			continue
		}
		f, ok := asNumber(L.Get(i + 1))
		if !ok {
			fail(L, "'for' %s must be a number", which)
		}
		L.Replace(i+1, vm.LNumber(f))
	}
	return 3
}

// frame is a call frame of the virtual machine, which has no exported way to walk them in linear time.
type frame struct{ pointer reflect.Value }

func currentFrame(L *vm.LState) frame {
	return frame{reflect.ValueOf(L).Elem().FieldByName("currentFrame")}
}

func (f frame) field(name string) reflect.Value { return f.pointer.Elem().FieldByName(name) }
func (f frame) exists() bool                    { return !f.pointer.IsNil() }
func (f frame) parent() frame                   { return frame{f.field("Parent")} }

// isCalling reports whether the frame belongs to a Lua function that executes an ordinary call.
func (f frame) isCalling() bool {
	function := f.field("Fn").Elem()
	if function.FieldByName("IsG").Bool() {
		return false
	}
	code := function.FieldByName("Proto").Elem().FieldByName("Code")
	op := instruction(code.Index(int(f.field("Pc").Int()) - 1).Uint()).op()
	return op == vm.OP_CALL || op == vm.OP_TAILCALL
}

// visibleLevel converts a stack level as a script counts it, without the frames of the runtime's operations.
func visibleLevel(L *vm.LState, level int) int {
	for at := 1; at <= min(level, maxCountedLevels); at++ {
		frame, ok := L.GetStack(at)
		if !ok {
			break
		}
		if v, _ := L.GetInfo("f", frame, nil); v.(*vm.LFunction).Env == operationEnv {
			level++
		}
	}
	return level
}

// maxCountedLevels bounds the work of visibleLevel.
const maxCountedLevels = 16
