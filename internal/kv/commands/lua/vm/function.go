package vm

// Prototype is a compiled function. It does not change once it is complete, so machines may share it.
type Prototype struct {
	Code       []Instruction
	Constants  []Value
	Inner      []*Prototype
	Parameters int
	Registers  int // more than Parameters
	IsVararg   bool
	NeedsArg   bool // the register after the parameters gets a table of the further arguments, as in Lua 5.0

	Source   string
	Lines    []int // by instruction
	Locals   []*Local
	Upvalues []string // their names
}

// Local describes a local variable, for error messages. Its scope has the instructions from Start to before End.
type Local struct {
	Name       string
	Start, End int
}

// GoFunction implements a Lua function. It finds its arguments on the stack, pushes its results and returns their number.
type GoFunction func(*Stack) int

// Function is a closure. Either Prototype or Go is set.
type Function struct {
	Prototype *Prototype
	Go        GoFunction
	Env       *Table
	Upvalues  []*Upvalue
	Refund    int64 // steps that each call of Go takes off the meter
}

// Value returns f as a value.
func (f *Function) Value() Value { return reference(TypeFunction, f) }

// Upvalue is a variable that closures have captured. It is open, and lives in a register, until its scope ends.
type Upvalue struct {
	stack    *Stack // nil once it is closed
	register int
	value    Value
}

// NewUpvalue returns a closed upvalue.
func NewUpvalue(v Value) *Upvalue { return &Upvalue{value: v} }

// Get returns the variable's value.
func (u *Upvalue) Get() Value {
	if u.stack != nil {
		return u.stack.registers[u.register]
	}
	return u.value
}

// Set assigns to the variable.
func (u *Upvalue) Set(v Value) {
	if u.stack != nil {
		u.stack.set(u.register, v)
	} else {
		u.value = v
	}
}

// Replace is like Table.Replace for a variable whose scope has ended. Any other is a register.
func (u *Upvalue) Replace(equal func(Value) Value) { u.value = equal(u.value) }
