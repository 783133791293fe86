package vm

const (
	maxRegisters = 512 << 10
	// windowSize is more than the registers that instructions can name. A stack has that many beyond those that it has reserved, so
	// the interpreter needs no bounds checks.
	windowSize = 264
	// Clear keeps the memory of a stack up to these sizes.
	idleRegisters, idleFrames = 8 << 10, 64
)

// Host runs scripts on a World.
type Host interface {
	// CheckLimits returns an error if the script must stop. Otherwise it advances Meter.CheckAt.
	CheckLimits() error
}

// World is what the stacks of one script share.
type World struct {
	Host  Host
	Meter *Meter
	// Metatables has the metatable of each type except TypeTable. Without __index and __newindex, indexing a type is an internal error.
	Metatables [TypeNumber + 1]*Table
}

// Stack holds the registers and call frames of one protected call or coroutine.
//
// The registers below top are in use. Writing to a register raises top above it. A Lua function begins with all its registers in use,
// but calls, "..." and the end of a numeric loop lower top to just above their results.
type Stack struct {
	*World
	// Env is the environment of new functions that no other function creates.
	Env *Table

	registers []Value
	top       int
	reserved  int        // the registers that may have been written since Clear
	base      int        // the first argument of the running Go function
	frames    []frame    // the running function is the last
	maxDepth  int        // of frames
	open      []*Upvalue // by register
}

// NewStack returns a stack for up to depth nested calls.
func (w *World) NewStack(depth int) *Stack { return &Stack{World: w, maxDepth: depth} }

// NewFunction returns a closure of a Go function.
func (s *Stack) NewFunction(f GoFunction) *Function { return &Function{Go: f, Env: s.Env} }

// Top returns the number of arguments of the running Go function, plus the values that it has pushed.
func (s *Stack) Top() int { return s.top - s.base }

// Get returns the nth of those, counted from 1, or nil.
func (s *Stack) Get(n int) Value {
	if uint(n-1) < uint(s.top-s.base) {
		return s.registers[s.base+n-1]
	}
	return Value{}
}

// Last returns the last of those, or nil.
func (s *Stack) Last() Value { return s.Get(s.Top()) }

// Replace changes the nth of those.
func (s *Stack) Replace(n int, v Value) { s.registers[s.base+n-1] = v }

// From returns those from the nth on. The slice is valid until the stack changes.
func (s *Stack) From(n int) []Value { return s.registers[min(s.base+n-1, s.top):s.top] }

// InUse returns the registers of all frames. The slice is valid until the stack changes.
func (s *Stack) InUse() []Value { return s.registers[:s.top] }

// Reserved returns the number of registers that the stack has needed since Clear. It has memory for up to twice as many.
func (s *Stack) Reserved() int { return s.reserved }

// Push adds a value.
func (s *Stack) Push(v Value) {
	if s.top >= s.reserved {
		s.grow(s.top + 1)
	}
	s.registers[s.top] = v
	s.top++
}

// Pop removes the last value and returns it.
func (s *Stack) Pop() Value {
	s.top--
	v := s.registers[s.top]
	s.registers[s.top] = Value{}
	return v
}

// Clear ends all calls and empties the stack.
func (s *Stack) Clear() {
	s.closeFrom(0)
	if len(s.registers) > idleRegisters {
		s.registers = nil
	} else {
		clear(s.registers[:max(s.reserved, s.top)])
	}
	if cap(s.frames) > idleFrames {
		s.frames = nil
	}
	clear(s.frames[:cap(s.frames)])
	s.frames = s.frames[:0]
	s.top, s.base = 0, 0
	s.reserved = 0
}

func (s *Stack) reserve(registers int) {
	if registers > s.reserved {
		s.grow(registers)
	}
}

func (s *Stack) grow(registers int) {
	if registers > maxRegisters {
		s.fail("stack overflow")
	}
	const spare = 16
	s.reserved = min(registers+spare, maxRegisters)
	if s.reserved+windowSize > len(s.registers) {
		grown := make([]Value, min(2*s.reserved, maxRegisters)+windowSize)
		copy(grown, s.registers)
		s.registers = grown
	}
}

// set writes to a register of a Lua function.
func (s *Stack) set(register int, v Value) {
	s.registers[register] = v
	s.top = max(s.top, register+1)
}

// setTop frees registers, or adds some that are nil.
func (s *Stack) setTop(top int) {
	s.reserve(top)
	s.setNil(s.top, top)
	s.cut(top)
}

// cut frees the registers from top on.
func (s *Stack) cut(top int) {
	s.fill(top, s.top, freed)
	s.top = top
}

func (s *Stack) setNil(from, to int) { s.fill(from, to, Value{}) }

func (s *Stack) fill(from, to int, v Value) {
	registers := s.registers[:to]
	for i := uint(from); i < uint(len(registers)); i++ {
		registers[i] = v
	}
}

// move makes want values the last on the stack, from register to on. It takes them from the count values at register from, and adds nils.
func (s *Stack) move(to, from, count, want int) {
	top := to + want
	s.reserve(top)
	count = max(min(count, want, s.top-from), 0)
	s.Meter.Charge(count / valuesPerStep)
	for i := range count {
		s.registers[to+i] = s.registers[from+i]
	}
	s.setNil(to+count, top)
	s.cut(top)
}
