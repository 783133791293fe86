package lua

import (
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Every call of a function must find the variables of its library as the top-level code leaves them, or replicas could disagree. Running
// that code again takes time in proportion to the library. But it sees nothing that varies between calls, so a machine keeps the function
// that it has produced, and only resets what a call can change. A function that can reach a table of its library is not kept.

// maxPreparedBytes limits the sources and the variables of the functions that a machine keeps.
const maxPreparedBytes = 2 * MaxSource

// preparedFunctions holds the functions that a machine has kept. The zero value is empty.
type preparedFunctions struct {
	byLibrary map[*Program]map[string]*preparedFunction
	bytes     int
}

// preparedFunction is a function, and everything that it can reach, as of the end of its library's top-level code.
type preparedFunction struct {
	callback *vm.Function
	usage    usage // of the top-level code
	closures map[*vm.Function]*vm.Table
	cells    map[*vm.Upvalue]vm.Value
	bytes    int
}

func (ps *preparedFunctions) get(library *Program, name string) *preparedFunction {
	return ps.byLibrary[library][name]
}

func (ps *preparedFunctions) put(library *Program, name string, f *preparedFunction) {
	if ps.byLibrary == nil || ps.bytes+f.bytes > maxPreparedBytes {
		*ps = preparedFunctions{byLibrary: map[*Program]map[string]*preparedFunction{}}
	}
	if ps.byLibrary[library] == nil {
		ps.byLibrary[library] = map[string]*preparedFunction{}
		ps.bytes += library.sourceBytes
	}
	ps.byLibrary[library][name] = f
	ps.bytes += f.bytes
}

// prepare returns nil if the callback can reach something that reset cannot restore.
func (m *Machine) prepare(callback *vm.Function, used usage) *preparedFunction {
	f := &preparedFunction{callback: callback, usage: used, closures: map[*vm.Function]*vm.Table{}, cells: map[*vm.Upvalue]vm.Value{}}
	for queue := []vm.Value{callback.Value()}; len(queue) > 0; queue = queue[1:] {
		f.bytes += otherBytes
		v := queue[0]
		switch v.Type() {
		case vm.TypeNil, vm.TypeBoolean, vm.TypeNumber:
		case vm.TypeString:
			text, _ := v.Text()
			f.bytes += len(text)
		case vm.TypeTable:
			t, _ := v.Table()
			if m.frozen[t] == nil {
				return nil
			}
		case vm.TypeFunction:
			closure, _ := v.Function()
			if closure.Go != nil { // it may have state, like the iterator of gmatch
				return nil
			}
			queue = f.addClosure(queue, closure, m.hidden)
		default:
			return nil
		}
	}
	if f.bytes > maxPreparedBytes/2 {
		return nil
	}
	return f
}

// addClosure records a closure's environment and variables, and appends the values of those that are new to queue.
func (f *preparedFunction) addClosure(queue []vm.Value, closure *vm.Function, operators map[string]*vm.Upvalue) []vm.Value {
	f.closures[closure] = closure.Env
	for i, cell := range closure.Upvalues {
		_, isKnown := f.cells[cell]
		if !isKnown && cell != operators[closure.Prototype.Upvalues[i]] {
			f.cells[cell] = cell.Get()
			queue = append(queue, cell.Get())
		}
	}
	return queue
}

// reset undoes a call's assignments to the library's variables, and its calls of setfenv.
func (f *preparedFunction) reset() {
	for closure, env := range f.closures {
		closure.Env = env
	}
	for cell, value := range f.cells {
		cell.Set(value)
	}
}
