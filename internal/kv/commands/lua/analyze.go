package lua

import (
	"fmt"

	"github.com/yuin/gopher-lua/ast"
)

// analyzer walks a syntax tree in source order, recording the commands that the script calls and restoring identifiers
// named goto.
type analyzer struct {
	calls callAnalysis
	alias gotoAlias
	depth int
	err   error
}

// analyze returns the commands that the statements call. If nesting is too deep, it returns an error and marks the
// commands as unknown.
func analyze(statements []ast.Stmt, alias gotoAlias) (*callAnalysis, error) {
	a := &analyzer{alias: alias}
	a.block(statements)
	if a.err != nil {
		return &callAnalysis{references: 1}, a.err
	}
	return &a.calls, nil
}

// maxDepth limits the depth of the syntax tree, on each level of which the compiler recurses.
const maxDepth = 10_000

// descend enters one more nesting level and reports whether the limit allows it. On success the caller must decrement
// depth.
func (a *analyzer) descend(line int) bool {
	if a.depth == maxDepth && a.err == nil {
		a.err = fmt.Errorf("%d: chunk has too many syntax levels", line)
	}
	if a.err != nil {
		return false
	}
	a.depth++
	return true
}

func (a *analyzer) restore(names []string) {
	for i, name := range names {
		names[i] = a.alias.restore(name)
	}
}

func (a *analyzer) block(statements []ast.Stmt) {
	for _, s := range statements {
		if a.descend(s.Line()) {
			a.statement(s)
			a.depth--
		}
	}
}

func (a *analyzer) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.AssignStmt:
		a.expressions(s.Lhs...)
		a.expressions(s.Rhs...)
		a.calls.keys.assignment(s)
	case *ast.LocalAssignStmt:
		a.restore(s.Names)
		a.calls.declaration(s)
		a.expressions(s.Exprs...)
	case *ast.FuncCallStmt:
		a.calls.statement = s.Expr
		a.expressions(s.Expr)
		a.calls.statement = nil
	case *ast.DoBlockStmt:
		a.block(s.Stmts)
	case *ast.WhileStmt:
		a.expressions(s.Condition)
		a.block(s.Stmts)
	case *ast.RepeatStmt:
		a.block(s.Stmts)
		a.expressions(s.Condition)
	case *ast.IfStmt:
		a.expressions(s.Condition)
		a.block(s.Then)
		a.block(s.Else)
	case *ast.NumberForStmt:
		s.Name = a.alias.restore(s.Name)
		a.calls.keys.set(s.Name, false)
		a.expressions(s.Init, s.Limit, s.Step)
		a.block(s.Stmts)
	case *ast.GenericForStmt:
		a.restore(s.Names)
		a.calls.keys.loop(s)
		a.expressions(s.Exprs...)
		a.block(s.Stmts)
	case *ast.FuncDefStmt:
		s.Name.Method = a.alias.restore(s.Name.Method)
		a.expressions(s.Name.Func, s.Name.Receiver, s.Func)
		if s.Name.Func == nil {
			a.calls.keys.set("self", false)
		} else {
			a.calls.keys.assignment(&ast.AssignStmt{Lhs: []ast.Expr{s.Name.Func}})
		}
	case *ast.ReturnStmt:
		a.expressions(s.Exprs...)
	}
}

// expressions analyzes the non-nil expressions in list.
func (a *analyzer) expressions(list ...ast.Expr) {
	for _, e := range list {
		if e != nil && a.descend(e.Line()) {
			a.expression(e)
			a.depth--
		}
	}
}

func (a *analyzer) expression(e ast.Expr) {
	if name, ok := e.(*ast.IdentExpr); ok {
		name.Value = a.alias.restore(name.Value)
	}
	a.calls.expression(e)
	switch e := e.(type) {
	case *ast.StringExpr:
		e.Value = a.alias.restore(e.Value)
	case *ast.AttrGetExpr:
		a.expressions(e.Object, e.Key)
	case *ast.TableExpr:
		for _, field := range e.Fields {
			a.expressions(field.Key, field.Value)
		}
	case *ast.FuncCallExpr:
		e.Method = a.alias.restore(e.Method)
		a.expressions(e.Func, e.Receiver)
		a.expressions(e.Args...)
	case *ast.LogicalOpExpr:
		a.expressions(e.Lhs, e.Rhs)
	case *ast.RelationalOpExpr:
		a.expressions(e.Lhs, e.Rhs)
	case *ast.StringConcatOpExpr:
		a.expressions(e.Lhs, e.Rhs)
	case *ast.ArithmeticOpExpr:
		a.expressions(e.Lhs, e.Rhs)
	case *ast.UnaryMinusOpExpr:
		a.expressions(e.Expr)
	case *ast.UnaryNotOpExpr:
		a.expressions(e.Expr)
	case *ast.UnaryLenOpExpr:
		a.expressions(e.Expr)
	case *ast.FunctionExpr:
		a.restore(e.ParList.Names)
		a.calls.keys.setAll(e.ParList.Names, nil)
		a.block(e.Stmts)
	}
}
