package codegen

import (
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// all is a number of values that is known only at run time. Instructions encode numbers of values plus one.
const all = -1

// isMultiple reports whether an expression can have any number of results.
func isMultiple(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}

// pushResults puts n results of a call or of "..." into the next registers.
func (f *function) pushResults(e ast.Expr, n int) {
	if call, ok := e.(*ast.FuncCallExpr); ok {
		f.call(call, vm.OpCall, n)
		return
	}
	if !f.proto.IsVararg {
		f.fail("cannot use '...' outside a vararg function near '...'")
	}
	f.proto.NeedsArg = false
	f.emit(vm.OpVararg, f.reserve(max(n, 0)), n+1, 0)
}

// pushList puts all values of a list into the next registers. It returns the number of values from register first on.
func (f *function) pushList(list []ast.Expr, first int) int {
	for i, e := range list {
		if i == len(list)-1 && isMultiple(e) {
			f.pushResults(e, all)
			return all
		}
		f.push(e)
	}
	return f.free - first
}

// pushExactly evaluates a whole list and puts n values into the next registers, adding nil if there are too few.
func (f *function) pushExactly(list []ast.Expr, n int) {
	end := f.free + n
	for i, e := range list {
		if i == len(list)-1 && isMultiple(e) {
			f.pushResults(e, max(end-f.free, 0))
		} else {
			f.push(e)
		}
	}
	if missing := end - f.free; missing > 0 {
		f.emit(vm.OpLoadNil, f.reserve(missing), end-1, 0)
	}
	f.free = end
}

// call compiles a call or a tail call whose results go to the next registers.
func (f *function) call(e *ast.FuncCallExpr, op vm.Op, results int) {
	base := f.free
	if e.Func != nil {
		f.push(e.Func)
	} else {
		receiver := f.inRegister(f.evaluate(e.Receiver))
		f.result(base, vm.OpSelf, receiver, f.operand(constant(vm.String(e.Method))))
		f.reserve(1)
	}
	line := f.line
	f.emit(op, base, f.pushList(e.Args, base+1)+1, results+1)
	f.setLine(line)
	f.free = base
	f.reserve(max(results, 0))
}

// arguments are the operands of an operation that the runtime executes. Registers are reserved for the function, at base,
// and for each value after it.
type arguments struct {
	base   int
	values []value
}

// arguments evaluates operands. Local variables are not read yet: a later operand may still change them.
func (f *function) arguments(list ...ast.Expr) arguments {
	args := arguments{base: f.reserve(1), values: make([]value, len(list))}
	for i, e := range list {
		args.values[i] = f.evaluate(e)
		f.free = args.base + 1 + i
		f.reserve(1)
	}
	return args
}

// callRuntime calls a function of the runtime for no result or one.
func (f *function) callRuntime(function *vm.Function, results int, args arguments) value {
	f.load(args.base, constant(function.Value()))
	for i, v := range args.values {
		f.load(args.base+1+i, v)
	}
	f.emit(vm.OpCall, args.base, len(args.values)+1, results+1)
	f.free = args.base + results
	return value{register: args.base}
}
