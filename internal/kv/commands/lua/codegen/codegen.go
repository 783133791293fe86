// Package codegen compiles Lua 5.1 syntax trees to bytecode for the virtual machine of gopher-lua, whose own compiler
// miscompiles common programs and takes quadratic time.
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

	vm "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// Runtime holds the functions that generated code calls for operations that the virtual machine does not execute as Lua
// 5.1 does.
type Runtime struct {
	Concat *vm.LFunction // (a, b, ...) returns a .. b .. ...
	Power  *vm.LFunction // (a, b) returns a ^ b
	Modulo *vm.LFunction // (a, b) returns a % b
	Length *vm.LFunction // (a) returns #a
	Set    *vm.LFunction // (t, k, v) executes t[k] = v
	List   *vm.LFunction // (t, n, ...) stores the items of a table constructor after index n
	Bounds *vm.LFunction // (first, limit, step) returns them as numbers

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
func Compile(statements []ast.Stmt, chunk string, runtime *Runtime) (main *vm.FunctionProto, err error) {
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
	f.proto.IsVarArg = vm.VarArgIsVarArg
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
	return &function{unit: u, assembler: assembler{source: u, proto: &vm.FunctionProto{SourceName: u.chunk}}}
}

// finish ends the function's outermost block.
func (f *function) finish() *vm.FunctionProto {
	f.emit(vm.OP_RETURN, 0, 1, 0)
	f.block.captured = false // returning closes upvalues
	f.leave()
	f.proto.NumUpvalues = uint8(len(f.captures))
	return f.assemble()
}

// closure compiles a function expression into the next register. A method has the implicit parameter self.
func (f *function) closure(e *ast.FunctionExpr, isMethod bool) value {
	inner := newFunction(f.unit)
	inner.proto.LineDefined, inner.proto.LastLineDefined = e.Line(), e.LastLine()
	inner.enter()
	parameters := e.ParList.Names
	if isMethod {
		parameters = append([]string{"self"}, parameters...)
	}
	inner.proto.NumParameters = uint8(len(parameters))
	inner.reserve(len(parameters))
	inner.declare(parameters...)
	if e.ParList.HasVargs {
		// As in Lua 5.0, the variable arg has the extra arguments, unless the function uses "...".
		inner.proto.IsVarArg = vm.VarArgIsVarArg | vm.VarArgHasArg | vm.VarArgNeedsArg
		inner.reserve(1)
		inner.declare("arg")
	}
	inner.statements(e.Stmts)
	f.line = e.LastLine()
	f.proto.FunctionPrototypes = append(f.proto.FunctionPrototypes, inner.finish())

	r := f.reserve(1)
	f.emitWide(vm.OP_CLOSURE, r, len(f.proto.FunctionPrototypes)-1)
	for _, v := range inner.captures {
		if v.owner == f {
			f.emit(vm.OP_MOVE, noRegister, v.register, 0)
		} else {
			f.emit(vm.OP_GETUPVAL, noRegister, f.upvalue(v), 0)
		}
	}
	return value{register: r}
}
