package lua

import "github.com/ringkv/ringkv/internal/kv/commands/lua/vm"

// Approximate sizes of values, in bytes. They determine when a script hits its memory limit, so all replicas must use
// the same values.
const (
	tableBytes   = 112
	slotBytes    = 16  // per array element
	fieldBytes   = 100 // per hash entry
	deletedBytes = 48  // per deleted hash entry
	stringBytes  = 32  // per string, plus its length
	otherBytes   = 100

	sharedStringLen = 64 // longer strings are counted once, however often they are referenced
)

// heapWalker measures the memory that is reachable from a script.
type heapWalker struct {
	sparseTables bool // see Env
	bytes        int64
	steps        int64 // cost of the walk itself: one step per value
	seen         map[any]struct{}
	seenStrings  map[string]struct{}
	queue        []vm.Value
}

func (m *Machine) measureMemory() (bytes, steps int64) {
	c := heapWalker{sparseTables: m.env.SparseTables, seen: map[any]struct{}{}, seenStrings: map[string]struct{}{}}
	for _, L := range m.stacks[:m.level] {
		c.registers(L)
	}
	c.addTable(m.variables)
	for i := 0; i < len(m.unfinished) && m.env.CountsUnfinished; i++ {
		c.addTable(m.unfinished[i])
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
		_, reached := c.seen[thread.Key()]
		return reached
	})
	return c.bytes, c.steps
}

func (w *heapWalker) registers(L *vm.Stack) {
	for _, v := range L.InUse() {
		w.add(v)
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
		if len(text) > sharedStringLen {
			if _, ok := w.seenStrings[text]; ok {
				return
			}
			w.seenStrings[text] = struct{}{}
		}
		w.bytes += int64(len(text)) + stringBytes
	case vm.TypeNumber:
		w.bytes += 8
	case vm.TypeTable, vm.TypeFunction, vm.TypeUserdata, vm.TypeThread:
		if _, ok := w.seen[v.Key()]; !ok {
			w.seen[v.Key()] = struct{}{}
			w.queue = append(w.queue, v)
		}
	}
}

func (w *heapWalker) scan(v vm.Value) {
	switch v.Type() {
	case vm.TypeTable:
		t, _ := v.Table()
		w.scanTable(t)
	case vm.TypeFunction:
		f, _ := v.Function()
		w.bytes += otherBytes
		for _, cell := range f.Upvalues {
			w.add(cell.Get())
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
			w.registers(co.stack)
		}
	default:
		w.bytes += otherBytes
	}
}

func (w *heapWalker) scanTable(t *vm.Table) {
	w.bytes += tableBytes
	w.addTable(t.Metatable)
	for key, value := range t.All {
		if _, ok := vm.ListIndex(key); !ok {
			w.bytes += fieldBytes
			w.add(key)
		}
		w.add(value)
	}
	if !w.sparseTables {
		w.bytes += int64(t.Len()) * slotBytes
		return
	}
	w.bytes += int64(t.Slots()) * slotBytes
	for key := range t.DeletedKeys {
		w.bytes += deletedBytes
		w.add(key)
	}
}
