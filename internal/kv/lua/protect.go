package lua

import vm "github.com/yuin/gopher-lua"

// maxProtected is how many protected calls may be made in each other.
const maxProtected = 200

// protect calls a function, and returns its results or the error that it raised.
//
// Each such call has a stack of its own: when gopher-lua raises an error, it takes the variables of all
// functions on a stack from the closures that use them, also of those that go on.
func (m *Machine) protect(f vm.LValue, args ...vm.LValue) ([]vm.LValue, error) {
	L := m.stack()
	m.level++
	buffers := m.meter.buffers
	L.Push(m.traced)
	L.Push(f)
	for _, arg := range args {
		L.Push(arg)
	}
	err := L.PCall(len(args)+1, vm.MultRet, nil)
	m.level--
	m.meter.buffers = buffers
	if problem, ok := err.(*vm.ApiError); ok { //nolint:errorlint // PCall returns nothing else, and wraps nothing
		if problem.Type == vm.ApiErrorPanic { // an error of Go's: nobody knows what it left
			m.stacks = m.stacks[:m.level]
		} else {
			L.SetTop(0)
		}
		return nil, problem
	}
	results := valuesFrom(L, 1)
	L.SetTop(0)
	return results, nil
}

func valuesFrom(L *vm.LState, first int) []vm.LValue {
	values := make([]vm.LValue, 0, max(L.GetTop()-first+1, 0))
	for i := first; i <= L.GetTop(); i++ {
		values = append(values, L.Get(i))
	}
	return values
}

// stack returns one that nobody uses.
func (m *Machine) stack() *vm.LState {
	if m.level == len(m.stacks) {
		m.stacks = append(m.stacks, m.newStack(protectedDepth))
	}
	L := m.stacks[m.level]
	L.Env = m.stacks[0].Env
	return L
}

// newStack makes a stack with room for so many nested calls.
func (m *Machine) newStack(depth int) *vm.LState {
	main := m.stacks[0]
	main.Options.CallStackSize = depth
	main.RemoveContext() // else the new one would get a child of it, and a goroutine
	L, _ := main.NewThread()
	main.SetContext(&m.meter)
	L.SetContext(&m.meter)
	return L
}

// callTraced calls its first argument with the others. Errors have their place then. (The library would
// write down the whole stack, which takes the square of its depth.)
func callTraced(L *vm.LState) int {
	L.Panic = func(L *vm.LState) {
		panic(&vm.ApiError{Type: vm.ApiErrorRun, Object: withCulprit(L, L.Get(-1)), StackTrace: "at " + innermost(L)})
	}
	L.Call(L.GetTop()-1, vm.MultRet)
	return L.GetTop()
}

// innermost is the line of a script that is executed, as "@user_script:1".
func innermost(L *vm.LState) string {
	for level := 0; ; level++ {
		if _, ok := L.GetStack(level); !ok {
			return ""
		}
		if where := position(L, level); where != "" {
			return "@" + where[:len(where)-2]
		}
	}
}

func (m *Machine) pcall(L *vm.LState) int {
	argAny(L, 1)
	results, err := m.tryCall(L, L.Get(1), valuesFrom(L, 2)...)
	if err == nil {
		return pushAll(L, vm.LTrue, results)
	}
	v := caught(err)
	// Redis returns the text where the error is a table with an error reply: so it was before there were such
	// tables.
	if t, ok := v.(*vm.LTable); ok {
		if text, ok := textual(t.RawGetString("err")); ok {
			v = vm.LString(text)
		}
	}
	return pushAll(L, vm.LFalse, []vm.LValue{v})
}

func (m *Machine) xpcall(L *vm.LState) int {
	argAny(L, 2)
	results, err := m.tryCall(L, L.Get(1))
	if err == nil {
		return pushAll(L, vm.LTrue, results)
	}
	return pushAll(L, vm.LFalse, []vm.LValue{m.handle(L, L.Get(2), caught(err))})
}

// handle returns what the handler of an xpcall makes of an error. As in Lua 5.1, a handler that fails is called again with its
// own error, until the C stack would overflow. The Legacy dialect returns the handler's first error.
func (m *Machine) handle(L *vm.LState, handler, problem vm.LValue) vm.LValue {
	for range maxProtected {
		if m.dialect != Legacy && handler.Type() != vm.LTFunction {
			break
		}
		results, err := m.tryCall(L, handler, problem)
		if err == nil {
			return append(results, vm.LNil)[0]
		}
		if problem = caught(err); m.dialect == Legacy {
			return problem
		}
	}
	return vm.LString("error in error handling")
}

func (m *Machine) tryCall(L *vm.LState, f vm.LValue, args ...vm.LValue) ([]vm.LValue, error) {
	if m.level > maxProtected {
		fail(L, "C stack overflow")
	}
	results, err := m.protect(f, args...)
	if err != nil {
		m.spend(L, errorSteps)
	}
	return results, err
}

func pushAll(L *vm.LState, first vm.LValue, rest []vm.LValue) int {
	L.Push(first)
	return 1 + pushValues(L, rest)
}
