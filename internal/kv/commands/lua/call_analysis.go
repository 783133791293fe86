package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// callAnalysis is the result of statically analyzing which commands a script may call. The result is complete only if
// every call names its command with a string literal:
//
//	redis.call("GET", KEYS[1])
//	local call = redis.call; call("GET", KEYS[1])
//
// references counts the expressions through which a command could be reached, and resolved counts those that the
// analysis understands. If the two differ, the script may call any command.
type callAnalysis struct {
	references, resolved int
	names                []string        // command names, as written
	valued               []string        // the names in calls whose reply is used
	statement            ast.Expr        // the call that makes up the current statement, if any
	aliases              map[string]bool // local aliases of redis.call or redis.pcall
	keys                 keyAnalysis
}

// callGlobals are the global variables through which a script can reach redis.call.
var callGlobals = map[string]bool{
	"redis": true, "server": true, "_G": true, "getfenv": true, "setfenv": true, "load": true, "loadstring": true,
}

// expression records e but not its subexpressions, which the analyzer visits separately.
func (c *callAnalysis) expression(e ast.Expr) {
	c.keys.expression(e)
	switch e := e.(type) {
	case *ast.IdentExpr:
		if callGlobals[e.Value] || c.aliases[e.Value] {
			c.references++
		}
	case *ast.AttrGetExpr:
		if field := fieldOfRedis(e); field != "" && !isCall(field) {
			c.resolved++ // no other field calls commands
		}
	case *ast.FuncCallExpr:
		variable, _ := e.Func.(*ast.IdentExpr)
		if len(e.Args) == 0 || !isCall(fieldOfRedis(e.Func)) && (variable == nil || !c.aliases[variable.Value]) {
			return
		}
		name, ok := e.Args[0].(*ast.StringExpr)
		if !ok {
			return
		}
		c.resolved++
		c.keys.call(name.Value, e.Args[1:])
		c.names = withName(c.names, name.Value)
		if e != c.statement {
			c.valued = withName(c.valued, name.Value)
		}
	}
}

func withName(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// declaration records aliases of the form "local call = redis.call".
func (c *callAnalysis) declaration(s *ast.LocalAssignStmt) {
	c.keys.setAll(s.Names, s.Exprs)
	for i, e := range s.Exprs {
		if i < len(s.Names) && isCall(fieldOfRedis(e)) {
			if c.aliases == nil {
				c.aliases = map[string]bool{}
			}
			c.aliases[s.Names[i]] = true
			c.resolved++
		}
	}
}

// fieldOfRedis returns the name in "redis.name" and "server.name", and "" for anything else.
func fieldOfRedis(e ast.Expr) string {
	field, _ := e.(*ast.AttrGetExpr)
	if field == nil {
		return ""
	}
	object, _ := field.Object.(*ast.IdentExpr)
	key, _ := field.Key.(*ast.StringExpr)
	if object == nil || object.Value != "redis" && object.Value != "server" || key == nil {
		return ""
	}
	return key.Value
}

func isCall(field string) bool { return field == "call" || field == "pcall" }
