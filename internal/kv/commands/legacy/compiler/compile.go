// Package compiler compiles the Lua scripts in log entries of batch format 4. It exists only so that those entries keep their
// results and step counts, and therefore must not change. Later formats use package codegen.
//
// It uses gopher-lua's compiler, after rewriting the syntax tree to avoid the worst of that compiler's bugs.
package compiler

import (
	"errors"
	"fmt"

	gopher "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Names of the functions that replace operators. The compiled function has them as upvalues. They are not valid identifiers, so
// scripts cannot refer to them.
const (
	Concat = "(concat)" // a .. b: numbers have 14 digits, and memory is counted
	Power  = "(power)"  // a ^ b: identical on every CPU
	Modulo = "(modulo)" // a % b: rounded as in Lua 5.1
	Set    = "(set)"    // t[k] = v: charges for the memory that a large k allocates
	Key    = "(key)"    // {[k] = v}
	Bound  = "(bound)"  // for i = "1", ARGV[1]
	Extend = "(extend)" // {50 values, ...}
)

// MaxUncheckedKey is the largest constant index that is not charged for. Setting an index grows the array to that size at once.
const MaxUncheckedKey = 256

const (
	maxDepth     = 10_000 // syntax tree depth; the compiler recurses on each level
	maxNames     = 1 << 15
	maxArguments = 100 // per call; a function has about 200 registers
	maxListItems = 25_000
	// listGroup is the batch size in which the compiler stores the items of a table constructor.
	listGroup = 50
)

// Compile returns the main function of a script, and modifies its statements. chunk is the name used in error messages.
func Compile(statements []ast.Stmt, chunk string, parseNumber func(string) (float64, bool)) (*vm.Prototype, error) {
	body, err := (&rewriter{parseNumber: parseNumber}).rewrite(statements)
	if err != nil {
		return nil, fmt.Errorf("%s:%w", chunk, err)
	}
	operators := &ast.LocalAssignStmt{Names: []string{Concat, Power, Modulo, Set, Key, Bound, Extend}}
	operators.SetLine(1)
	outer, err := gopher.Compile([]ast.Stmt{operators, body}, chunk)
	if limit, ok := errors.AsType[*gopher.CompileError](err); ok {
		return nil, fmt.Errorf("%s:%d: %s", chunk, limit.Line, limit.Message)
	}
	if err != nil {
		return nil, err
	}
	return convert(outer.FunctionPrototypes[0]), nil
}

// convert returns a function for package vm, which has the same instructions.
func convert(from *gopher.FunctionProto) *vm.Prototype {
	p := &vm.Prototype{
		Parameters: int(from.NumParameters), Registers: int(from.NumUsedRegisters),
		IsVararg: from.IsVarArg&gopher.VarArgIsVarArg != 0, NeedsArg: from.IsVarArg&gopher.VarArgNeedsArg != 0,
		Source: from.SourceName, Lines: from.DbgSourcePositions, Upvalues: from.DbgUpvalues,
	}
	for _, i := range from.Code {
		p.Code = append(p.Code, vm.Instruction(i))
	}
	for _, c := range from.Constants { // they are all numbers or strings
		if n, ok := c.(gopher.LNumber); ok {
			p.Constants = append(p.Constants, vm.Number(float64(n)))
		} else {
			p.Constants = append(p.Constants, vm.String(c.String()))
		}
	}
	for _, l := range from.DbgLocals {
		p.Locals = append(p.Locals, &vm.Local{Name: l.Name, Start: l.StartPc, End: l.EndPc})
	}
	for _, inner := range from.FunctionPrototypes {
		p.Inner = append(p.Inner, convert(inner))
	}
	return p
}
