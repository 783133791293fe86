package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

const (
	adviceIfHeader    = "move this statement before the if: its header may only assign err or ok"
	adviceParentheses = "put parentheses around the && that is an operand of ||"
	adviceAssignments = "assign at most two values in one statement"
)

type finding struct {
	position token.Position
	line     string // without indentation
	advice   string
}

// denseForms finds the three forms that save a line at the reader's expense: a statement in the header of an if, && and || without
// parentheses, and three or more assignments in one statement. It skips generated files.
func denseForms(name, source string) ([]finding, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	lines := strings.Split(source, "\n")
	var findings []finding
	report := func(at token.Pos, advice string) {
		position := files.Position(at)
		findings = append(findings, finding{position, strings.TrimSpace(lines[position.Line-1]), advice})
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.IfStmt:
			if n.Init != nil && !assignsErrOrOK(n.Init) {
				report(n.Pos(), adviceIfHeader)
			}
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{n.X, n.Y} {
				inner, ok := operand.(*ast.BinaryExpr)
				if ok && n.Op == token.LOR && inner.Op == token.LAND {
					report(inner.OpPos, adviceParentheses)
				}
			}
		case *ast.AssignStmt:
			if len(n.Rhs) > 2 {
				report(n.Pos(), adviceAssignments)
			}
		}
	}
	return findings, nil
}

func assignsErrOrOK(s ast.Stmt) bool {
	assignment, ok := s.(*ast.AssignStmt)
	if !ok || len(assignment.Rhs) > 1 {
		return false
	}
	last, ok := assignment.Lhs[len(assignment.Lhs)-1].(*ast.Ident)
	return ok && (last.Name == "err" || last.Name == "ok")
}
