package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// keyAnalysis statically determines which arguments of a script's commands are certain to be elements of KEYS.
type keyAnalysis struct {
	uses []commandCall
	// variables records, for each name, whether it is only ever assigned elements of KEYS.
	variables map[string]bool
	// mentions counts the uses of the name KEYS, and reads those among them that can neither change nor alias the table.
	mentions, reads int
}

// keysReaders are the global functions that only read their table argument.
var keysReaders = []string{"unpack", "ipairs", "pairs"}

// expression counts the uses of KEYS in e, excluding its subexpressions.
func (k *keyAnalysis) expression(e ast.Expr) {
	switch e := e.(type) {
	case *ast.IdentExpr:
		if isKeys(e) {
			k.mentions++
		}
	case *ast.AttrGetExpr:
		if isKeys(e.Object) {
			k.reads++ // writes to an element are detected by assignment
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
func (k *keyAnalysis) mayChange() bool {
	isSet := func(name string) bool {
		_, set := k.variables[name]
		return set
	}
	return k.mentions != k.reads || isSet("KEYS") || slices.ContainsFunc(keysReaders, isSet)
}

// commandCall is one call of a command. Each argument is an element of KEYS, a variable, or neither.
type commandCall struct {
	command   string
	arguments []argument
}

type argument struct {
	isKey    bool
	variable string
}

// call records a call of the form redis.call("NAME", ...).
func (k *keyAnalysis) call(name string, args []ast.Expr) {
	u := commandCall{command: name, arguments: make([]argument, len(args))}
	for i, e := range args {
		u.arguments[i].isKey = isKeysElement(e) || isCallOn(e, "unpack")
		if variable, ok := e.(*ast.IdentExpr); ok {
			u.arguments[i].variable = variable.Value
		}
	}
	k.uses = append(k.uses, u)
}

// set records an assignment to a variable.
func (k *keyAnalysis) set(name string, isKey bool) {
	if k.variables == nil {
		k.variables = map[string]bool{}
	}
	before, known := k.variables[name]
	k.variables[name] = isKey && (before || !known)
}

// setAll records assignments to several variables. A variable without a matching value is not a key.
func (k *keyAnalysis) setAll(names []string, values []ast.Expr) {
	for i, name := range names {
		k.set(name, i < len(values) && isKeysElement(values[i]))
	}
}

func (k *keyAnalysis) assignment(s *ast.AssignStmt) {
	for i, to := range s.Lhs {
		switch to := to.(type) {
		case *ast.IdentExpr:
			k.set(to.Value, i < len(s.Rhs) && isKeysElement(s.Rhs[i]))
		case *ast.AttrGetExpr:
			if isKeys(to.Object) {
				k.set("KEYS", false)
			}
		}
	}
}

// loop records the variables of a generic for loop, recognizing "for _, key in ipairs(KEYS)".
func (k *keyAnalysis) loop(s *ast.GenericForStmt) {
	for i, name := range s.Names {
		k.set(name, i == 1 && len(s.Exprs) > 0 && isCallOn(s.Exprs[0], "ipairs"))
	}
}

func isKeys(e ast.Expr) bool {
	variable, ok := e.(*ast.IdentExpr)
	return ok && variable.Value == "KEYS"
}

// isKeysElement reports whether e is KEYS[...].
func isKeysElement(e ast.Expr) bool {
	element, ok := e.(*ast.AttrGetExpr)
	return ok && isKeys(element.Object)
}

// isCallOn reports whether e is function(KEYS).
func isCallOn(e ast.Expr, function string) bool {
	call, ok := e.(*ast.FuncCallExpr)
	if !ok || len(call.Args) != 1 || !isKeys(call.Args[0]) {
		return false
	}
	name, ok := call.Func.(*ast.IdentExpr)
	return ok && name.Value == function
}

// AllCalls reports whether f returns true for every command that the script may call. f receives the command name as
// written and, for each argument, whether it is an element of KEYS. AllCalls returns false if static analysis is
// inconclusive.
func (p *Program) AllCalls(f func(command string, areKeys []bool) bool) bool {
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
