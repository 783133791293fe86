package lua

import "github.com/ringkv/ringkv/internal/kv/commands/lua/vm"

// maxProtected is the nesting limit of protected calls.
const maxProtected = 200

// failure is an error that has ended a protected call or a coroutine.
type failure struct {
	value vm.Value
	line  string // where it was raised, such as "@user_script:1", or ""
}

// protect calls f on a stack of its own. If that succeeds, it passes the results to use, unless use is nil.
func (m *Machine) protect(f vm.Value, args []vm.Value, use func(results []vm.Value)) *failure {
	L := m.stack()
	m.level++
	buffers := m.meter.buffers
	err := m.try(L, f, args)
	m.level--
	m.meter.buffers = buffers
	defer L.Clear()
	if err == nil && use != nil {
		use(L.From(1))
	}
	if err != nil && err.IsInternal { // a Go panic leaves the libraries in an unknown state
		m.stacks = m.stacks[:m.level]
	}
	return failureOf(L, err)
}

// try calls f on an empty stack.
func (m *Machine) try(L *vm.Stack, f vm.Value, args []vm.Value) *vm.Error {
	L.Push(m.outermost.Value())
	L.Push(f)
	return L.Try(1 + pushValues(L, args))
}

// callFirst calls its first argument with the remaining ones. It is the outermost call of every stack, so it counts toward their limits.
func callFirst(L *vm.Stack) int {
	L.Call(L.Top()-1, vm.All)
	return L.Top()
}

// failureOf describes an error, while the stack still has its frames. It returns nil if err is nil.
func failureOf(L *vm.Stack, err *vm.Error) *failure {
	switch {
	case err == nil:
		return nil
	case err.IsInternal:
		return &failure{value: err.Value}
	}
	return &failure{value: withVariableName(L, err.Value), line: currentLine(L)}
}

// stack returns the next unused stack.
func (m *Machine) stack() *vm.Stack {
	if m.level == len(m.stacks) {
		m.stacks = append(m.stacks, m.world.NewStack(protectedDepth))
	}
	L := m.stacks[m.level]
	L.Env = m.stacks[0].Env
	return L
}

// currentLine returns the innermost script line being executed, such as "@user_script:1".
func currentLine(L *vm.Stack) string {
	for level := 0; ; level++ {
		if _, ok := L.Level(level); !ok {
			return ""
		}
		where := position(L, level)
		if where != "" {
			return "@" + where[:len(where)-2]
		}
	}
}

func (m *Machine) pcall(L *vm.Stack) int {
	argAny(L, 1)
	results, err := m.tryCall(L, L.Get(1), L.From(2))
	if err == nil {
		return results
	}
	v := err.value
	// For compatibility with scripts that predate error tables, Redis returns only the text of an error reply.
	if t, ok := v.Table(); ok {
		if text, ok := asString(t.Field("err")); ok {
			v = vm.String(text)
		}
	}
	return pushAll(L, vm.False, []vm.Value{v})
}

func (m *Machine) xpcall(L *vm.Stack) int {
	argAny(L, 2)
	results, err := m.tryCall(L, L.Get(1), nil)
	if err == nil {
		return results
	}
	return pushAll(L, vm.False, []vm.Value{m.callErrorHandler(L, L.Get(2), err.value)})
}

// callErrorHandler passes an error to an xpcall handler and returns its result. As in Lua 5.1, a handler that fails is
// called again with its own error, until the C stack would overflow. The Legacy dialect returns the handler's first
// error.
func (m *Machine) callErrorHandler(L *vm.Stack, handler, problem vm.Value) vm.Value {
	for range maxProtected {
		if m.dialect != Legacy && handler.Type() != vm.TypeFunction {
			break
		}
		status := L.Top() + 1
		_, err := m.tryCall(L, handler, []vm.Value{problem})
		if err == nil {
			return L.Get(status + 1)
		}
		problem = err.value
		if m.dialect == Legacy {
			return problem
		}
	}
	return vm.String("error in error handling")
}

// tryCall calls f. If that succeeds, it pushes true and the results, and returns how many values it has pushed.
func (m *Machine) tryCall(L *vm.Stack, f vm.Value, args []vm.Value) (pushed int, err *failure) {
	if m.level > maxProtected {
		fail(L, "C stack overflow")
	}
	err = m.protect(f, args, func(results []vm.Value) { pushed = pushAll(L, vm.True, results) })
	if err != nil {
		m.chargeSteps(L, errorSteps)
	}
	return pushed, err
}

func pushAll(L *vm.Stack, first vm.Value, rest []vm.Value) int {
	L.Push(first)
	return 1 + pushValues(L, rest)
}
