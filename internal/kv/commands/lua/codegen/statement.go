package codegen

import (
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// statements compiles the contents of the current block.
func (f *function) statements(list []ast.Stmt) { f.sequence(list, false) }

func (f *function) sequence(list []ast.Stmt, conditionFollows bool) {
	closeLabels := f.openLabels(list, conditionFollows)
	for _, s := range list {
		f.line = s.Line()
		f.statement(s)
		f.free = len(f.locals)
	}
	closeLabels()
}

func (f *function) scoped(list []ast.Stmt) {
	f.enter()
	f.statements(list)
	f.leave()
}

func (f *function) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.LocalAssignStmt:
		f.declaration(s)
	case *ast.AssignStmt:
		f.assignment(s)
	case *ast.FuncDefStmt:
		f.definition(s)
	case *ast.FuncCallStmt:
		f.call(s.Expr.(*ast.FuncCallExpr), vm.OpCall, 0)
	case *ast.DoBlockStmt:
		f.scoped(s.Stmts)
	case *ast.IfStmt:
		f.conditional(s)
	case *ast.WhileStmt:
		f.whileLoop(s)
	case *ast.RepeatStmt:
		f.repeatLoop(s)
	case *ast.NumberForStmt:
		f.numericLoop(s)
	case *ast.GenericForStmt:
		f.genericLoop(s)
	case *ast.ReturnStmt:
		f.returning(s.Exprs)
	case *ast.BreakStmt:
		if f.block.loop == nil {
			f.fail("no loop to break")
		}
		f.emit(vm.OpClose, f.block.loop.base, 0, 0)
		f.jump(&f.block.loop.exit)
	case *ast.LabelStmt:
		f.placeLabel(s.Name)
	case *ast.GotoStmt:
		f.goTo(s.Label)
	}
}

func (f *function) declaration(s *ast.LocalAssignStmt) {
	if s.LastLine() != 0 { // the parser sets it only for "local function f", where f is visible in its own body
		f.declare(s.Names...)
		f.push(s.Exprs[0])
		return
	}
	f.pushExactly(s.Exprs, len(s.Names))
	f.declare(s.Names...)
}

func (f *function) conditional(s *ast.IfStmt) {
	var otherwise, end label
	f.branch(s.Condition, false, &otherwise)
	f.scoped(s.Then)
	if len(s.Else) > 0 {
		f.jump(&end)
	}
	f.place(&otherwise)
	f.scoped(s.Else)
	f.place(&end)
}

func (f *function) whileLoop(s *ast.WhileStmt) {
	var start label
	f.place(&start)
	l := f.enterLoop()
	f.branch(s.Condition, false, &l.exit)
	f.statements(s.Stmts)
	f.leave()
	f.jump(&start)
	f.place(&l.exit)
}

// repeatLoop compiles the condition inside the body's scope, so both ways out of it must close upvalues.
func (f *function) repeatLoop(s *ast.RepeatStmt) {
	var start, again label
	f.place(&start)
	l := f.enterLoop()
	f.sequence(s.Stmts, true)
	f.branch(s.Condition, false, &again)
	captured := f.block.captured
	f.leave()
	if captured {
		f.jump(&l.exit)
		f.place(&again)
		f.emit(vm.OpClose, l.base, 0, 0)
		f.jump(&start)
	} else {
		for _, from := range again.pending {
			f.link(from, start.pc)
		}
	}
	f.place(&l.exit)
}

func (f *function) numericLoop(s *ast.NumberForStmt) {
	step := s.Step
	if step == nil {
		step = &ast.NumberExpr{Value: "1"}
	}
	bounds := []ast.Expr{s.Init, s.Limit, step}
	f.enter()
	base, checked := f.free, !areNumbers(bounds)
	if checked {
		f.pushValue(constant(f.runtime.Bounds.Value()))
	}
	for _, e := range bounds {
		f.push(e)
	}
	if checked {
		f.emit(vm.OpCall, base, len(bounds)+1, len(bounds)+1)
		f.free--
	}
	f.declare("(for index)", "(for limit)", "(for step)")
	var body, next label
	f.emitJump(vm.OpForPrepare, base, &next)
	l := f.loopBody(&body, s.Stmts, s.Name)
	f.place(&next)
	f.emitJump(vm.OpForLoop, base, &body)
	f.place(&l.exit)
	f.leave()
}

// areNumbers reports whether the expressions can only result in numbers.
func areNumbers(list []ast.Expr) bool {
	for _, e := range list {
		if negative, ok := e.(*ast.UnaryMinusOpExpr); ok {
			e = negative.Expr
		}
		switch e.(type) {
		case *ast.NumberExpr, *ast.UnaryLenOpExpr:
		default:
			return false
		}
	}
	return true
}

func (f *function) genericLoop(s *ast.GenericForStmt) {
	const state = 3 // the iterator function, its argument and the control value
	f.enter()
	base := f.free
	f.pushExactly(s.Exprs, state)
	f.declare("(for generator)", "(for state)", "(for control)")
	f.free = f.reserve(state) // the call copies them
	var body, next label
	f.jump(&next)
	l := f.loopBody(&body, s.Stmts, s.Names...)
	f.place(&next)
	f.emit(vm.OpIterate, base, 0, len(s.Names))
	f.setLine(s.Exprs[0].Line())
	f.jump(&body)
	f.place(&l.exit)
	f.leave()
}

// loopBody compiles the body of a for loop. Each iteration has its own variables.
func (f *function) loopBody(start *label, body []ast.Stmt, names ...string) *loop {
	f.place(start)
	l := f.enterLoop()
	f.reserve(len(names))
	f.declare(names...)
	f.statements(body)
	f.leave()
	return l
}

func (f *function) returning(list []ast.Expr) {
	base := f.free
	if len(list) == 1 {
		if !isMultiple(list[0]) {
			f.emit(vm.OpReturn, f.inRegister(f.evaluate(list[0])), 2, 0)
			return
		}
		if call, ok := list[0].(*ast.FuncCallExpr); ok {
			f.call(call, vm.OpTailCall, all)
			f.emit(vm.OpReturn, base, 0, 0)
			return
		}
	}
	f.emit(vm.OpReturn, base, f.pushList(list, base)+1, 0)
}
