package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Error messages name the offending variable, as in "attempt to index local 'x' (a nil value)". Like the reference
// implementation, this file recovers the name from the bytecode by finding the instruction that last wrote the
// register.

// luaFrameAt returns the Lua function at a stack level and its program counter, or nil if there is none.
func luaFrameAt(L *vm.Stack, level int) (*vm.Function, int) {
	frame, ok := L.Level(level)
	if !ok || frame.Function.Go != nil {
		return nil, 0
	}
	return frame.Function, frame.PC
}

// calledAs returns the name by which the running function was called and the kind of that name: global, field, method,
// local or upvalue.
func calledAs(L *vm.Stack) (kind, name string) {
	fn, pc := luaFrameAt(L, 1)
	if fn == nil {
		return "", ""
	}
	i := fn.Prototype.Code[pc]
	if i.Op() == vm.OpCall || i.Op() == vm.OpTailCall {
		return nameOf(machineOf(L).dialect, fn, pc, i.A())
	}
	return "", ""
}

// nameOf returns the kind and name of the variable whose value is in register just before pc.
func nameOf(d Dialect, fn *vm.Function, pc, register int) (kind, name string) {
	if name := localName(d, fn, pc, register); name != "" {
		return "local", name
	}
	last := lastWrite(fn, pc, register)
	if last < 0 {
		return "", ""
	}
	i := fn.Prototype.Code[last]
	switch op := i.Op(); {
	case (op == vm.OpMove || op == vm.OpMoves) && i.B() < register:
		return nameOf(d, fn, last, i.B())
	case op == vm.OpGetGlobal:
		return "global", constant(fn, i.Wide())
	case op == vm.OpGetUpvalue:
		return "upvalue", fn.Prototype.Upvalues[i.B()]
	case op == vm.OpSelf:
		return "method", constant(fn, i.C()&^vm.ConstantBit)
	case op == vm.OpGetTable || op == vm.OpGetField:
		if i.C()&vm.ConstantBit == 0 {
			return "field", "?"
		}
		return "field", constant(fn, i.C()&^vm.ConstantBit)
	}
	return "", ""
}

// localName returns the name of the local variable in register, or "".
func localName(d Dialect, fn *vm.Function, pc, register int) string {
	if d == Legacy {
		return legacyLocalName(fn, pc, register)
	}
	for _, l := range fn.Prototype.Locals {
		if l.Start <= pc && pc < l.End {
			if register--; register < 0 {
				return l.Name
			}
		}
	}
	return ""
}

// legacyLocalName is localName for gopher-lua's compiler, which records the end of a variable's scope by register
// number. If two variables shared a register, their scopes are ambiguous and the result is "".
func legacyLocalName(fn *vm.Function, pc, register int) string {
	locals := fn.Prototype.Locals
	for _, l := range locals {
		if l.End == 0 {
			return ""
		}
	}
	if register >= len(locals) || pc < locals[register].Start || pc >= locals[register].End ||
		strings.HasPrefix(locals[register].Name, "(") {
		return ""
	}
	return locals[register].Name
}

// lastWrite returns the last instruction before pc that wrote register, or -1. It ignores code that a forward jump
// skips.
func lastWrite(fn *vm.Function, pc, register int) int {
	last := -1
	for at := 0; at < pc; at++ {
		i := fn.Prototype.Code[at]
		switch op := i.Op(); {
		case op == vm.OpJump:
			to := at + i.Offset()
			if to > at && to < pc {
				at = to
			}
		case op == vm.OpSetTable || op == vm.OpSetField || op == vm.OpSetGlobal || op == vm.OpSetUpvalue ||
			(op >= vm.OpEqual && op <= vm.OpTest) || op == vm.OpSetList || op == vm.OpClose || op == vm.OpReturn:
			// These instructions write no register.
		case i.A() == register || (op == vm.OpCall && i.A() <= register) ||
			(op == vm.OpSelf && i.A()+1 == register) || (op == vm.OpLoadNil && i.A() <= register && register <= i.B()):
			last = at
		}
	}
	return last
}

func constant(fn *vm.Function, i int) string {
	if s, ok := fn.Prototype.Constants[i].Text(); ok {
		return s
	}
	return "?"
}

// operandError raises Lua's error for an operand of the wrong type. register is the caller's register that held v, or
// negative if there is none.
func operandError(L *vm.Stack, operation string, v vm.Value, register int) {
	what := "a " + v.Type().String() + " value"
	fn, pc := luaFrameAt(L, 1)
	if fn != nil && register >= 0 && register < vm.ConstantBit {
		if kind, name := nameOf(machineOf(L).dialect, fn, pc, register); name != "" && !strings.HasPrefix(name, "(") {
			what = kind + " '" + name + "' (" + what + ")"
		}
	}
	fail(L, "attempt to %s %s", operation, what)
}

// withVariableName adds the variable's name to an error that the virtual machine itself raised for an operation on a
// table.
func withVariableName(L *vm.Stack, problem vm.Value) vm.Value {
	text, ok := problem.Text()
	if !ok || machineOf(L).dialect == Legacy {
		return problem
	}
	before, aboutTable := strings.CutSuffix(text, "a table value")
	fn, pc := luaFrameAt(L, 0)
	if !aboutTable || fn == nil {
		return problem
	}
	i := fn.Prototype.Code[pc]
	register := i.B()
	op := i.Op()
	if op == vm.OpCall || op == vm.OpTailCall {
		register = i.A()
	} else if op < vm.OpAdd || op > vm.OpNegate {
		return problem
	}
	if kind, name := nameOf(Standard, fn, pc, register); name != "" {
		return vm.String(before + kind + " '" + name + "' (a table value)")
	}
	return problem
}

// argumentRegister returns the caller's register for argument n, or -1. It is used by functions that implement an
// operator.
func argumentRegister(L *vm.Stack, n int) int {
	fn, pc := luaFrameAt(L, 1)
	if fn == nil {
		return -1
	}
	i := fn.Prototype.Code[pc]
	if i.Op() == vm.OpCall {
		return i.A() + n
	}
	return -1
}
