package vm

import "fmt"

// All stands for as many results as a function returns.
const All = -1

// frame is a call in progress.
type frame struct {
	function  *Function
	pc        int // of the next instruction
	slot      int // the register that has the function, and gets its first result
	base      int // its register 0
	arguments int
	results   int // that the caller wants, or All
	tailCalls int // that have replaced its function
}

// Call calls the function that has been pushed before some arguments, and replaces them all with its results.
func (s *Stack) Call(arguments, results int) {
	depth := len(s.frames)
	slot := s.top - arguments - 1
	s.call(slot, arguments, results)
	if len(s.frames) > depth {
		s.interpret(depth)
	}
}

// Try is like Call for all results, outside any other call. After an error, it leaves the frames as they were when that was raised.
func (s *Stack) Try(arguments int) (err *Error) {
	defer func() {
		switch problem := recover().(type) {
		case nil:
		case *Error:
			err = problem
		default:
			err = &Error{Value: String(fmt.Sprint(problem)), IsInternal: true}
			s.cut(0) // before the upvalues are closed
		}
	}()
	s.Call(arguments, All)
	return nil
}

// call runs a Go function, or adds the frame of a Lua function.
func (s *Stack) call(slot, arguments, results int) {
	f, ok := s.registers[slot].Function()
	if !ok {
		f = s.callMetamethod(slot)
		arguments++
	}
	if f.Go != nil {
		count := s.runGo(f, slot, arguments, results)
		s.deliver(slot, s.top-count, count, results)
		return
	}
	s.checkDepth()
	base := s.arrange(f.Prototype, slot+1, arguments)
	s.frames = append(s.frames, frame{function: f, slot: slot, base: base, arguments: arguments, results: results})
}

// callMetamethod returns the __call of the value in a register, and makes the value the first argument.
func (s *Stack) callMetamethod(slot int) *Function {
	f, ok := s.Metamethod(s.registers[slot], "__call").Function()
	if !ok {
		s.fail("attempt to call a table value")
	}
	s.Push(Value{})
	copy(s.registers[slot+1:s.top], s.registers[slot:])
	return f
}

func (s *Stack) checkDepth() {
	if len(s.frames) == s.maxDepth {
		s.fail("stack overflow")
	}
}

// runGo runs a Go function, and returns the number of results that it has left at the top.
func (s *Stack) runGo(f *Function, slot, arguments, results int) int {
	s.checkDepth()
	if s.top != slot+1+arguments {
		s.setTop(slot + 1 + arguments)
	}
	callerBase := s.base
	s.base = slot + 1
	s.frames = append(s.frames, frame{function: f, results: results})
	s.Meter.Steps -= f.Refund
	count := f.Go(s)
	s.frames = s.frames[:len(s.frames)-1]
	s.base = callerBase
	return count
}

// deliver moves the results of a call to its slot.
func (s *Stack) deliver(slot, from, count, want int) {
	if want == All {
		want = count
	}
	if want == 1 && count > 0 && from < s.top && slot < s.top { // the usual case
		s.registers[slot] = s.registers[from]
		s.cut(slot + 1)
		return
	}
	s.move(slot, from, count, want)
}

// arrange prepares the registers of a Lua function whose arguments begin at first, and returns its register 0.
func (s *Stack) arrange(p *Prototype, first, arguments int) (base int) {
	if p.IsVararg {
		return s.arrangeVararg(p, first, arguments)
	}
	end := first + max(arguments, p.Registers)
	s.reserve(end)
	s.setNil(first+min(arguments, p.Parameters), end)
	s.top = first + p.Registers
	return first
}

// arrangeVararg moves the parameters above the further arguments, which stay below the function's registers.
func (s *Stack) arrangeVararg(p *Prototype, first, arguments int) (base int) {
	base = first + max(arguments, p.Parameters)
	s.reserve(base + p.Registers)
	if arguments < p.Parameters {
		s.setNil(first+arguments, base)
		s.top = base
	}
	s.setTop(base)
	s.setTop(base + p.Registers)
	copy(s.registers[base:], s.registers[first:first+p.Parameters])
	s.setNil(first, first+p.Parameters)
	if p.NeedsArg {
		s.registers[base+p.Parameters] = argTable(s.registers[first+p.Parameters : base]).Value()
	}
	return base
}

func argTable(arguments []Value) *Table {
	t := NewTable(len(arguments), 1)
	for i, v := range arguments {
		t.SetAt(i+1, v)
	}
	t.SetField("n", Number(len(arguments)))
	return t
}

// tailCall replaces the running Lua function. A Go function still sees it as its caller, so that errors name its line.
func (s *Stack) tailCall(slot, arguments int) {
	f, ok := s.registers[slot].Function()
	if !ok {
		f = s.callMetamethod(slot)
		arguments++
	}
	last := len(s.frames) - 1
	caller := s.frames[last]
	s.closeFrom(caller.base)
	if f.Go != nil {
		count := s.runGo(f, slot, arguments, caller.results)
		s.frames = s.frames[:last]
		s.deliver(caller.slot, s.top-count, count, caller.results)
		return
	}
	base := s.arrange(f.Prototype, slot+1, arguments)
	size := s.top - slot - 1 // without its last register, which compilers leave spare
	s.move(caller.slot, slot, size, size)
	s.frames[last] = frame{
		function: f, slot: caller.slot, base: base - (slot - caller.slot),
		arguments: arguments, results: caller.results, tailCalls: caller.tailCalls + 1,
	}
}
