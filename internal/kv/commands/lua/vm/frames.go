package vm

import "fmt"

// Frame describes a call in progress.
type Frame struct {
	Function *Function
	// PC is the index of the instruction that a Lua function is executing.
	PC int
	// Results is the number of results that the caller wants, or All.
	Results int
}

// Instruction returns the instruction that a Lua function is executing.
func (f Frame) Instruction() Instruction { return f.Function.Prototype.Code[f.PC] }

// Depth returns the number of calls in progress.
func (s *Stack) Depth() int { return len(s.frames) }

// Frame returns a call in progress, where 0 is the outermost.
func (s *Stack) Frame(depth int) Frame {
	f := &s.frames[depth]
	return Frame{Function: f.function, PC: f.pc - 1, Results: f.results}
}

// Level returns the call at a stack level, where 0 is the running function. The functions that tail calls have replaced count as levels,
// and the outermost call stands in for them.
func (s *Stack) Level(level int) (_ Frame, ok bool) {
	depth := len(s.frames) - 1
	for ; level > 0 && depth >= 0; depth-- {
		level -= 1 + s.frames[depth].tailCalls
	}
	if level < 0 {
		depth = min(0, len(s.frames)-1)
	}
	if depth < 0 {
		return Frame{}, false
	}
	return s.Frame(depth), true
}

// Error is an error that has ended Stack.Try.
type Error struct {
	Value Value
	// IsInternal is set if Go code has panicked. Value is then the message.
	IsInternal bool
}

// Raise ends the innermost Try with an error.
func Raise(v Value) { panic(&Error{Value: v}) }

// fail raises an error of the machine itself, with the position of the innermost Lua function.
func (s *Stack) fail(format string, arguments ...any) {
	position := ""
	for depth := len(s.frames) - 1; depth >= 0 && position == ""; depth-- {
		f := s.Frame(depth)
		if f.Function.Go == nil {
			position = fmt.Sprintf("%s:%d:", f.Function.Prototype.Source, f.Function.Prototype.Lines[f.PC])
		}
	}
	Raise(String(position + " " + fmt.Sprintf(format, arguments...)))
}
