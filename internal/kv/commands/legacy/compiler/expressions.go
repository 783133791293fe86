package compiler

import (
	"math"
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

func (r *rewriter) all(list []ast.Expr) {
	for i, e := range list {
		list[i] = r.expression(e)
	}
}

func (r *rewriter) expression(e ast.Expr) ast.Expr {
	if r.depth++; r.depth > maxDepth {
		r.fail(e.Line(), "chunk has too many syntax levels")
		return e
	}
	defer func() { r.depth-- }()
	switch e := e.(type) {
	case *ast.NumberExpr:
		r.name(e.Line())
		return r.number(e)
	case *ast.StringExpr, *ast.IdentExpr:
		r.name(e.Line())
	case *ast.Comma3Expr:
		if r.functions == 0 {
			r.varArgs = true
		}
	case *ast.AttrGetExpr:
		e.Object, e.Key = r.expression(e.Object), r.expression(e.Key)
	case *ast.TableExpr:
		return r.table(e)
	case *ast.FuncCallExpr:
		if e.Func != nil {
			e.Func = r.expression(e.Func)
		} else {
			r.name(e.Line())
			e.Receiver = r.expression(e.Receiver)
		}
		r.all(e.Args)
	case *ast.LogicalOpExpr:
		e.Lhs, e.Rhs = r.expression(e.Lhs), r.expression(e.Rhs)
	case *ast.RelationalOpExpr:
		e.Lhs, e.Rhs = r.expression(e.Lhs), r.expression(e.Rhs)
	case *ast.StringConcatOpExpr:
		return r.concat(e)
	case *ast.ArithmeticOpExpr:
		e.Lhs, e.Rhs = r.expression(e.Lhs), r.expression(e.Rhs)
		switch {
		case e.Operator == "^":
			return call(e.Line(), Power, single(e.Lhs), e.Rhs)
		case e.Operator == "%" && !isIntegerLiteral(e.Rhs):
			return call(e.Line(), Modulo, single(e.Lhs), e.Rhs)
		}
	case *ast.UnaryMinusOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.UnaryLenOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.FunctionExpr:
		r.function(e)
	}
	return e
}

// isIntegerLiteral reports whether e is a nonzero integer literal below 2^32, for which the interpreter's % matches
// Lua's.
func isIntegerLiteral(e ast.Expr) bool {
	n, ok := e.(*ast.NumberExpr)
	if !ok {
		return false
	}
	f, err := strconv.ParseFloat(n.Value, 64)
	return err == nil && f == math.Trunc(f) && f != 0 && f < 1<<32
}

func (r *rewriter) function(e *ast.FunctionExpr) {
	r.functions++
	r.block(e.Stmts)
	r.functions--
}

// name counts a name or constant against maxNames.
func (r *rewriter) name(line int) {
	if r.names++; r.names > maxNames {
		r.fail(line, "the script has more than %d names and constants", maxNames)
	}
}

// number normalizes a numeral, because the compiler would read 010 as octal.
func (r *rewriter) number(e *ast.NumberExpr) ast.Expr {
	f, ok := r.parseNumber(e.Value)
	if !ok {
		r.fail(e.Line(), "malformed number near '%s'", e.Value)
	}
	if math.IsInf(f, 0) {
		return at(e.Line(), &ast.ArithmeticOpExpr{
			Operator: "*",
			Lhs:      at(e.Line(), &ast.NumberExpr{Value: "1e308"}),
			Rhs:      at(e.Line(), &ast.NumberExpr{Value: "10"}),
		})
	}
	e.Value = strconv.FormatFloat(f, 'g', -1, 64)
	return e
}

// concat turns a chain a .. b .. c into one call, or into nested calls if it is very long.
func (r *rewriter) concat(e *ast.StringConcatOpExpr) ast.Expr {
	var parts []ast.Expr
	for {
		parts = append(parts, single(r.expression(e.Lhs)))
		next, ok := e.Rhs.(*ast.StringConcatOpExpr)
		if !ok {
			break
		}
		e = next
	}
	parts = append(parts, single(r.expression(e.Rhs)))
	for len(parts) > maxArguments {
		from := len(parts) - maxArguments
		last := append([]ast.Expr{}, parts[from:]...)
		parts = append(parts[:from], call(e.Line(), Concat, last...))
	}
	return call(parts[0].Line(), Concat, parts...)
}

// table works around two compiler bugs. If keyed fields follow a full batch of items, the batch is stored again with
// wrong values; and the results of "..." overwrite a full batch that precedes them.
func (r *rewriter) table(e *ast.TableExpr) ast.Expr {
	var named, listed []*ast.Field
	for _, field := range e.Fields {
		field.Value = r.expression(field.Value)
		if field.Key == nil {
			listed = append(listed, field)
			continue
		}
		if field.Key = r.expression(field.Key); !isUncheckedKey(field.Key) {
			field.Key = call(e.Line(), Key, field.Key)
		}
		field.Value = single(field.Value) // otherwise the compiler treats extra results as list items
		named = append(named, field)
	}
	if len(listed) > maxListItems {
		r.fail(e.Line(), "a table constructor has more than %d values", maxListItems)
	}
	if len(listed) < listGroup {
		return e
	}
	if e.Fields[len(e.Fields)-1].Key != nil {
		single(listed[len(listed)-1].Value)
	}
	e.Fields = append(named, listed...)
	last := e.Fields[len(e.Fields)-1]
	if len(listed)%listGroup == 1 && isMultiple(last.Value) {
		e.Fields = e.Fields[:len(e.Fields)-1]
		extend := call(e.Line(), Extend, e)
		extend.Args = append(extend.Args, last.Value)
		return extend
	}
	return e
}

// isMultiple reports whether e can have any number of results.
func isMultiple(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}
