package lua_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// prelude is the start of each generated program. emit records values, and the program returns the record.
const prelude = `local out, calls = {}, 0
local function show(v, depth)
	if type(v) == 'table' and depth < 2 then
		local parts = {}
		for k, x in pairs(v) do parts[#parts + 1] = show(k, 2) .. '=' .. show(x, depth + 1) end
		table.sort(parts)
		return '{' .. table.concat(parts, ',') .. '}'
	elseif type(v) == 'number' then return v ~= v and 'nan' or v == 0 and '0' or tostring(v)
	elseif type(v) == 'string' or type(v) == 'boolean' then return tostring(v) end
	return type(v)
end
local function emit(...)
	calls = calls + 1
	if calls > 300 then error('enough', 0) end
	local parts = {...}
	for i = 1, select('#', ...) do parts[i] = show(parts[i], 0) end
	out[#out + 1] = table.concat(parts, ' ')
	return ...
end
local function none() end
local function upto(n, i) i = (i or 0) + 1 if i <= n then return i, -i end end
local meta = {
	__add = function(a, b) return (emit(1, a, b)) end, __unm = function() return 2 end, __mod = function() return 3 end,
	__concat = function(a, b) return (emit('c', a, b)) end, __call = function(self, ...) return emit(...) end,
	__index = function(t, k) return emit(k) end, __newindex = function(t, k, v) emit(k, v) end, __len = function() return 9 end,
	__lt = function() return emit(true) end, __eq = function() return emit(1) end,
}
local object, other = setmetatable({}, meta), setmetatable({}, meta)
local saved, total, shared = {}, 1
local function main(...)
`

const epilogue = `end
local ok, problem = pcall(main, 1, nil, 'x', false)
out[#out + 1] = show(problem, 0)
for i = 1, math.min(#saved, 20) do pcall(function() emit(saved[i](i)) end) end
return table.concat(out, '\n')`

// kind is the type of a generated variable. Respecting it lets most programs run to completion.
type kind int

const (
	anything kind = iota
	number
	list   // a table whose integer keys have no holes
	record // any table
	callable
	kinds
)

type name struct {
	text string
	kind kind
}

// generator writes random Lua programs that terminate and whose results do not depend on the order of table keys.
type generator struct {
	*rand.Rand
	names     []name // in scope
	depth     int
	varargs   bool
	inLoop    bool
	coroutine bool
}

func generate(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 1)), varargs: true}
	var filler string
	if g.chance(8) { // later constants no longer fit in an operand
		filler = "local _ = {" + g.join(260, ",", func() string { return fmt.Sprint(1000 + g.IntN(1e6)) }) + "}\n"
	}
	return prelude + filler + g.block(4+g.IntN(8)) + epilogue
}

func (g *generator) chance(oneIn int) bool { return g.IntN(oneIn) == 0 }

func (g *generator) pick(options ...string) string { return options[g.IntN(len(options))] }

func (g *generator) join(n int, separator string, part func() string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = part()
	}
	return strings.Join(parts, separator)
}

// variable returns a visible variable of one of the given kinds, or fallback if there is none.
func (g *generator) variable(fallback string, of ...kind) string {
	var candidates []string
	for i, n := range g.names {
		hidden := slices.ContainsFunc(g.names[i+1:], func(later name) bool { return later.text == n.text })
		if !hidden && slices.Contains(of, n.kind) {
			candidates = append(candidates, n.text)
		}
	}
	if len(candidates) == 0 {
		return fallback
	}
	return g.pick(candidates...)
}

// declare adds a variable, which often shadows another.
func (g *generator) declare(k kind) string {
	text := g.pick("a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "goto")
	g.names = append(g.names, name{text, k})
	return text
}

// expand replaces the placeholders of a template, from left to right.
func (g *generator) expand(template string) string {
	g.depth++
	defer func() { g.depth-- }()
	var out strings.Builder
	for {
		before, after, found := strings.Cut(template, "$")
		out.WriteString(before)
		if !found {
			return out.String()
		}
		out.WriteString(g.placeholder(after[0]))
		template = after[1:]
	}
}

func (g *generator) placeholder(letter byte) string {
	switch letter {
	case 'a':
		return g.expression(anything)
	case 'n':
		return g.expression(number)
	case 'f':
		return g.expression(callable)
	case 't':
		return g.expression(record)
	case 'A':
		return g.variable("shared", anything)
	case 'N':
		return g.variable("total", number)
	case 'L':
		return g.variable("({1})", list)
	case 'R':
		return g.variable("object", record)
	case 'F':
		return g.variable("emit", callable)
	case 'k':
		return g.pick("1", "2", "3", "'x'", "'y'", "true", "2.5", g.variable("4", number)+" % 5")
	case 'v':
		return g.values()
	case '.':
		if g.varargs {
			return "..."
		}
		return "none()"
	case 'b':
		return g.block(g.IntN(4))
	}
	panic("unknown placeholder " + string(letter))
}

func (g *generator) values() string {
	return g.join(1+g.IntN(3), ", ", func() string { return g.expression(anything) })
}

var expressions = [kinds][]string{
	anything: {
		"$a and $a", "$a or $a", "($a and $a)", "($a or $a)", "$a and $a or $a", "($a or $a) and $a", "not ($a)", "not $A",
		"$n", "$n < $n", "$n <= $n", "$n > $n", "$n >= $n", "($a) == ($a)", "($a) ~= $A", "$t", "$f", "$R.x", "$R[$k]", "$L[$k]",
		"$F($v)", "$F()", "($F($v))", "emit($v)", "none()", "$.", "($.)", "select(2, 0, $v)", "unpack($L, 1, 3)", "pcall($f, $v)",
		"type(($a)) .. 1 .. 'x'", "('abc'):sub(2)", "object($v)", "object .. 'x' .. 1", "object < other", "object == other",
		"object[$k]", "({m = function(self, ...) return ... end}):m($v)",
	},
	number: {
		"$n + $n", "$n - $n", "$n * $n", "($n + $n)", "($n) % 3", "($n) % -2.5", "$n / 4", "-($n)", "(($n) % 4) ^ 2", "#$L", "('7' + $n)",
		"($a and $n or $n)", "(emit($n))", "select('#', $v)", "(object + 1)", "-object", "object % 2", "#object",
		"$N + (function() $N = 5 return 1 end)()", "$N % (function() $N = 6 return 7 end)()",
	},
	list:   {"{}", "{$n}", "{$n, $n, $n}", "{$n; $n,}", "{emit($n, $n)}"},
	record: {"{}", "{$v}", "{x = $a, $v}", "{$a, y = $a, $a}", "{[$k] = $a, x = $a}", "{$v, [$k] = $a}", "{$., $a}", "{$a, $.}"},
}

func (g *generator) expression(k kind) string {
	leaf := g.depth > 7 || g.chance(3)
	switch {
	case k == callable && (leaf || g.depth > 5):
		return g.variable("emit", callable)
	case k == callable:
		return g.function()
	case k == anything && leaf:
		literal := g.pick("nil", "false", "true", "nil", "false", "1", "'s'", "ARGV[1]")
		return g.pick(literal, g.variable(literal, anything), g.variable(literal, anything, number, list, record))
	case k == number && leaf:
		literal := g.pick("0", "1", "2", "3", "-1", "0.5", "0x10", "1e3", "123456789012")
		return g.pick(literal, g.variable(literal, number))
	case k == record && g.chance(20): // around the size of a batch of items
		return "{" + strings.Repeat("1, ", 47+g.IntN(4)) + g.expand(g.pick("$v}", "$v, x = $a}", "x = $a, $.}"))
	case k == anything && g.chance(150): // the error's text must be the same too
		return g.expand(g.pick("$A.z", "$A + 1", "$A()", "#$A", "$A .. {}", "$A < 1", "-$A", "$R.z.z", "$R:z()", "$R + $R", "$L()"))
	}
	return g.expand(g.pick(expressions[k]...))
}

// function writes a function expression. It can call only functions that were declared before it.
func (g *generator) function() string {
	outer := *g
	var parameters []string
	for range g.IntN(4) {
		parameters = append(parameters, g.declare(anything))
	}
	g.inLoop, g.varargs = false, g.chance(3)
	start := "emit()\n" // limits the number of calls
	if g.varargs {
		parameters = append(parameters, "...")
		start = g.pick(start, "emit(arg)\n")
	}
	body := g.statements(g.IntN(3)) + g.expand(g.pick("", "return $v", "return $a", "return $F($v)", "return"))
	*g = outer
	return "function(" + strings.Join(parameters, ", ") + ") " + start + body + "\nend"
}

func (g *generator) statements(n int) string {
	var out strings.Builder
	for range n {
		out.WriteString(g.statement() + ";\n")
	}
	return out.String()
}

// block writes statements in a scope of their own, and records its variables at the end.
func (g *generator) block(n int) string {
	outer := len(g.names)
	text := g.statements(n)
	if len(g.names) > 0 && !g.chance(4) {
		text += "emit(" + g.join(3, ", ", func() string { return g.variable("0", anything, number, list, record) }) + ")\n"
	}
	g.names = g.names[:outer]
	return text
}

var simpleStatements = []string{
	"$A = $a", "$A = $a", "$A = $a and $a", "$A = $A or $a", "$N = $n", "$R.x = $a", "$R[$k] = $a", "$A, $A = $v", "$A, $R[$k], $A = $v",
	"$N, $N = $N, $N", "$R[$N % 3], $N = $a, $n", "$N, $R[$N % 3] = $n, $a", "$A = $v", "table.insert($L, $n)", "table.remove($L)",
	"emit($v)", "$F($v)", "saved[#saved + 1] = $f", "saved[#saved + 1] = function(n) $N = n return $N, $A end",
}

var compoundStatements = []string{
	"if $a then\n$bend", "if $a then\n$belse\n$bend", "if $a then\n$belseif $a then\n$belse\n$bend", "do\n$bend",
	"if $a then return $v end", "emit(pcall(function() error($k, 2) end))",
}

func (g *generator) statement() string {
	switch choice := g.IntN(20); {
	case choice < 6:
		return g.declaration()
	case choice < 13 || g.depth > 4:
		return g.expand(g.pick(simpleStatements...))
	case choice == 13 && g.inLoop:
		return g.expand("if $a then\nlocal z = $a saved[#saved + 1] = function() return z end do break end end")
	case choice == 13 && !g.coroutine:
		return g.resumption()
	case choice == 14 && g.coroutine:
		return g.expand(g.pick("emit(coroutine.yield($v))", "$A, $A = coroutine.yield($v)", "if $a then return coroutine.yield() end"))
	case choice < 17:
		return g.expand(g.pick(compoundStatements...))
	}
	return g.loop()
}

func (g *generator) declaration() string {
	if g.chance(3) {
		values := g.pick("", " = "+g.values())
		return "local " + g.join(1+g.IntN(3), ", ", func() string { return g.declare(anything) }) + values
	}
	k := kind(g.IntN(int(kinds)))
	value := g.expression(k)
	return "local " + g.declare(k) + " = " + value
}

func (g *generator) loop() string {
	outer := *g
	defer func() { *g = outer }()
	g.inLoop = true
	switch g.IntN(4) {
	case 0:
		bounds := g.expand(g.pick("1, 3", "3, 1, -1", "'1', 2", "1, 0", "0, 1, 0.5", "1, (emit(2, $a))", "1, $a and 2 or 3"))
		return "for " + g.declare(number) + " = " + bounds + g.expand(" do\n$bend")
	case 1:
		// Never more than three values: Lua 5.1 itself miscompiles those.
		values := g.expand(g.pick("ipairs({$n, $n})", "pairs({$n, $n})", "next, {$n, $n}", "upto, 2", "upto, 3, 1", "upto, 2, none()",
			"('ab'):gmatch('.')", "none"))
		return "for " + g.join(1+g.IntN(4), ", ", func() string { return g.declare(anything) }) + " in " + values + g.expand(" do\n$bend")
	case 2:
		return g.expand("do local n = 0 while $a do n = n + 1 if n > 2 then break end\n$bend end")
	}
	g.depth++
	return "do local n = 0 repeat n = n + 1\n" + g.statements(g.IntN(4)) + g.expand("until n > 2 or $a end")
}

// resumption runs a coroutine. It may yield anywhere, also where Lua forbids it.
func (g *generator) resumption() string {
	g.coroutine = true
	g.depth++
	body := g.function()
	g.depth--
	g.coroutine = false
	if g.chance(2) {
		return "do local co = coroutine.wrap(" + body + g.expand(") for n = 1, 3 do emit(pcall(co, $v)) end end")
	}
	return "do local co = coroutine.create(" + body +
		g.expand(") for n = 1, 3 do emit(coroutine.resume(co, $v)) emit(coroutine.status(co)) end end")
}
