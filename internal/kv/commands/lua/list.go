package lua

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) tableLibrary() []libraryFunc {
	return []libraryFunc{
		{"concat", m.tableConcat},
		{"foreach", m.tableForeach},
		{"foreachi", m.tableForeachi},
		{"getn", m.tableGetn},
		{"insert", m.tableInsert},
		{"maxn", m.tableMaxn},
		{"remove", m.tableRemove},
		{"setn", tableSetn},
		{"sort", m.tableSort},
	}
}

func (m *Machine) tableConcat(L *vm.Stack) int {
	t := m.unwrapFrozen(argTable(L, 1))
	separator := optionalString(L, 2, "")
	from := optionalInt(L, 3, 1)
	to := optionalInt(L, 4, m.length(t))
	var out []byte
	grown := int64(0)
	for i := from; i <= to; i++ {
		v := t.Get(vm.Number(i))
		text, ok := asString(v)
		if !ok {
			fail(L, "invalid value (%s) at index %d in table for 'concat'", v.Type(), i)
		}
		m.chargeBuffer(L, len(text)+len(separator))
		grown += int64(len(text) + len(separator))
		m.chargeSteps(L, 1)
		out = append(out, text...)
		if i < to {
			out = append(out, separator...)
		}
	}
	m.meter.buffers -= grown
	L.Push(vm.String(string(out)))
	return 1
}

// visit calls the function in argument 2 and reports whether it returned a non-nil value, which it leaves on the stack.
func visit(L *vm.Stack, key, value vm.Value) bool {
	L.Push(L.Get(2))
	L.Push(key)
	L.Push(value)
	L.Call(2, 1)
	if !L.Last().IsNil() {
		return true
	}
	L.Pop()
	return false
}

func (m *Machine) tableForeach(L *vm.Stack) int {
	t := m.unwrapFrozen(argTable(L, 1))
	argFunction(L, 2)
	for key, value := m.next(L, t, vm.Nil); !key.IsNil(); key, value = m.next(L, t, key) {
		m.chargeSteps(L, 1)
		if visit(L, key, value) {
			return 1
		}
	}
	return 0
}

func (m *Machine) tableForeachi(L *vm.Stack) int {
	t := m.unwrapFrozen(argTable(L, 1))
	argFunction(L, 2)
	for i, n := 1, m.length(t); i <= n; i++ {
		m.chargeSteps(L, 1)
		if visit(L, vm.Number(i), t.At(i)) {
			return 1
		}
	}
	return 0
}

func (m *Machine) tableGetn(L *vm.Stack) int {
	L.Push(vm.Number(m.length(m.unwrapFrozen(argTable(L, 1)))))
	return 1
}

func tableSetn(L *vm.Stack) int {
	argTable(L, 1)
	fail(L, "'setn' is obsolete")
	return 0
}

func (m *Machine) tableMaxn(L *vm.Stack) int {
	largest := 0.0
	m.each(L, argTable(L, 1), func(key, _ vm.Value) {
		if k, ok := key.Number(); ok {
			largest = math.Max(largest, k)
		}
	})
	L.Push(vm.Number(largest))
	return 1
}

func (m *Machine) tableInsert(L *vm.Stack) int {
	t := argTable(L, 1)
	m.checkWritable(L, t)
	length := m.length(t)
	switch L.Top() {
	case 2:
		m.store(L, t, vm.Number(length+1), L.Get(2))
	case 3:
		position, value := argInt(L, 2), L.Get(3)
		if position < 1 || position > length || length == vm.MaxIndex || value.IsNil() || !canShiftAtOnce(t) {
			m.shift(L, t, position, length)
			m.store(L, t, vm.Number(position), value)
			return 0
		}
		m.chargeSteps(L, (length-position)/16)
		t.Insert(position, value)
	default:
		fail(L, "wrong number of arguments to 'insert'")
	}
	return 0
}

// shift moves the elements from position to length up by one index, one at a time.
func (m *Machine) shift(L *vm.Stack, t *vm.Table, position, length int) {
	for i := length + 1; i > position; i-- {
		m.chargeSteps(L, 1)
		m.store(L, t, vm.Number(i), t.Get(vm.Number(i-1)))
	}
}

func (m *Machine) tableRemove(L *vm.Stack) int {
	t := argTable(L, 1)
	m.checkWritable(L, t)
	length := m.length(t)
	position := optionalInt(L, 2, length)
	if position < 1 || position > length {
		return 0
	}
	m.chargeSteps(L, (length-position)/16)
	L.Push(t.At(position))
	if position < length && canShiftAtOnce(t) {
		t.Remove(position)
		return 1
	}
	for i := position; i < length; i++ {
		m.chargeSteps(L, 1)
		m.storeAt(L, t, i, t.At(i+1))
	}
	m.storeAt(L, t, length, vm.Nil)
	return 1
}
