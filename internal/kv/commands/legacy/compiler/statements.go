package compiler

import (
	"fmt"
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

// rewriter changes a syntax tree to work around some bugs of gopher-lua's compiler.
type rewriter struct {
	parseNumber func(string) (float64, bool)

	functions int  // function nesting depth
	varArgs   bool // the main function uses ...
	depth     int
	names     int // number of names and constants; the compiler searches them linearly
	err       error
}

// rewrite returns the statement "return function(...) statements end".
func (r *rewriter) rewrite(statements []ast.Stmt) (ast.Stmt, error) {
	body := r.block(statements)
	if r.err != nil {
		return nil, r.err
	}
	main := &ast.FunctionExpr{ParList: &ast.ParList{HasVargs: r.varArgs}, Stmts: body}
	last := 1
	if len(body) > 0 {
		last = max(body[len(body)-1].Line(), body[len(body)-1].LastLine())
	}
	main.SetLine(0)
	main.SetLastLine(last)
	result := &ast.ReturnStmt{Exprs: []ast.Expr{main}}
	result.SetLine(1)
	result.SetLastLine(last)
	return result, nil
}

func (r *rewriter) fail(line int, format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("%d: %s", line, fmt.Sprintf(format, args...))
	}
}

func (r *rewriter) block(statements []ast.Stmt) []ast.Stmt {
	for i, s := range statements {
		statements[i] = r.statement(s)
	}
	return statements
}

func (r *rewriter) statement(s ast.Stmt) ast.Stmt {
	if r.depth++; r.depth > maxDepth {
		r.fail(s.Line(), "chunk has too many syntax levels")
		return s
	}
	defer func() { r.depth-- }()
	switch s := s.(type) {
	case *ast.AssignStmt:
		return r.assignment(s)
	case *ast.LocalAssignStmt:
		r.all(s.Exprs)
		if len(s.Names) == 1 && len(s.Exprs) > 0 && isFunction(s.Exprs[0]) && s.LastLine() == 0 {
			// In "local f = function() f() end" the inner f refers to an outer variable; only "local function f" is
			// recursive. The compiler distinguishes the two by the number of names.
			s.Names = append(s.Names, "(none)")
		}
	case *ast.FuncCallStmt:
		s.Expr = r.expression(s.Expr)
	case *ast.DoBlockStmt:
		r.block(s.Stmts)
	case *ast.WhileStmt:
		s.Condition = r.expression(s.Condition)
		r.block(s.Stmts)
	case *ast.RepeatStmt:
		r.block(s.Stmts)
		s.Condition = r.expression(s.Condition)
	case *ast.IfStmt:
		s.Condition = r.expression(s.Condition)
		r.block(s.Then)
		r.block(s.Else)
	case *ast.NumberForStmt:
		s.Init = r.bound(s.Init, "initial value")
		s.Limit = r.bound(s.Limit, "limit")
		if s.Step != nil {
			s.Step = r.bound(s.Step, "step")
		}
		r.block(s.Stmts)
	case *ast.GenericForStmt:
		r.all(s.Exprs)
		r.block(s.Stmts)
	case *ast.FuncDefStmt:
		if s.Name.Func != nil {
			s.Name.Func = r.expression(s.Name.Func)
		}
		if s.Name.Receiver != nil {
			s.Name.Receiver = r.expression(s.Name.Receiver)
		}
		r.function(s.Func)
	case *ast.ReturnStmt:
		r.all(s.Exprs)
	}
	return s
}

func isFunction(e ast.Expr) bool {
	_, ok := e.(*ast.FunctionExpr)
	return ok
}

// assignment rewrites s to evaluate all values first and to store table fields through Set. The compiler
// miscompiles "a, b = b, a".
func (r *rewriter) assignment(s *ast.AssignStmt) ast.Stmt {
	r.all(s.Lhs)
	r.all(s.Rhs)
	line := s.Line()
	if len(s.Lhs) == 1 && len(s.Rhs) == 1 {
		target, ok := s.Lhs[0].(*ast.AttrGetExpr)
		if !ok || isUncheckedKey(target.Key) {
			return s
		}
		return callStatement(line, target.Object, target.Key, single(s.Rhs[0]))
	}
	parts := &ast.LocalAssignStmt{}
	values := &ast.LocalAssignStmt{Exprs: s.Rhs}
	var stores []ast.Stmt
	name := func(to *ast.LocalAssignStmt) ast.Expr {
		to.Names = append(to.Names, fmt.Sprintf("(%d)", len(parts.Names)+len(values.Names)))
		return at(line, &ast.IdentExpr{Value: to.Names[len(to.Names)-1]})
	}
	for _, target := range s.Lhs {
		if t, ok := target.(*ast.AttrGetExpr); ok {
			parts.Exprs = append(parts.Exprs, single(t.Object), single(t.Key))
			object, key := name(parts), name(parts)
			stores = append(stores, callStatement(line, object, key, name(values)))
			continue
		}
		store := &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{name(values)}}
		store.SetLine(line)
		stores = append(stores, store)
	}
	block := &ast.DoBlockStmt{}
	if len(parts.Names) > 0 {
		parts.SetLine(line)
		block.Stmts = append(block.Stmts, parts)
	}
	values.SetLine(line)
	block.Stmts = append(block.Stmts, values)
	for i := len(stores) - 1; i >= 0; i-- { // from the right, as Lua does
		block.Stmts = append(block.Stmts, stores[i])
	}
	block.SetLine(line)
	block.SetLastLine(line)
	return block
}

func callStatement(line int, object, key, value ast.Expr) ast.Stmt {
	s := &ast.FuncCallStmt{Expr: call(line, Set, object, key, value)}
	s.SetLine(line)
	return s
}

// bound wraps a loop bound in a runtime check unless it is certain to be a number.
func (r *rewriter) bound(e ast.Expr, which string) ast.Expr {
	e = r.expression(e)
	switch e.(type) {
	case *ast.NumberExpr, *ast.UnaryLenOpExpr:
		return e
	}
	return call(e.Line(), Bound, e, at(e.Line(), &ast.StringExpr{Value: which}))
}

// isUncheckedKey reports whether a store at key needs no runtime check, which holds for string, boolean and small
// number literals.
func isUncheckedKey(key ast.Expr) bool {
	switch k := key.(type) {
	case *ast.StringExpr, *ast.TrueExpr, *ast.FalseExpr:
		return true
	case *ast.NumberExpr:
		f, err := strconv.ParseFloat(k.Value, 64)
		return err == nil && f <= MaxUncheckedKey
	}
	return false
}

// single truncates the results of a call or of "..." to one value.
func single(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return e
}

func at[E ast.Expr](line int, e E) E {
	e.SetLine(line)
	e.SetLastLine(line)
	return e
}

func call(line int, function string, args ...ast.Expr) *ast.FuncCallExpr {
	args[len(args)-1] = single(args[len(args)-1])
	return at(line, &ast.FuncCallExpr{
		Func: at(line, &ast.IdentExpr{Value: function}), Args: args, AdjustRet: true,
	})
}
