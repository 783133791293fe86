package lua

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// All writes to lists go through this file, which keeps their layouts and charges for the gaps that they leave.

// store sets t[key], without metamethods.
func (m *Machine) store(L *vm.Stack, t *vm.Table, key, value vm.Value) {
	if i, ok := vm.ListIndex(key); ok {
		m.storeAt(L, t, i, value)
		return
	}
	checkKey(L, key)
	L.Meter.ChargeString(key)
	if key.Equals(vm.Number(vm.MaxIndex+1)) && m.isFull(t) {
		fail(L, "table overflow: a table has room for a list of %d elements", vm.MaxIndex)
	}
	t.Set(key, value)
}

// isFull reports whether a table is a list whose length could not count another element.
func (m *Machine) isFull(t *vm.Table) bool {
	return t.Len() == vm.MaxIndex && (!m.env.CountsAll || m.length(t) == vm.MaxIndex)
}

func checkKey(L *vm.Stack, key vm.Value) {
	if key.IsNil() {
		fail(L, "table index is nil")
	}
	if f, ok := key.Number(); ok && math.IsNaN(f) {
		fail(L, "table index is NaN")
	}
}

func (m *Machine) storeAt(L *vm.Stack, t *vm.Table, i int, value vm.Value) {
	length := t.Len()
	if m.dialect != Legacy {
		m.noteStore(L, t, i, length, value)
	}
	if i > length+1 && !value.IsNil() && !m.env.CountsAll {
		m.chargeBytes(L, (i-length)*slotBytes)
	}
	t.SetAt(i, value)
}

// setIndex performs object[key] = value with metamethods. object was argument n.
func (m *Machine) setIndex(L *vm.Stack, object, key, value vm.Value, n int) {
	for chain := range 100 {
		L.Meter.Charge(min(chain, 1))
		t, isTable := object.Table()
		if isTable && (t.Metatable == nil || !t.Get(key).IsNil()) {
			m.store(L, t, key, value)
			return
		}
		if !isTable {
			operandError(L, "index", object, argumentRegister(L, n))
		}
		L.Meter.ChargeString(key)
		next := L.Metamethod(object, "__newindex")
		switch next.Type() {
		case vm.TypeNil:
			m.store(L, t, key, value)
			return
		case vm.TypeFunction:
			L.Push(next)
			L.Push(object)
			L.Push(key)
			L.Push(value)
			L.Call(3, 0)
			return
		default:
			object = next
		}
	}
	fail(L, "loop in settable")
}

// set implements "t[key] = value".
func (m *Machine) set(L *vm.Stack) int {
	m.setIndex(L, L.Get(1), L.Get(2), L.Get(3), 1)
	return 0
}

// next returns the entry after key, or nil at the end. It visits the array part in index order, then the other keys in
// insertion order.
func (m *Machine) next(L *vm.Stack, t *vm.Table, key vm.Value) (vm.Value, vm.Value) {
	L.Meter.ChargeString(key)
	L.Meter.Charge(t.SearchSteps())
	following, value, skipped := t.Next(key)
	if following.Equals(layoutKey) {
		var more int
		following, value, more = t.Next(following)
		skipped += more
	}
	if !m.env.CountsAll {
		skipped = denseGap(t, key, following)
	}
	const skippedPerStep = 16
	if skipped > skippedPerStep {
		m.chargeSteps(L, skipped/skippedPerStep)
	}
	return following, value
}

// denseGap returns the distance between two successive keys in a table that has a slot for every number.
func denseGap(t *vm.Table, key, following vm.Value) int {
	k, isNumber := following.Number()
	if !isNumber {
		return 0
	}
	before := 0
	if index, ok := vm.ListIndex(key); ok {
		before = min(index, t.Len()) // the list may have shrunk
	}
	return max(int(k), before) - before
}

// each calls f for every entry of t.
func (m *Machine) each(L *vm.Stack, t *vm.Table, f func(key, value vm.Value)) {
	t = m.unwrapFrozen(t)
	for key, value := m.next(L, t, vm.Nil); !key.IsNil(); key, value = m.next(L, t, key) {
		m.chargeSteps(L, 1)
		f(key, value)
	}
}
