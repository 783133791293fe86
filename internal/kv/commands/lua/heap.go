package lua

import (
	"unsafe"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Approximate sizes of values, in bytes. They determine when a script hits its memory limit, so all replicas must use
// the same values.
const (
	tableBytes   = 112
	slotBytes    = 16  // per array element
	fieldBytes   = 100 // per hash entry
	deletedBytes = 48  // per deleted hash entry
	stringBytes  = 32  // per string, plus its length
	upvalueBytes = 40
	otherBytes   = 100

	sharedStringLen = 64 // longer strings are counted once, however often they are referenced

	slotsPerStep  = 16  // that a measurement passes
	hashedPerStep = 512 // bytes of long strings
)

// heapWalker measures the memory that is reachable from a script. Lua stores equal strings once, and so does a script after a walk.
type heapWalker struct {
	countsAll bool // see Env
	bytes     int64
	steps     int64 // cost of the walk itself: one step per value
	seen      map[unsafe.Pointer]struct{}
	queue     []vm.Value

	// The first copy of each long string, by its contents and by the places of its copies.
	byText  map[string]vm.Value
	byPlace map[stringPlace]vm.Value
	copies  int // of long strings that have been found besides the first
}

type stringPlace struct {
	data   *byte
	length int
}

func (m *Machine) measureMemory() (bytes, steps int64) {
	c := heapWalker{
		countsAll: m.env.CountsAll, seen: make(map[unsafe.Pointer]struct{}, m.lastSeen),
		byText: map[string]vm.Value{}, byPlace: map[stringPlace]vm.Value{},
	}
	c.values(m.stacks[0].InUse()) // its size is left out, because it depends on whether a function's library had to run
	for _, L := range m.stacks[1:max(m.level, 1)] {
		c.stack(L)
	}
	c.addTable(m.variables)
	if c.countsAll {
		c.addHeldBy(m)
	}
	for _, co := range m.coroutines.started {
		if co.status != statusSuspended {
			c.add(co.thread)
		}
	}
	for len(c.queue) > 0 {
		last := len(c.queue) - 1
		v := c.queue[last]
		c.queue = c.queue[:last]
		c.scan(v)
	}
	m.coroutines.collect(func(thread vm.Value) bool {
		_, reached := c.seen[thread.Address()]
		return reached
	})
	m.lastSeen = len(c.seen)
	return c.bytes, c.steps
}

// addHeldBy adds the values that only the libraries may hold.
func (w *heapWalker) addHeldBy(m *Machine) {
	for _, t := range m.unfinished {
		w.addTable(t)
	}
	for _, list := range m.sorting {
		w.bytes += int64(len(list)) * slotBytes
		w.values(list)
	}
	for _, a := range m.addresses { // the order does not affect the totals
		w.bytes += fieldBytes
		w.add(a.of)
	}
}

func (w *heapWalker) stack(L *vm.Stack) {
	if w.countsAll {
		w.bytes += 2 * int64(L.Reserved()) * slotBytes
	}
	w.values(L.InUse())
}

func (w *heapWalker) values(values []vm.Value) {
	for i, v := range values {
		w.add(v)
		values[i] = w.shared(v)
	}
}

// addTable takes a step even if t is nil.
func (w *heapWalker) addTable(t *vm.Table) {
	if t == nil {
		w.add(vm.Nil)
	} else {
		w.add(t.Value())
	}
}

func (w *heapWalker) add(v vm.Value) {
	w.steps++
	switch v.Type() {
	case vm.TypeString:
		text, _ := v.Text()
		if len(text) <= sharedStringLen || w.isNew(text) {
			w.bytes += int64(len(text)) + stringBytes
		}
	case vm.TypeNumber:
		w.bytes += 8
	case vm.TypeTable, vm.TypeFunction, vm.TypeUserdata, vm.TypeThread:
		known := len(w.seen)
		w.seen[v.Address()] = struct{}{}
		if len(w.seen) > known {
			w.queue = append(w.queue, v)
		}
	}
}

// isNew records a long string, and reports whether no equal one has been found before.
func (w *heapWalker) isNew(text string) bool {
	place := stringPlace{unsafe.StringData(text), len(text)}
	if _, ok := w.byPlace[place]; ok {
		return false
	}
	first, isCopy := w.byText[text]
	if isCopy {
		w.byPlace[place] = first
		w.copies++
		return false
	}
	w.byText[text], w.byPlace[place] = vm.String(text), vm.String(text)
	if w.countsAll {
		w.steps += int64(len(text)) / hashedPerStep
	}
	return true
}

// shared returns the first copy of a long string that has been added, and any other value as it is.
func (w *heapWalker) shared(v vm.Value) vm.Value {
	text, _ := v.Text()
	if w.copies == 0 || len(text) <= sharedStringLen {
		return v
	}
	if first, ok := w.byPlace[stringPlace{unsafe.StringData(text), len(text)}]; ok {
		return first
	}
	return v
}

func (w *heapWalker) scan(v vm.Value) {
	switch v.Type() {
	case vm.TypeTable:
		t, _ := v.Table()
		w.scanTable(t)
		if w.copies > 0 {
			t.Replace(w.shared)
		}
	case vm.TypeFunction:
		f, _ := v.Function()
		w.bytes += otherBytes
		for _, cell := range f.Upvalues {
			w.add(cell.Get())
			cell.Replace(w.shared)
		}
		if w.countsAll {
			w.bytes += int64(len(f.Upvalues)) * upvalueBytes
		}
		w.addTable(f.Env)
	case vm.TypeThread:
		w.bytes += 4 * otherBytes
		co := coroutineOf(v)
		if co.body != nil {
			w.add(co.body.Value())
		}
		if co.stack != nil {
			w.bytes += coroutineBytes
			w.stack(co.stack)
		}
	default:
		w.bytes += otherBytes
	}
}

func (w *heapWalker) scanTable(t *vm.Table) {
	w.addTable(t.Metatable)
	var fields int64
	for key, value := range t.All {
		if _, ok := vm.ListIndex(key); !ok {
			fields += fieldBytes
			w.add(key)
		}
		w.add(value)
	}
	if !w.countsAll {
		w.bytes += tableBytes + int64(t.Len())*slotBytes + fields
		return
	}
	for key := range t.DeletedKeys {
		fields += deletedBytes
		w.add(key)
	}
	w.bytes += tableBytes + max(int64(t.Slots())*slotBytes+fields, int64(t.Reserved())*slotBytes)
	w.steps += int64(t.Slots()) / slotsPerStep
}
