package lua

import (
	"reflect"
	"strings"

	vm "github.com/yuin/gopher-lua"
)

// Error messages name the offending variable, as in "attempt to index local 'x' (a nil value)". Like the reference
// implementation, this file recovers the name from the bytecode by finding the instruction that last wrote the
// register.

// luaFrameAt returns the Lua function at a stack level and its program counter, or nil if there is none.
func luaFrameAt(L *vm.LState, level int) (*vm.LFunction, int) {
	frame, ok := L.GetStack(level)
	if !ok {
		return nil, 0
	}
	v, err := L.GetInfo("f", frame, nil)
	fn, ok := v.(*vm.LFunction)
	if err != nil || !ok || fn.IsG {
		return nil, 0
	}
	// gopher-lua does not export the program counter.
	pc := reflect.ValueOf(frame).Elem().FieldByName("frame").Elem().FieldByName("Pc")
	return fn, int(pc.Int()) - 1
}

// instruction is a gopher-lua instruction. Its encoding is described in that module's opcode.go.
type instruction uint32

func (i instruction) op() int { return int(i >> 26) }
func (i instruction) a() int  { return int(i>>18) & 0xff }
func (i instruction) b() int  { return int(i & 0x1ff) }
func (i instruction) c() int  { return int(i>>9) & 0x1ff }
func (i instruction) bx() int { return int(i & 0x3ffff) }

// jump returns the signed offset of a jump instruction.
func (i instruction) jump() int { return i.bx() - 0x1ffff }

const constantBit = 1 << 8 // in b or c: the operand is a constant

// calledAs returns the name by which the running function was called and the kind of that name: global, field, method,
// local or upvalue.
func calledAs(L *vm.LState) (kind, name string) {
	fn, pc := luaFrameAt(L, 1)
	if fn == nil {
		return "", ""
	}
	if i := instruction(fn.Proto.Code[pc]); i.op() == vm.OP_CALL || i.op() == vm.OP_TAILCALL {
		return nameOf(machineOf(L).dialect, fn, pc, i.a())
	}
	return "", ""
}

// nameOf returns the kind and name of the variable whose value is in register just before pc.
func nameOf(d Dialect, fn *vm.LFunction, pc, register int) (kind, name string) {
	if name := localName(d, fn, pc, register); name != "" {
		return "local", name
	}
	last := lastWrite(fn, pc, register)
	if last < 0 {
		return "", ""
	}
	i := instruction(fn.Proto.Code[last])
	switch op := i.op(); {
	case (op == vm.OP_MOVE || op == vm.OP_MOVEN) && i.b() < register:
		return nameOf(d, fn, last, i.b())
	case op == vm.OP_GETGLOBAL:
		return "global", constant(fn, i.bx())
	case op == vm.OP_GETUPVAL:
		return "upvalue", fn.Proto.DbgUpvalues[i.b()]
	case op == vm.OP_SELF:
		return "method", constant(fn, i.c()&^constantBit)
	case op == vm.OP_GETTABLE || op == vm.OP_GETTABLEKS:
		if i.c()&constantBit == 0 {
			return "field", "?"
		}
		return "field", constant(fn, i.c()&^constantBit)
	}
	return "", ""
}

// localName returns the name of the local variable in register, or "".
func localName(d Dialect, fn *vm.LFunction, pc, register int) string {
	if d == Legacy {
		return legacyLocalName(fn, pc, register)
	}
	for _, l := range fn.Proto.DbgLocals {
		if l.StartPc <= pc && pc < l.EndPc {
			if register--; register < 0 {
				return l.Name
			}
		}
	}
	return ""
}

// legacyLocalName is localName for gopher-lua's compiler, which records the end of a variable's scope by register
// number. If two variables shared a register, their scopes are ambiguous and the result is "".
func legacyLocalName(fn *vm.LFunction, pc, register int) string {
	locals := fn.Proto.DbgLocals
	for _, l := range locals {
		if l.EndPc == 0 {
			return ""
		}
	}
	if register >= len(locals) || pc < locals[register].StartPc || pc >= locals[register].EndPc ||
		strings.HasPrefix(locals[register].Name, "(") {
		return ""
	}
	return locals[register].Name
}

// lastWrite returns the last instruction before pc that wrote register, or -1. It ignores code that a forward jump
// skips.
func lastWrite(fn *vm.LFunction, pc, register int) int {
	last := -1
	for at := 0; at < pc; at++ {
		i := instruction(fn.Proto.Code[at])
		switch op := i.op(); {
		case op == vm.OP_JMP:
			if to := at + i.jump(); to > at && to < pc {
				at = to
			}
		case op == vm.OP_SETTABLE || op == vm.OP_SETTABLEKS || op == vm.OP_SETGLOBAL || op == vm.OP_SETUPVAL ||
			op >= vm.OP_EQ && op <= vm.OP_TEST || op >= vm.OP_SETLIST && op <= vm.OP_CLOSE || op == vm.OP_RETURN:
			// These instructions write no register.
		case i.a() == register || op == vm.OP_CALL && i.a() <= register ||
			op == vm.OP_SELF && i.a()+1 == register || op == vm.OP_LOADNIL && i.a() <= register && register <= i.b():
			last = at
		}
	}
	return last
}

func constant(fn *vm.LFunction, i int) string {
	if s, ok := fn.Proto.Constants[i].(vm.LString); ok {
		return string(s)
	}
	return "?"
}

// operandError raises Lua's error for an operand of the wrong type. register is the caller's register that held v, or
// negative if there is none.
func operandError(L *vm.LState, operation string, v vm.LValue, register int) {
	what := "a " + v.Type().String() + " value"
	if fn, pc := luaFrameAt(L, 1); fn != nil && register >= 0 && register < constantBit {
		if kind, name := nameOf(machineOf(L).dialect, fn, pc, register); name != "" && !strings.HasPrefix(name, "(") {
			what = kind + " '" + name + "' (" + what + ")"
		}
	}
	fail(L, "attempt to %s %s", operation, what)
}

// withVariableName adds the variable's name to an error that the virtual machine itself raised for an operation on a
// table.
func withVariableName(L *vm.LState, problem vm.LValue) vm.LValue {
	text, ok := problem.(vm.LString)
	if !ok || machineOf(L).dialect == Legacy {
		return problem
	}
	before, aboutTable := strings.CutSuffix(reworded(string(text)), "a table value")
	fn, pc := luaFrameAt(L, 0)
	if !aboutTable || fn == nil {
		return problem
	}
	i := instruction(fn.Proto.Code[pc])
	register := i.b()
	if op := i.op(); op == vm.OP_CALL || op == vm.OP_TAILCALL {
		register = i.a()
	} else if op < vm.OP_ADD || op > vm.OP_UNM {
		return problem
	}
	if kind, name := nameOf(Standard, fn, pc, register); name != "" {
		return vm.LString(before + kind + " '" + name + "' (a table value)")
	}
	return problem
}

// argumentRegister returns the caller's register for argument n, or -1. It is used by functions that implement an
// operator.
func argumentRegister(L *vm.LState, n int) int {
	fn, pc := luaFrameAt(L, 1)
	if fn == nil {
		return -1
	}
	if i := instruction(fn.Proto.Code[pc]); i.op() == vm.OP_CALL {
		return i.a() + n
	}
	return -1
}
