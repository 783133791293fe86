// Package codegen compiles Lua 5.1 syntax trees to bytecode for package vm.
//
// Registers are allocated as a stack: local variables first, temporaries above them. The virtual machine relies on this,
// because calls and varargs discard every register above their results.
//
// Where Lua leaves the order of evaluation open, the code behaves like the reference implementation: a local variable
// that is an operand is read when the operation executes, and a multiple assignment stores from right to left.
//
// Each instruction counts against a script's step limit, so replicas must generate identical code: any change to the
// output needs a new log format.
package codegen

import (
	"fmt"

	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Runtime holds the functions that generated code calls for operations that the virtual machine does not execute as Lua
// 5.1 does.
type Runtime struct {
	Concat *vm.Function // (a, b, ...) returns a .. b .. ...
	Power  *vm.Function // (a, b) returns a ^ b
	Modulo *vm.Function // (a, b) returns a % b
	Length *vm.Function // (a) returns #a
	Set    *vm.Function // (t, k, v) executes t[k] = v
	List   *vm.Function // (t, n, ...) stores the items of a table constructor after index n
	Bounds *vm.Function // (first, limit, step) returns them as numbers

	// Number parses a numeral.
	Number func(text string) (float64, bool)
	// Arithmetic has the binary operators by their symbols, for constant folding.
	Arithmetic map[string]func(a, b float64) float64
}

// Error describes a program that is invalid or exceeds a limit.
type Error struct {
	Line    int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("%d: %s", e.Line, e.Message) }

// Compile returns the main function of a chunk. It recurses over the tree, so the caller limits the tree's depth.
func Compile(statements []ast.Stmt, chunk string, runtime *Runtime) (main *vm.Prototype, err error) {
	defer func() {
		if problem := recover(); problem != nil {
			invalid, ok := problem.(*Error)
			if !ok {
				panic(problem)
			}
			err = invalid
		}
	}()
	f := newFunction(&unit{chunk: chunk, runtime: runtime, variables: map[string]*variable{}, line: 1})
	f.proto.IsVararg = true
	f.enter()
	f.statements(statements)
	return f.finish(), nil
}

// unit is the state that all functions of a chunk share.
type unit struct {
	chunk     string
	runtime   *Runtime
	variables map[string]*variable // the innermost visible variable of each name
	line      int                  // for the next instruction
}

func (u *unit) fail(format string, args ...any) {
	panic(&Error{Line: u.line, Message: fmt.Sprintf(format, args...)})
}

// function is a function that is being compiled.
type function struct {
	*unit
	assembler
	block    *block
	locals   []*variable // in scope, by register
	upvalues map[*variable]int
	captures []*variable // by upvalue index
	labels   map[string]*namedLabel
}

func newFunction(u *unit) *function {
	return &function{unit: u, assembler: assembler{source: u, proto: &vm.Prototype{Source: u.chunk}}}
}

// finish ends the function's outermost block.
func (f *function) finish() *vm.Prototype {
	f.emit(vm.OpReturn, 0, 1, 0)
	f.block.captured = false // returning closes upvalues
	f.leave()
	return f.assemble()
}

// closure compiles a function expression into the next register. A method has the implicit parameter self.
func (f *function) closure(e *ast.FunctionExpr, isMethod bool) value {
	inner := newFunction(f.unit)
	inner.enter()
	parameters := e.ParList.Names
	if isMethod {
		parameters = append([]string{"self"}, parameters...)
	}
	inner.proto.Parameters = len(parameters)
	inner.reserve(len(parameters))
	inner.declare(parameters...)
	if e.ParList.HasVargs {
		// As in Lua 5.0, the variable arg has the extra arguments, unless the function uses "...".
		inner.proto.IsVararg, inner.proto.NeedsArg = true, true
		inner.reserve(1)
		inner.declare("arg")
	}
	inner.statements(e.Stmts)
	f.line = e.LastLine()
	f.proto.Inner = append(f.proto.Inner, inner.finish())

	r := f.reserve(1)
	f.emitWide(vm.OpClosure, r, len(f.proto.Inner)-1)
	for _, v := range inner.captures {
		if v.owner == f {
			f.emit(vm.OpMove, noRegister, v.register, 0)
		} else {
			f.emit(vm.OpGetUpvalue, noRegister, f.upvalue(v), 0)
		}
	}
	return value{register: r}
}
