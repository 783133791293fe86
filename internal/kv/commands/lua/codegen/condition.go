package codegen

import (
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// branch jumps to a label if the truth of an expression is as given, and otherwise falls through.
func (f *function) branch(e ast.Expr, truth bool, to *label) {
	base := f.free
	switch e := e.(type) {
	case *ast.UnaryNotOpExpr:
		f.branch(e.Expr, !truth, to)
	case *ast.LogicalOpExpr:
		f.shortCircuit(e, truth, to, f.branch)
	case *ast.RelationalOpExpr:
		f.compare(e, truth)
		f.jump(to)
	default:
		if v := f.evaluate(e); v.constant == nil {
			f.emit(vm.OpTest, v.register, 0, bit(truth))
			f.jump(to)
		} else if v.constant.IsTrue() == truth {
			f.jump(to)
		}
	}
	f.free = base
}

// branchWithValue is like branch, but the jump leaves the expression's value in the first free register.
func (f *function) branchWithValue(e ast.Expr, truth bool, to *label) {
	if logical, ok := e.(*ast.LogicalOpExpr); ok {
		f.shortCircuit(logical, truth, to, f.branchWithValue)
		return
	}
	base := f.free
	f.result(base, vm.OpTestSet, f.inRegister(f.evaluate(e)), bit(truth))
	f.jump(to)
	f.free = base
}

// shortCircuit branches on "and" or "or". It compiles the operands that can cause the jump with the given function.
func (f *function) shortCircuit(e *ast.LogicalOpExpr, truth bool, to *label, branch func(ast.Expr, bool, *label)) {
	var skip label
	if decisive := e.Operator == "or"; decisive == truth {
		branch(e.Lhs, truth, to)
	} else {
		f.branch(e.Lhs, decisive, &skip)
	}
	branch(e.Rhs, truth, to)
	f.place(&skip)
}

// logical compiles "and" or "or" for its value.
func (f *function) logical(e *ast.LogicalOpExpr) value {
	decisive := e.Operator == "or"
	c := f.literal(e.Lhs)
	if c != nil && c.IsTrue() != decisive {
		return f.evaluate(e.Rhs)
	}
	var end label
	f.branchWithValue(e.Lhs, decisive, &end)
	r := f.push(e.Rhs)
	f.place(&end)
	return value{register: r}
}

// comparison compiles a relational operator for its value.
func (f *function) comparison(e *ast.RelationalOpExpr) value {
	var isTrue label
	f.branch(e, true, &isTrue)
	r := f.reserve(1)
	f.emit(vm.OpLoadBool, r, 0, 1) // skips the next instruction
	f.place(&isTrue)
	f.emit(vm.OpLoadBool, r, 1, 0)
	return value{register: r}
}

// compare emits a test that executes the next instruction only if the result is as given.
func (f *function) compare(e *ast.RelationalOpExpr, truth bool) {
	left, right := f.evaluate(e.Lhs), f.evaluate(e.Rhs)
	a, b := f.operand(left), f.operand(right)
	switch e.Operator {
	case "==":
		f.emit(vm.OpEqual, bit(truth), a, b)
	case "~=":
		f.emit(vm.OpEqual, bit(!truth), a, b)
	case "<":
		f.emit(vm.OpLess, bit(truth), a, b)
	case "<=":
		f.emit(vm.OpLessEqual, bit(truth), a, b)
	case ">":
		f.emit(vm.OpLess, bit(truth), b, a)
	case ">=":
		f.emit(vm.OpLessEqual, bit(truth), b, a)
	}
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}
