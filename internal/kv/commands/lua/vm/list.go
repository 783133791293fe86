package vm

import (
	"slices"

	"github.com/tidwall/btree"
)

// slotsPerElement is the number of slots by which a list grows, at most, for each element that it gains.
const slotsPerElement = 4

// list holds the entries of a table whose keys are list indexes.
type list struct {
	// slots has the elements up to some index. The last is not nil, and those beyond its length are.
	slots []Value
	// sparse has the elements after those, which would leave too many slots empty. It is nil or has at least one.
	sparse *btree.Map[int, Value]
	empty  gap // of slots
}

// last returns the largest index that is set.
func (l *list) last() int {
	if l.sparse == nil {
		return len(l.slots)
	}
	i, _, _ := l.sparse.Max()
	return i
}

func (l *list) get(i int) Value {
	if uint(i-1) < uint(len(l.slots)) {
		return l.slots[i-1]
	}
	if l.sparse == nil {
		return Value{}
	}
	v, _ := l.sparse.Get(i)
	return v
}

func (l *list) set(i int, v Value) {
	switch {
	case v.IsNil():
		l.delete(i)
	case i <= len(l.slots):
		l.slots[i-1] = v
		l.empty.fill(i - 1)
	case l.sparse == nil && i-len(l.slots) <= slotsPerElement:
		l.extend(i, v)
	default:
		l.setSparse(i, v)
	}
}

func (l *list) setSparse(i int, v Value) {
	if l.sparse == nil {
		l.sparse = new(btree.Map[int, Value])
	}
	l.sparse.Set(i, v)
	if l.last()-len(l.slots) <= l.sparse.Len()*slotsPerElement {
		l.makeDense()
		return
	}
	// The last element is too far to be moved here.
	for first, _, _ := l.sparse.Min(); first-len(l.slots) <= slotsPerElement; first, _, _ = l.sparse.Min() {
		_, v, _ = l.sparse.PopMin()
		l.extend(first, v)
	}
}

// makeDense gives every element a slot.
func (l *list) makeDense() {
	if l.sparse == nil {
		return
	}
	l.slots = slices.Grow(l.slots, l.last()-len(l.slots))
	for i, v := range l.sparse.Scan {
		l.extend(i, v)
	}
	l.sparse = nil
}

// extend adds slots up to a length, and puts v into the last.
func (l *list) extend(length int, v Value) {
	const firstCapacity = 4
	if length > cap(l.slots) {
		l.slots = slices.Grow(l.slots, max(length, firstCapacity)-len(l.slots))
	}
	l.slots = l.slots[:length]
	l.slots[length-1] = v
}

func (l *list) delete(i int) {
	if i <= len(l.slots) {
		l.slots[i-1] = Value{}
		l.trim()
		return
	}
	if l.sparse == nil {
		return
	}
	l.sparse.Delete(i)
	if l.sparse.Len() == 0 {
		l.sparse = nil
	}
}

// trim drops the empty slots at the end. It frees them if they are many, because a script's memory limit does not count them.
func (l *list) trim() {
	const alwaysKept = 32
	length := len(l.slots)
	for length > 0 && l.slots[length-1].IsNil() {
		length--
	}
	l.slots = l.slots[:length]
	if int(l.empty.to) > length {
		l.empty = gap{}
	}
	if cap(l.slots) > 3*length+alwaysKept {
		l.slots = append([]Value(nil), l.slots...)
	}
}

// after returns the first element after an index, or nil, and the number of empty slots that it has looked at before.
func (l *list) after(index int) (i int, v Value, skipped int) {
	if index < len(l.slots) && l.slots[index].IsNil() {
		index, skipped = l.empty.skip(index, len(l.slots), func(i int) bool { return l.slots[i].IsNil() })
	}
	if index < len(l.slots) {
		return index + 1, l.slots[index], skipped
	}
	if l.sparse != nil {
		l.sparse.Ascend(index+1, func(next int, element Value) bool {
			i, v = next, element
			return false
		})
	}
	return i, v, skipped
}

func (l *list) all(yield func(int, Value) bool) {
	for i, v := range l.slots {
		if !v.IsNil() && !yield(i+1, v) {
			return
		}
	}
	if l.sparse != nil {
		l.sparse.Scan(yield)
	}
}

// shift returns the slots for a caller that moves the elements.
func (l *list) shift() []Value {
	l.makeDense()
	l.empty = gap{}
	return l.slots
}
