package vm

import (
	"math/bits"
	"slices"
)

// MaxIndex is the largest list index. A table stores larger keys as fields.
const MaxIndex = 1 << 20

// Table is a Lua table. Its methods ignore metamethods. The zero value is an empty table.
type Table struct {
	list      list
	fields    fields
	Metatable *Table
	reserved  int // see Reserved
}

// NewTable returns an empty table with room for some list elements and fields.
func NewTable(elements, fields int) *Table {
	t := &Table{reserved: elements + 2*fields}
	if elements > 0 {
		t.list.slots = make([]Value, 0, elements)
	}
	if fields > 0 {
		t.fields.entries = make([]field, 0, fields)
	}
	return t
}

// Value returns t as a value.
func (t *Table) Value() Value { return reference(TypeTable, t) }

// ListIndex returns v if it is an integer from 1 to MaxIndex.
func ListIndex(v Value) (_ int, ok bool) {
	if !v.isNumber() {
		return 0, false
	}
	i := int(v.float())
	return i, uint(i-1) < MaxIndex && Number(i).word == v.word
}

// Len returns the largest list index that is set.
func (t *Table) Len() int { return t.list.last() }

// IsList reports whether the table has never had a key other than a list index.
func (t *Table) IsList() bool { return len(t.fields.entries) == 0 }

// At returns the element at a list index, and nil for any other i.
func (t *Table) At(i int) Value { return t.list.get(i) }

// Field returns the value of a string key.
func (t *Table) Field(name string) Value { return t.fields.get(String(name)) }

// Get returns the value of any key.
func (t *Table) Get(key Value) Value {
	if i, ok := ListIndex(key); ok {
		return t.At(i)
	}
	return t.fields.get(key)
}

// SetField sets the value of a string key.
func (t *Table) SetField(name string, v Value) { t.fields.set(String(name), v) }

// Set sets the value of a key, which must not be nil or NaN.
func (t *Table) Set(key, v Value) {
	if i, ok := ListIndex(key); ok {
		t.SetAt(i, v)
	} else {
		t.fields.set(key, v)
	}
}

// SetAt sets the value of an integer key.
func (t *Table) SetAt(i int, v Value) {
	if uint(i-1) < MaxIndex {
		t.list.set(i, v)
	} else {
		t.fields.set(Number(i), v)
	}
}

// Insert moves the elements from index i to Len up by one, and puts v at i. v must not be nil, and Len must be less than MaxIndex.
func (t *Table) Insert(i int, v Value) { t.list.slots = slices.Insert(t.list.shift(), i-1, v) }

// Remove moves the elements after index i down by one. i must be less than Len.
func (t *Table) Remove(i int) { t.list.slots = slices.Delete(t.list.shift(), i-1, i) }

// Next returns the entry after a key, or the first one if the key is nil. At the end, the key that it returns is nil. A key that the table
// has never had stands for its first field. skipped is the number of empty slots or deleted fields that it had to pass.
func (t *Table) Next(key Value) (next, v Value, skipped int) {
	index, isIndex := ListIndex(key)
	if key.IsNil() {
		index = 0
	} else if !isIndex {
		return t.fields.from(max(t.fields.find(key), 0) + 1)
	}
	index, v, skipped = t.list.after(index)
	if v.IsNil() {
		return t.fields.from(0)
	}
	return Number(index), v, skipped
}

// All yields the entries in the order of Next. The table must not change meanwhile.
func (t *Table) All(yield func(key, v Value) bool) {
	for i, v := range t.list.all {
		if !yield(Number(i), v) {
			return
		}
	}
	for _, f := range t.fields.entries {
		if !f.value.IsNil() && !yield(f.key, f.value) {
			return
		}
	}
}

// DeletedKeys yields the keys of the fields that have been set to nil, which the table still holds.
func (t *Table) DeletedKeys(yield func(key Value) bool) {
	for _, f := range t.fields.entries {
		if f.value.IsNil() && !yield(f.key) {
			return
		}
	}
}

// Slots returns the memory of the list: its number of slots, counting several for each element that has none. It is at most Len.
func (t *Table) Slots() int {
	if t.list.sparse == nil {
		return len(t.list.slots)
	}
	return min(len(t.list.slots)+t.list.sparse.Len()*slotsPerElement, t.Len())
}

// Reserved returns the memory for which the table was created, in slots.
func (t *Table) Reserved() int { return t.reserved }

// SearchSteps returns the steps that a lookup of a list index may take, beyond those in a list without sparse elements.
func (t *Table) SearchSteps() int {
	if t.list.sparse == nil {
		return 0
	}
	return bits.Len(uint(t.list.sparse.Len())) / 8
}

// Replace passes each key and value, including the keys of deleted fields, to equal, which returns an equal one to take its place.
func (t *Table) Replace(equal func(Value) Value) {
	for i, v := range t.list.slots {
		t.list.slots[i] = equal(v)
	}
	if t.list.sparse != nil {
		indexes, values := t.list.sparse.KeyValues()
		for n, i := range indexes {
			t.list.sparse.Set(i, equal(values[n]))
		}
	}
	for i, f := range t.fields.entries {
		t.fields.entries[i] = field{equal(f.key), equal(f.value)}
	}
}

// CopyFrom makes t equal to another table in everything that a script can observe, including steps. It reuses t's memory.
func (t *Table) CopyFrom(other *Table) {
	t.Metatable, t.reserved = other.Metatable, other.reserved
	t.list.slots = overwrite(t.list.slots, other.list.slots)
	t.list.sparse, t.list.empty = nil, other.list.empty
	if other.list.sparse != nil {
		t.list.sparse = other.list.sparse.Copy()
	}
	t.fields.entries = overwrite(t.fields.entries, other.fields.entries)
	t.fields.slots = overwrite(t.fields.slots, other.fields.slots)
	t.fields.deleted = other.fields.deleted
}

// overwrite returns a copy of from, in the memory of to if that has the same length.
func overwrite[T any](to, from []T) []T {
	if len(to) != len(from) || len(from) == 0 {
		return append([]T(nil), from...)
	}
	copy(to, from)
	return to
}
