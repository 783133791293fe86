package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// keysCalled is what a script's text tells of the keys that its commands get: whether they are surely among KEYS.
type keysCalled struct {
	uses []use
	// variables tells of each name whether it only ever stands for elements of KEYS.
	variables map[string]bool
	// mentions counts the uses of the name KEYS, and reads those among them that can neither change nor alias the table.
	mentions, reads int
}

// keysReaders are the global functions that only read a table which is passed to them.
var keysReaders = []string{"unpack", "ipairs", "pairs"}

// expression counts the uses of KEYS in an expression, but not in its parts.
func (k *keysCalled) expression(e ast.Expr) {
	switch e := e.(type) {
	case *ast.IdentExpr:
		if isKeys(e) {
			k.mentions++
		}
	case *ast.AttrGetExpr:
		if isKeys(e.Object) {
			k.reads++ // assignment notes it if the element is written
		}
	case *ast.UnaryLenOpExpr:
		if isKeys(e.Expr) {
			k.reads++
		}
	case *ast.FuncCallExpr:
		if name, ok := e.Func.(*ast.IdentExpr); ok && len(e.Args) > 0 && isKeys(e.Args[0]) && slices.Contains(keysReaders, name.Value) {
			k.reads++
		}
	}
}

// mayChange reports whether the script could put other names into KEYS, or make other names look like its elements.
func (k *keysCalled) mayChange() bool {
	isSet := func(name string) bool {
		_, set := k.variables[name]
		return set
	}
	return k.mentions != k.reads || isSet("KEYS") || slices.ContainsFunc(keysReaders, isSet)
}

// use is a call of a command. Each of its arguments is an element of KEYS, or a variable, or neither.
type use struct {
	command   string
	arguments []argument
}

type argument struct {
	isKey    bool
	variable string
}

// call takes note of redis.call("NAME", ...).
func (k *keysCalled) call(name string, args []ast.Expr) {
	u := use{command: name, arguments: make([]argument, len(args))}
	for i, e := range args {
		u.arguments[i].isKey = isOfKeys(e) || isCallOn(e, "unpack")
		if variable, ok := e.(*ast.IdentExpr); ok {
			u.arguments[i].variable = variable.Value
		}
	}
	k.uses = append(k.uses, u)
}

// set takes note of a variable that gets a value.
func (k *keysCalled) set(name string, isKey bool) {
	if k.variables == nil {
		k.variables = map[string]bool{}
	}
	before, known := k.variables[name]
	k.variables[name] = isKey && (before || !known)
}

// setAll takes note of variables that get values; those that are missing are unknown.
func (k *keysCalled) setAll(names []string, values []ast.Expr) {
	for i, name := range names {
		k.set(name, i < len(values) && isOfKeys(values[i]))
	}
}

func (k *keysCalled) assignment(s *ast.AssignStmt) {
	for i, to := range s.Lhs {
		switch to := to.(type) {
		case *ast.IdentExpr:
			k.set(to.Value, i < len(s.Rhs) && isOfKeys(s.Rhs[i]))
		case *ast.AttrGetExpr:
			if isKeys(to.Object) {
				k.set("KEYS", false)
			}
		}
	}
}

// loop takes note of "for _, key in ipairs(KEYS)".
func (k *keysCalled) loop(s *ast.GenericForStmt) {
	for i, name := range s.Names {
		k.set(name, i == 1 && isCallOn(first(s.Exprs), "ipairs"))
	}
}

func isKeys(e ast.Expr) bool {
	variable, ok := e.(*ast.IdentExpr)
	return ok && variable.Value == "KEYS"
}

// isOfKeys tells whether an expression is KEYS[...].
func isOfKeys(e ast.Expr) bool {
	element, ok := e.(*ast.AttrGetExpr)
	return ok && isKeys(element.Object)
}

// isCallOn tells whether an expression is function(KEYS).
func isCallOn(e ast.Expr, function string) bool {
	call, ok := e.(*ast.FuncCallExpr)
	if !ok || len(call.Args) != 1 || !isKeys(call.Args[0]) {
		return false
	}
	name, ok := call.Func.(*ast.IdentExpr)
	return ok && name.Value == function
}

// Keeps tells whether f returns true for all commands that a script may call. It gets their names as the script writes
// them, and of each argument whether it is one of KEYS. It returns false if the text does not tell.
func (p *Program) Keeps(f func(command string, areKeys []bool) bool) bool {
	k := &p.calls.keys
	if _, known := p.Commands(); !known {
		return false
	}
	if k.mayChange() {
		return false
	}
	for _, u := range k.uses {
		areKeys := make([]bool, len(u.arguments))
		for i, a := range u.arguments {
			areKeys[i] = a.isKey || k.variables[a.variable]
		}
		if !f(u.command, areKeys) {
			return false
		}
	}
	return true
}
