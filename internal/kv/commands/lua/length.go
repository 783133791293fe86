package lua

import (
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// tableLayout models how the reference implementation would store a table with holes. The language lets # return any index that
// is followed by nil; which one Redis returns depends on how many of the integer keys are in the table's array part, and
// scripts rely on the common cases, such as #{[42]='x'} being 0.
//
// A table gets a layout when a store skips an index or its constructor has a nil, in the Standard dialect only. The layout
// is kept in the table under layoutKey, which iteration skips.
type tableLayout struct {
	array     int // the size of the array part
	hashSlots int // the size of the hash part
	hashUsed  int
	otherKeys int // keys that were not list indexes when the layout was created
	// keys[b] is the number of list indexes in the range from 2^(b-1)+1 to 2^b.
	keys [22]int
}

var layoutKey = new(vm.Object).Userdata()

func layoutOf(t *vm.Table) *tableLayout {
	if t.IsList() {
		return nil
	}
	return findLayout(t)
}

func findLayout(t *vm.Table) *tableLayout {
	if holder, ok := t.Get(layoutKey).Object(); ok {
		return holder.Data.(*tableLayout)
	}
	return nil
}

// addLayout gives a table the layout that it would have if it had grown one key at a time.
func (m *Machine) addLayout(L *vm.Stack, t *vm.Table) *tableLayout {
	l, listed := &tableLayout{}, t.Len()
	for key := range t.All {
		if index, ok := vm.ListIndex(key); ok {
			l.count(index, 1)
		} else {
			l.otherKeys++
		}
	}
	for range t.DeletedKeys {
		L.Meter.Charge(1)
	}
	m.chargeSteps(L, tableSteps+(listed+l.otherKeys)/8)
	l.rehash()
	holder := &vm.Object{Data: l}
	t.Set(layoutKey, holder.Userdata())
	return l
}

func (l *tableLayout) count(index, change int) { l.keys[bits.Len(uint(index-1))] += change }

func (l *tableLayout) indexes() (n int) {
	for _, count := range l.keys {
		n += count
	}
	return n
}

// rehash makes the array part the largest power of two that is more than half full. The hash part gets the other keys.
func (l *tableLayout) rehash() {
	indexes, inArray := 0, 0
	l.array = 0
	for b, count := range l.keys {
		if indexes += count; count > 0 && indexes > 1<<b/2 {
			l.array, inArray = 1<<b, indexes
		}
	}
	l.hashUsed, l.hashSlots = l.otherKeys+indexes-inArray, 0
	if l.hashUsed > 0 {
		l.hashSlots = 1 << bits.Len(uint(l.hashUsed-1))
	}
}

// noteStore updates a table's layout before t[index] is set. last is the table's largest list index.
func (m *Machine) noteStore(L *vm.Stack, t *vm.Table, index, last int, value vm.Value) {
	l := layoutOf(t)
	if l == nil {
		if index <= last+1 || value.IsNil() {
			return
		}
		l = m.addLayout(L, t)
	}
	switch present := !t.At(index).IsNil(); {
	case present && value.IsNil():
		l.count(index, -1)
	case !present && !value.IsNil():
		if l.count(index, 1); index > l.array {
			if l.hashUsed++; l.hashUsed > l.hashSlots {
				l.rehash()
			}
		}
	}
}

// listItems stores positional items of a table constructor. Its arguments are the table, the number of earlier items, and
// the items.
func (m *Machine) listItems(L *vm.Stack) int {
	t, before := argTable(L, 1), argInt(L, 2)
	n := L.Top() - 2
	m.chargeSteps(L, n/8)
	l := layoutOf(t)
	for i := 1; i <= n && l == nil; i++ {
		if L.Get(2 + i).IsNil() {
			l = m.addLayout(L, t)
		}
	}
	if l != nil {
		l.array = before + n
	}
	for i := 1; i <= n; i++ {
		m.storeAt(L, t, before+i, L.Get(2+i))
	}
	return 0
}

// length returns #t.
func (m *Machine) length(t *vm.Table) int {
	l := layoutOf(t)
	if l == nil {
		return t.Len()
	}
	m.meter.Charge(t.SearchSteps() * 2 * len(l.keys))
	// Binary search for an index followed by nil, between one that has a value (or 0) and one that does not.
	present, absent := 0, l.array
	if l.array == 0 || !t.At(l.array).IsNil() {
		for present, absent = l.array, l.array+1; !t.At(absent).IsNil(); {
			present, absent = absent, 2*absent
		}
	}
	for absent-present > 1 {
		middle := (present + absent) / 2
		if t.At(middle).IsNil() {
			absent = middle
		} else {
			present = middle
		}
	}
	return present
}

// canShiftAtOnce reports whether list elements can be moved without updating a layout. It drops the layout of a table
// whose holes have all been filled.
func canShiftAtOnce(t *vm.Table) bool {
	l := layoutOf(t)
	if l != nil && l.indexes() == t.Len() {
		t.Set(layoutKey, vm.Nil)
		return true
	}
	return l == nil
}
