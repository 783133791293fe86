package lua

import (
	"math"

	vm "github.com/yuin/gopher-lua"
)

// gopher-lua sizes a table's array part to its largest index and finds the length by scanning from the end. All array
// writes therefore go through this file, which charges for memory before it is allocated and trims trailing nils.

// store sets t[key], without metamethods.
func (m *Machine) store(L *vm.LState, t *vm.LTable, key, value vm.LValue) {
	switch k := key.(type) {
	case vm.LString:
		t.RawSetString(string(k), value)
		return
	case vm.LNumber:
		f := float64(k)
		if f >= 1 && f <= maxArray && f == math.Trunc(f) {
			m.storeAt(L, t, int(f), value)
			return
		}
		if math.IsNaN(f) {
			fail(L, "table index is NaN")
		}
		if f == maxArray+1 && t.Len() == maxArray {
			fail(L, "table overflow: a table has room for a list of %d elements", maxArray)
		}
	case *vm.LNilType:
		fail(L, "table index is nil")
	}
	t.RawSetH(key, value)
}

func (m *Machine) storeAt(L *vm.LState, t *vm.LTable, i int, value vm.LValue) {
	length := t.Len()
	if m.dialect != Legacy {
		m.noteStore(L, t, i, length, value)
	}
	switch {
	case value != vm.LNil:
		if i > length+1 {
			m.chargeBytes(L, (i-length)*slotBytes)
		}
		t.RawSetInt(i, value)
	case i < length:
		t.RawSetInt(i, vm.LNil)
	case i == length:
		t.RawSetInt(i, vm.LNil)
		for ; length > 0 && t.RawGetInt(length) == vm.LNil; length-- {
			t.Remove(-1)
		}
	}
}

// setIndex performs object[key] = value with metamethods. object was argument n.
func (m *Machine) setIndex(L *vm.LState, object, key, value vm.LValue, n int) {
	for range 100 {
		t, isTable := object.(*vm.LTable)
		if isTable && (t.Metatable == vm.LNil || t.RawGet(key) != vm.LNil) {
			m.store(L, t, key, value)
			return
		}
		if !isTable {
			operandError(L, "index", object, argumentRegister(L, n))
		}
		switch next := L.GetMetaField(t, "__newindex").(type) {
		case *vm.LNilType:
			m.store(L, t, key, value)
			return
		case *vm.LFunction:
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
func (m *Machine) set(L *vm.LState) int {
	m.setIndex(L, L.Get(1), L.Get(2), L.Get(3), 1)
	return 0
}

// next returns the entry after key, or nil at the end. It visits the array part in index order, then the other keys in
// insertion order.
func (m *Machine) next(L *vm.LState, t *vm.LTable, key vm.LValue) (vm.LValue, vm.LValue) {
	before := 0
	if k, ok := key.(vm.LNumber); ok && k >= 1 && k <= maxArray && k == vm.LNumber(int(k)) {
		if before = int(k); before > t.Len() { // the array shrank during iteration
			before = t.Len()
			key = vm.LNumber(before)
			if before == 0 {
				key = vm.LNil
			}
		}
	}
	following, value := t.Next(key)
	if following == vm.LValue(layoutKey) {
		following, value = t.Next(following)
	}
	if k, ok := following.(vm.LNumber); ok && int(k) > before+16 && (k <= vm.LNumber(t.Len()) || !m.env.FreeLargeKeys) {
		m.chargeSteps(L, (int(k)-before)/16) // charge for skipping a long gap
	}
	return following, value
}

// each calls f for every entry of t.
func (m *Machine) each(L *vm.LState, t *vm.LTable, f func(key, value vm.LValue)) {
	t = m.unwrapFrozen(t)
	for key, value := m.next(L, t, vm.LNil); key != vm.LNil; key, value = m.next(L, t, key) {
		m.chargeSteps(L, 1)
		f(key, value)
	}
}
