package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
)

// Compiling a mutant and all that depends on it takes far longer than its test. So the mutants share one build, in which each mutated
// function begins with a switch:
//
//	func f(x int) error { if isMutant7 { return func() error { the mutated body }() }; the original body }

// mutantVariable is the environment variable that names the mutant to switch on.
const mutantVariable = "RINGKV_MUTANT"

// withSwitches returns the source of a file with a switch for each of its mutants, and the mutants that cannot have one, because they
// change a declaration. firstNumber makes the names of the switches unique in the package.
func withSwitches(source string, all []*mutant, firstNumber int) (switched string, rest []*mutant, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return "", nil, err
	}
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	insertions := map[int]string{}
	for i, m := range all {
		from, to, err := m.locate(source)
		if err != nil {
			return "", nil, err
		}
		f := enclosingFunc(file, file.FileStart+token.Pos(from), file.FileStart+token.Pos(to))
		if f == nil {
			rest = append(rest, m)
			continue
		}
		signatureEnd, body := offset(f.Type.Params.End()), offset(f.Body.Lbrace)
		call := "func()" + source[signatureEnd:from] + m.new + source[to:offset(f.End())] + "()"
		if f.Type.Results == nil {
			call += "; return"
		} else {
			call = "return " + call
		}
		name := fmt.Sprint("isMutant", firstNumber+i)
		insertions[body+1] += fmt.Sprintf(" if %s { %s };", name, call)
		insertions[len(source)] += fmt.Sprintf("\nvar %s = mutantos.Getenv(%q) == %q\n", name, mutantVariable, m.name)
		insertions[offset(file.Name.End())] = `; import mutantos "os"`
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(insertions))) {
		source = source[:at] + insertions[at] + source[at:]
	}
	return source, rest, nil
}

// enclosingFunc returns the function whose body has the given range, or nil.
func enclosingFunc(file *ast.File, from, to token.Pos) *ast.FuncDecl {
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if ok && f.Body != nil && f.Body.Lbrace < from && to <= f.Body.Rbrace {
			return f
		}
	}
	return nil
}
