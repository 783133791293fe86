package codegen

import (
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// target is the left side of an assignment: a variable, or a field whose table and key have been evaluated.
type target struct {
	name       string // empty for a field
	table, key value
}

func (f *function) assignment(s *ast.AssignStmt) {
	if len(s.Lhs) == 1 && len(s.Rhs) == 1 {
		f.assignOne(s.Lhs[0], s.Rhs[0])
		return
	}
	targets := make([]target, len(s.Lhs))
	for i, e := range s.Lhs {
		if i == maxRegisters {
			f.fail("more than %d variables in an assignment", maxRegisters)
		}
		targets[i] = f.target(e)
		if v := f.variables[targets[i].name]; v != nil && v.owner == f {
			f.preserve(v.register, targets[:i])
		}
	}
	base := f.free
	f.pushExactly(s.Rhs, len(targets))
	for i := len(targets) - 1; i >= 0; i-- {
		f.store(targets[i], value{register: base + i})
		f.free = base + i
	}
}

// preserve gives earlier targets a copy of a local variable that is assigned before them, as in "t[i], i = 1, 2".
func (f *function) preserve(register int, earlier []target) {
	saved := -1
	for i := range earlier {
		for _, v := range []*value{&earlier[i].table, &earlier[i].key} {
			if earlier[i].name == "" && v.constant == nil && v.register == register {
				if saved < 0 {
					saved = f.pushValue(*v)
				}
				v.register = saved
			}
		}
	}
}

func (f *function) assignOne(to, from ast.Expr) {
	if field, ok := to.(*ast.AttrGetExpr); ok && !isString(field.Key) {
		f.callRuntime(f.runtime.Set, 0, f.arguments(field.Object, field.Key, from))
		return
	}
	t := f.target(to)
	f.store(t, f.evaluate(from))
}

// definition compiles "function name() end" and "function object:method() end".
func (f *function) definition(s *ast.FuncDefStmt) {
	name, isMethod := s.Name.Func, s.Name.Func == nil
	if isMethod {
		name = &ast.AttrGetExpr{Object: s.Name.Receiver, Key: &ast.StringExpr{Value: s.Name.Method}}
	}
	t := f.target(name)
	f.store(t, f.closure(s.Func, isMethod))
	f.setLine(s.Line())
}

func (f *function) target(e ast.Expr) target {
	if name, ok := e.(*ast.IdentExpr); ok {
		return target{name: name.Value}
	}
	field := e.(*ast.AttrGetExpr)
	table := value{register: f.inRegister(f.evaluate(field.Object))}
	return target{table: table, key: f.evaluate(field.Key)}
}

func (f *function) store(t target, v value) {
	switch variable := f.variables[t.name]; {
	case t.name == "":
		f.storeField(t.table, t.key, v)
	case variable == nil:
		f.emitWide(vm.OpSetGlobal, f.inRegister(v), f.constant(vm.String(t.name)))
	case variable.owner != f:
		f.emit(vm.OpSetUpvalue, f.inRegister(v), f.upvalue(variable), 0)
	case v.movable:
		f.retarget(variable.register)
	default:
		f.load(variable.register, v)
	}
}

func (f *function) storeField(table, key, v value) {
	if key.constant != nil && key.constant.Type() == vm.TypeString {
		f.emit(vm.OpSetField, table.register, f.operand(key), f.operand(v))
		return
	}
	f.callRuntime(f.runtime.Set, 0, arguments{base: f.reserve(4), values: []value{table, key, v}})
}

func isString(e ast.Expr) bool {
	_, ok := e.(*ast.StringExpr)
	return ok
}
