package lua

import (
	"runtime"
	"strings"

	vm "github.com/yuin/gopher-lua"
)

// Approximate sizes of values, in bytes. They determine when a script hits its memory limit, so all replicas must use
// the same values.
const (
	tableBytes  = 112
	slotBytes   = 16  // per array element
	fieldBytes  = 100 // per hash entry
	stringBytes = 32  // per string, plus its length
	otherBytes  = 100

	sharedStringLen = 64 // longer strings are counted once, however often they are referenced
)

// heapWalker measures the memory that is reachable from a script.
type heapWalker struct {
	bytes       int64
	steps       int64 // cost of the walk itself: one step per value
	seen        map[vm.LValue]struct{}
	seenStrings map[string]struct{}
	queue       []vm.LValue
}

func (m *Machine) measureMemory() (bytes, steps int64) {
	c := heapWalker{seen: map[vm.LValue]struct{}{}, seenStrings: map[string]struct{}{}}
	for _, L := range m.stacks[:m.level] {
		c.registers(L)
	}
	c.add(m.variables)
	for i := 0; i < len(m.unfinished) && m.env.CountsUnfinished; i++ {
		c.add(m.unfinished[i])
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
	m.coroutines.collect(func(thread vm.LValue) bool {
		_, reached := c.seen[thread]
		return reached
	})
	return c.bytes, c.steps
}

// registers adds the values in all registers of L. gopher-lua addresses registers relative to the running function and
// does not expose the bottom of the stack, so the loop runs until the lookup panics.
func (w *heapWalker) registers(L *vm.LState) {
	frame, ok := L.GetStack(0)
	if !ok {
		return
	}
	defer func() {
		if problem := recover(); problem != nil {
			// GetLocal has no bounds check. An index of -1 is the end of the registers; anything else is a bug.
			if err, ok := problem.(runtime.Error); !ok || !strings.Contains(err.Error(), "index out of range [-1]") {
				panic(problem)
			}
		}
	}()
	for n := L.GetTop(); ; n-- {
		_, v := L.GetLocal(frame, n)
		w.add(v)
	}
}

func (w *heapWalker) add(v vm.LValue) {
	w.steps++
	switch v := v.(type) {
	case vm.LString:
		if len(v) > sharedStringLen {
			if _, again := w.seenStrings[string(v)]; again {
				return
			}
			w.seenStrings[string(v)] = struct{}{}
		}
		w.bytes += int64(len(v)) + stringBytes
	case vm.LNumber:
		w.bytes += 8
	case *vm.LTable, *vm.LFunction, *vm.LUserData, *vm.LState:
		if _, again := w.seen[v]; !again {
			w.seen[v] = struct{}{}
			w.queue = append(w.queue, v)
		}
	}
}

func (w *heapWalker) scan(v vm.LValue) {
	switch v := v.(type) {
	case *vm.LTable:
		listed := v.MaxN()
		w.bytes += tableBytes + int64(listed)*slotBytes
		w.add(v.Metatable)
		v.ForEach(func(key, value vm.LValue) {
			if n, ok := key.(vm.LNumber); !ok || n < 1 || int(n) > listed || vm.LNumber(int(n)) != n {
				w.bytes += fieldBytes
				w.add(key)
			}
			w.add(value)
		})
	case *vm.LFunction:
		w.bytes += otherBytes
		for _, cell := range v.Upvalues {
			if cell != nil {
				w.add(cell.Value())
			}
		}
		if v.Env != nil {
			w.add(v.Env)
		}
	case *vm.LState:
		w.bytes += 4 * otherBytes
		co := coroutineOf(v)
		if co.body != nil {
			w.add(co.body)
		}
		if co.stack != nil {
			w.bytes += coroutineBytes
			w.registers(co.stack)
		}
	default:
		w.bytes += otherBytes
	}
}
