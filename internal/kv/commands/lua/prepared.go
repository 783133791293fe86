package lua

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Every call of a function must find the variables of its library as the top-level code leaves them, or replicas could disagree. Running
// that code again takes time in proportion to the library. But it sees nothing that varies between calls, so a machine keeps the function
// that it has produced, and only resets what a call can change. That takes a copy of each table that the function can reach.

// maxPreparedBytes limits the sources and the variables of the functions that a machine keeps.
const maxPreparedBytes = 2 * MaxSource

// preparedFunctions holds the functions that a machine has kept. The zero value is empty.
type preparedFunctions struct {
	byLibrary map[*Program]map[functionKey]*preparedFunction
	bytes     int
}

// functionKey has a function's name, and the part of Env on which the steps of top-level code depend.
type functionKey struct {
	name      string
	countsAll bool
}

// preparedFunction is a function, and everything that it can reach, as of the end of its library's top-level code.
type preparedFunction struct {
	callback *vm.Function
	usage    usage // of the top-level code
	closures []saved[vm.Function, *vm.Table]
	cells    []saved[vm.Upvalue, vm.Value]
	tables   []saved[vm.Table, *vm.Table]
	layouts  []saved[tableLayout, tableLayout]
	bytes    int
}

// saved is the state of an object that a call can change.
type saved[Object, State any] struct {
	of    *Object
	state State
}

func (ps *preparedFunctions) get(library *Program, key functionKey) *preparedFunction {
	return ps.byLibrary[library][key]
}

func (ps *preparedFunctions) put(library *Program, key functionKey, f *preparedFunction) {
	if ps.byLibrary == nil || ps.bytes+f.bytes > maxPreparedBytes {
		*ps = preparedFunctions{byLibrary: map[*Program]map[functionKey]*preparedFunction{}}
	}
	if ps.byLibrary[library] == nil {
		ps.byLibrary[library] = map[functionKey]*preparedFunction{}
		ps.bytes += library.sourceBytes
	}
	ps.byLibrary[library][key] = f
	ps.bytes += f.bytes
}

// prepare returns nil if the callback can reach something that reset cannot restore, or too much.
func (m *Machine) prepare(callback *vm.Function, used usage) *preparedFunction {
	f := &preparedFunction{callback: callback, usage: used}
	seen := map[any]bool{}
	for _, cell := range m.hidden {
		seen[cell] = true
	}
	for queue := []vm.Value{callback.Value()}; len(queue) > 0; queue = queue[1:] {
		v := queue[0]
		text, _ := v.Text()
		f.bytes += otherBytes + len(text)
		if f.bytes > maxPreparedBytes/2 {
			return nil
		}
		switch v.Type() {
		case vm.TypeNil, vm.TypeBoolean, vm.TypeNumber, vm.TypeString:
		case vm.TypeTable:
			t, _ := v.Table()
			if m.frozen[t] == nil && !seen[t] {
				seen[t] = true
				queue = f.addTable(queue, t)
			}
		case vm.TypeFunction:
			closure, _ := v.Function()
			if closure.Go != nil { // it may have state, like the iterator of gmatch
				return nil
			}
			queue = f.addClosure(queue, closure, seen)
		default:
			return nil
		}
	}
	return f
}

// addClosure records a closure's environment and variables, and appends the values of those that are new to queue.
func (f *preparedFunction) addClosure(queue []vm.Value, closure *vm.Function, seen map[any]bool) []vm.Value {
	if seen[closure] {
		return queue
	}
	seen[closure] = true
	f.closures = append(f.closures, saved[vm.Function, *vm.Table]{closure, closure.Env})
	for _, cell := range closure.Upvalues {
		if !seen[cell] {
			seen[cell] = true
			f.cells = append(f.cells, saved[vm.Upvalue, vm.Value]{cell, cell.Get()})
			queue = append(queue, cell.Get())
		}
	}
	return queue
}

// addTable records a table, and appends its keys and values to queue. Top-level code cannot give it a metatable.
func (f *preparedFunction) addTable(queue []vm.Value, t *vm.Table) []vm.Value {
	contents := new(vm.Table)
	contents.CopyFrom(t)
	f.tables = append(f.tables, saved[vm.Table, *vm.Table]{t, contents})
	f.bytes += 2 * (tableBytes + t.Slots()*slotBytes)
	l := layoutOf(t)
	if l != nil {
		f.layouts = append(f.layouts, saved[tableLayout, tableLayout]{l, *l})
	}
	for key, value := range t.All {
		if !key.Equals(layoutKey) {
			queue = append(queue, key, value)
		}
	}
	return slices.AppendSeq(queue, t.DeletedKeys)
}

// reset undoes a call's changes to the library's variables and tables, and its calls of setfenv.
func (f *preparedFunction) reset() {
	for _, closure := range f.closures {
		closure.of.Env = closure.state
	}
	for _, cell := range f.cells {
		cell.of.Set(cell.state)
	}
	for _, t := range f.tables {
		t.of.CopyFrom(t.state)
	}
	for _, l := range f.layouts {
		*l.of = l.state
	}
}
