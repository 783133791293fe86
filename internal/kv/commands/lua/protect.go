package lua

import vm "github.com/yuin/gopher-lua"

// maxProtected is the nesting limit of protected calls.
const maxProtected = 200

// protect calls f and returns its results or the error that it raised.
//
// Each protected call runs on its own stack, because on an error gopher-lua closes the upvalues of every function on
// the stack, including functions that keep running.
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
		if problem.Type == vm.ApiErrorPanic { // a Go panic leaves the stack in an unknown state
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

// stack returns the next unused stack.
func (m *Machine) stack() *vm.LState {
	if m.level == len(m.stacks) {
		m.stacks = append(m.stacks, m.newStack(protectedDepth))
	}
	L := m.stacks[m.level]
	L.Env = m.stacks[0].Env
	return L
}

// newStack creates a stack for depth nested calls.
func (m *Machine) newStack(depth int) *vm.LState {
	main := m.stacks[0]
	main.Options.CallStackSize = depth
	main.RemoveContext() // otherwise NewThread derives a context and starts a goroutine
	L, _ := main.NewThread()
	main.SetContext(&m.meter)
	L.SetContext(&m.meter)
	return L
}

// callTraced calls its first argument with the remaining ones and records the source line of any error. This replaces
// gopher-lua's full stack trace, which takes time quadratic in the call depth.
func callTraced(L *vm.LState) int {
	L.Panic = func(L *vm.LState) {
		panic(&vm.ApiError{Type: vm.ApiErrorRun, Object: withVariableName(L, L.Get(-1)), StackTrace: "at " + currentLine(L)})
	}
	L.Call(L.GetTop()-1, vm.MultRet)
	return L.GetTop()
}

// currentLine returns the innermost script line being executed, such as "@user_script:1".
func currentLine(L *vm.LState) string {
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
	v := errorValue(err)
	// For compatibility with scripts that predate error tables, Redis returns only the text of an error reply.
	if t, ok := v.(*vm.LTable); ok {
		if text, ok := asString(t.RawGetString("err")); ok {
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
	return pushAll(L, vm.LFalse, []vm.LValue{m.callErrorHandler(L, L.Get(2), errorValue(err))})
}

// callErrorHandler passes an error to an xpcall handler and returns its result. As in Lua 5.1, a handler that fails is
// called again with its own error, until the C stack would overflow. The Legacy dialect returns the handler's first
// error.
func (m *Machine) callErrorHandler(L *vm.LState, handler, problem vm.LValue) vm.LValue {
	for range maxProtected {
		if m.dialect != Legacy && handler.Type() != vm.LTFunction {
			break
		}
		results, err := m.tryCall(L, handler, problem)
		if err == nil {
			return append(results, vm.LNil)[0]
		}
		if problem = errorValue(err); m.dialect == Legacy {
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
		m.chargeSteps(L, errorSteps)
	}
	return results, err
}

func pushAll(L *vm.LState, first vm.LValue, rest []vm.LValue) int {
	L.Push(first)
	return 1 + pushValues(L, rest)
}
