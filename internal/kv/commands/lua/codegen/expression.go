package codegen

import (
	"math"

	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// value is the result of an expression: a constant, or the contents of a register. The register belongs to a local
// variable, or was the first free one before the expression.
type value struct {
	constant *vm.Value
	register int
	// movable is set if only the last instruction writes the result, so that it can be retargeted to another register.
	movable bool
}

func constant(v vm.Value) value { return value{constant: &v} }

// number returns the value if it is a numeric constant.
func (v value) number() (_ float64, ok bool) {
	if v.constant == nil {
		return 0, false
	}
	return v.constant.Number()
}

// evaluate compiles an expression for one result. Constants and local variables need no code.
func (f *function) evaluate(e ast.Expr) value {
	f.line = max(f.line, e.Line())
	if c := f.literal(e); c != nil {
		return value{constant: c}
	}
	base := f.free
	switch e := e.(type) {
	case *ast.IdentExpr:
		return f.read(e.Value)
	case *ast.AttrGetExpr:
		table, op := f.inRegister(f.evaluate(e.Object)), vm.OpGetTable
		if isString(e.Key) {
			op = vm.OpGetField
		}
		return f.result(base, op, table, f.operand(f.evaluate(e.Key)))
	case *ast.ArithmeticOpExpr:
		return f.arithmetic(e)
	case *ast.UnaryMinusOpExpr:
		v := f.evaluate(e.Expr)
		if n, ok := v.number(); ok {
			return constant(vm.Number(-n))
		}
		return f.result(base, vm.OpNegate, f.inRegister(v), 0)
	case *ast.UnaryNotOpExpr:
		v := f.evaluate(e.Expr)
		if v.constant != nil {
			return constant(vm.Bool(!v.constant.IsTrue()))
		}
		return f.result(base, vm.OpNot, v.register, 0)
	case *ast.UnaryLenOpExpr:
		return f.callRuntime(f.runtime.Length, 1, f.arguments(e.Expr))
	case *ast.StringConcatOpExpr:
		return f.concatenation(e)
	case *ast.RelationalOpExpr:
		return f.comparison(e)
	case *ast.LogicalOpExpr:
		return f.logical(e)
	case *ast.TableExpr:
		return f.table(e)
	case *ast.FunctionExpr:
		return f.closure(e, false)
	}
	f.pushResults(e, 1)
	return value{register: base}
}

// literal returns the value of nil, true, false, a number or a string, and nil for other expressions.
func (f *function) literal(e ast.Expr) *vm.Value {
	switch e := e.(type) {
	case *ast.NilExpr:
		return new(vm.Nil)
	case *ast.TrueExpr:
		return new(vm.True)
	case *ast.FalseExpr:
		return new(vm.False)
	case *ast.StringExpr:
		return new(vm.String(e.Value))
	case *ast.NumberExpr:
		n, ok := f.runtime.Number(e.Value)
		if !ok {
			f.fail("malformed number near '%s'", e.Value)
		}
		return new(vm.Number(n))
	}
	return nil
}

func (f *function) read(name string) value {
	switch v := f.variables[name]; {
	case v == nil:
		r := f.reserve(1)
		f.emitWide(vm.OpGetGlobal, r, f.constant(vm.String(name)))
		return value{register: r, movable: true}
	case v.owner != f:
		return f.result(f.free, vm.OpGetUpvalue, f.upvalue(v), 0)
	default:
		return value{register: v.register}
	}
}

// result frees the operands' registers, and emits an instruction that writes to the first of them.
func (f *function) result(base int, op vm.Op, b, c int) value {
	f.free = base
	f.emit(op, f.reserve(1), b, c)
	return value{register: base, movable: true}
}

var arithmeticOps = map[string]vm.Op{"+": vm.OpAdd, "-": vm.OpSubtract, "*": vm.OpMultiply, "/": vm.OpDivide}

func (f *function) arithmetic(e *ast.ArithmeticOpExpr) value {
	base := f.free
	if op, ok := arithmeticOps[e.Operator]; ok {
		left, right := f.evaluate(e.Lhs), f.evaluate(e.Rhs)
		if folded, ok := f.fold(e.Operator, left, right); ok {
			return folded
		}
		return f.result(base, op, f.operand(left), f.operand(right))
	}
	args := f.arguments(e.Lhs, e.Rhs)
	if folded, ok := f.fold(e.Operator, args.values[0], args.values[1]); ok {
		f.free = base
		return folded
	}
	if e.Operator == "^" {
		return f.callRuntime(f.runtime.Power, 1, args)
	}
	return f.callRuntime(f.runtime.Modulo, 1, args)
}

// fold computes an operation on two numeric constants.
func (f *function) fold(operator string, left, right value) (value, bool) {
	a, isNumber := left.number()
	b, rightIsNumber := right.number()
	if !isNumber || !rightIsNumber || b == 0 && operator == "/" {
		return value{}, false
	}
	n := f.runtime.Arithmetic[operator](a, b)
	return constant(vm.Number(n)), !math.IsNaN(n)
}

// concatenation compiles a chain a .. b .. c into one call.
func (f *function) concatenation(e *ast.StringConcatOpExpr) value {
	base := f.pushValue(constant(f.runtime.Concat.Value()))
	var rest ast.Expr
	for more := true; more; e, more = rest.(*ast.StringConcatOpExpr) {
		f.push(e.Lhs)
		rest = e.Rhs
	}
	f.push(rest)
	f.emit(vm.OpCall, base, f.free-base, 2)
	f.free = base + 1
	return value{register: base}
}

// push evaluates an expression into the next register and returns that register.
func (f *function) push(e ast.Expr) int {
	r := f.free
	v := f.evaluate(e)
	f.free = r
	return f.pushValue(v)
}

func (f *function) pushValue(v value) int {
	r := f.reserve(1)
	f.load(r, v)
	return r
}

// load copies a value to a register.
func (f *function) load(register int, v value) {
	switch {
	case v.constant != nil:
		f.emitWide(vm.OpLoad, register, f.constant(*v.constant))
	case v.register != register:
		f.emit(vm.OpMove, register, v.register, 0)
	}
}

// inRegister returns a register that has the value.
func (f *function) inRegister(v value) int {
	if v.constant != nil {
		return f.pushValue(v)
	}
	return v.register
}

// operand encodes a value for an instruction that accepts a register or one of the first constants.
func (f *function) operand(v value) int {
	if v.constant != nil {
		i := f.constant(*v.constant)
		if i < vm.ConstantBit {
			return i | vm.ConstantBit
		}
	}
	return f.inRegister(v)
}
