package lua_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// values runs a chunk in the Standard dialect, and returns its results or its error as text.
func values(t *testing.T, m *lua.Machine, chunk string) string {
	t.Helper()
	const script = `local f, problem = loadstring(ARGV[1], '=chunk')
		if not f then return {ok = problem} end
		local function join(_, ...)
			local parts = {}
			for i = 1, select('#', ...) do parts[i] = tostring((select(i, ...))) end
			return table.concat(parts, ' ')
		end
		return {ok = join(pcall(f))}`
	reply := eval(t, m, lua.Standard, script, lua.Env{Args: [][]byte{[]byte(chunk)}})
	return strings.TrimSuffix(strings.TrimPrefix(reply, "+"), "\r\n")
}

func requireValues(t *testing.T, cases [][2]string) {
	t.Helper()
	m := lua.New()
	for _, c := range cases {
		assert.Equal(t, c[1], values(t, m, c[0]), c[0])
	}
}

func TestStatementSemantics(t *testing.T) {
	requireValues(t, [][2]string{
		{"local ttl = 60 ttl = ARGV[9] and tonumber(ARGV[9]) return ttl", "nil"},
		{"local ok, t = true, {x = false} ok = ok and t.x and 1 return ok", "false"},
		{"local t, n = {'a', 'b', 'c', 'd'}, 0 for _, v in next, t do n = n + 1 end return n", "4"},
		{"local n = 0 for _ in next, {1, 2}, nil, 'ignored' do n = n + 1 end return n", "2"},
		{"for _, v in ipairs({1, 2}) do if false then local x end end return 1", "1"},
		{"local function f(...) local a, b = 1, 2 a = ... return a, b end return f(7)", "7 2"},
		{"local function f(a, b) b = tostring(a) .. b return a, b end return f(1, 2)", "1 12"},
		{"local t, i = {}, 1 t[i], i = 'x', 2 return t[1], i", "x 2"},
		{"local a, b = -4, 2^63 return a % 2, b * 3 % 1000000007", "0 873517056"},
		{"local f for i = 1, 2 do do local x = i f = function() return x end break end end local a, b, c, d, e = 0, 0, 0, 0, 0 return f()", "1"},
		{"return #setmetatable({1}, {__len = function() return 5 end})", "1"},
		{"local t = setmetatable({}, {__newindex = function() error('no', 2) end}) local k = 1\nt[k] = 1", "chunk:2: no"},
		{"do local a end local t = {} t()", "chunk:1: attempt to call local 't' (a table value)"},
		{"local t = {} t[42] = 'x' table.insert(t, 'y') return #t, t[1], unpack(t)", "1 y y"},
		{"local t = {} for i = 9, 1, -1 do t[i] = i end table.remove(t, 1) table.insert(t, 2, 0) return table.concat(t)", "203456789"},
		{"local t = {1, 2, 3} t[9] = 9 table.remove(t, 1) table.insert(t, 1, 0) return table.concat(t), t[9], table.maxn(t)", "023 9 9"},
		{"local t, n = {x = 1}, 0 t[5] = 1 t.y = 1 for k in pairs(t) do n = n + 1 end return n", "3"},
	})
}

func TestGotoAsIdentifierAndStatement(t *testing.T) {
	requireValues(t, [][2]string{
		{"local goto = 1 return goto", "1"},
		{"local t = {goto = 1} t.goto = t.goto + 1 function t:m() return self.goto end return t:m(), next(t), 'goto'", "2 goto goto"},
		{"local goto x = 1", "chunk:1: Attempt to modify a readonly table"},
		{"local goto return goto.x", "chunk:1: attempt to index local 'goto' (a nil value)"},
		{"local a, goto = 1, 2 a = goto a = a + goto return a --[=not long", "4"},
		{"return\f1\v", "1"},
		{"local n = 0 for i = 1, 4 do if i % 2 == 0 then goto continue end local x = i n = n + x ::continue:: end return n", "4"},
		{"local t, i = {}, 0 ::top:: local x = i t[#t + 1] = function() return x end i = i + 1 if i < 2 then goto top end return t[1](), t[2]()",
			"0 1"},
		{"goto on local x ::on:: return x", "chunk:1: <goto on> jumps into the scope of local 'x'"},
		{"do ::inner:: end goto inner", "chunk:1: no visible label 'inner' for <goto>"},
	})
}

func TestCoroutines(t *testing.T) {
	const boundary = "attempt to yield across metamethod/C-call boundary"
	requireValues(t, [][2]string{
		{"local s = '' for i in coroutine.wrap(function() for i = 1, 3 do coroutine.yield(i) end end) do s = s .. i end return s", "123"},
		{"local f = coroutine.wrap(function(a) local b, c = coroutine.yield(a) return b, c end) return f(1), f(2)", "1 2 nil"},
		{"return coroutine.wrap(function() return redis.call('get', 'k')[2] end)()", "k"},
		{"local f = coroutine.wrap(function() end) f() f()", "chunk:1: cannot resume dead coroutine"},
		{"local c c = coroutine.create(function() return coroutine.resume(c) end) return coroutine.resume(c)",
			"true false cannot resume running coroutine"},
		{"local c c = coroutine.wrap(function() local me = coroutine.running() " +
			"return coroutine.wrap(function() return coroutine.status(me) end)() end) return c(), coroutine.running()", "normal nil"},
		{"coroutine.yield()", boundary},
		{"return coroutine.wrap(function() return pcall(coroutine.yield) end)()", "false " + boundary},
		{"return coroutine.resume(coroutine.create(function() table.sort({1, 2}, coroutine.yield) end))", "false " + boundary},
		{"local function f() return coroutine.wrap(f)() end return (select(2, pcall(f))):match('C stack overflow')", "C stack overflow"},
		{"local function f() return 1 + f() end return coroutine.resume(coroutine.create(f))", "false chunk:1: stack overflow"},
	})
}

func TestCoroutinesAreLimitedAndEndWithTheScript(t *testing.T) {
	const suspended = "local co = coroutine.create(function() local s = string.rep('x', 100) coroutine.yield() end) coroutine.resume(co) "
	m, goroutines := lua.New(), runtime.NumGoroutine()
	require.Equal(t, ":1\r\n", eval(t, m, lua.Standard, "local kept = coroutine.wrap(function() coroutine.yield() return 1 end) kept() "+
		"for i = 1, 500 do "+suspended+"end return kept()", lua.Env{Bytes: 4 << 20}), "abandoned coroutines are collected, others are not")
	require.Contains(t, eval(t, m, lua.Standard, "local t = {} for i = 1, 500 do "+suspended+"t[i] = co end", lua.Env{Bytes: 4 << 20}),
		"needs more than 4 MiB")
	require.Contains(t, eval(t, m, lua.Standard, "local t = {} for i = 1, 20 do t[i] = coroutine.wrap(function() "+
		"local s = string.rep('x', 1e6) .. i coroutine.yield() end) t[i]() end", lua.Env{Bytes: 4 << 20}), "needs more than 4 MiB")
	require.Contains(t, eval(t, m, lua.Standard, suspended+"return coroutine.resume(coroutine.create(function() while true do end end))",
		lua.Env{Steps: 100_000}), "stopped after 100000 steps")
	for deadline := time.Now().Add(time.Minute); runtime.NumGoroutine() > goroutines; runtime.Gosched() {
		require.True(t, time.Now().Before(deadline), "coroutine goroutines leaked")
	}
}

func TestClockDependsOnlyOnSteps(t *testing.T) {
	const script = "local start, n = os.clock(), 0 while os.clock() - start < 0.001 do n = n + 1 end return n"
	first := eval(t, lua.New(), lua.Standard, script, lua.Env{})
	require.Regexp(t, `^:[1-9]\d{3}\r\n$`, first)
	require.Equal(t, first, eval(t, lua.New(), lua.Standard, script, lua.Env{Seed: 9}))
}

func TestDecodedArraysCanStayArrays(t *testing.T) {
	requireValues(t, [][2]string{
		{`cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('{"a":[],"b":{},"c":[[1]]}'))`, `{"a":[],"b":{},"c":[[1]]}`},
		{`return cjson.encode(cjson.decode('[]')), cjson.decode_array_with_array_mt()`, "{} false"},
		{`cjson.decode_array_with_array_mt(true) getmetatable(cjson.decode('[]')).x = 1`, "chunk:1: Attempt to modify a readonly table"},
	})
}

// With a search through all earlier constants, the first script alone would take minutes.
func TestLargeScriptsCompile(t *testing.T) {
	var constants strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&constants, "'s%d',", i)
	}
	m := lua.New()
	run := func(source string) string { return eval(t, m, lua.Standard, source, lua.Env{}) }
	require.Equal(t, "*2\r\n:100000\r\n$6\r\nS99999\r\n", run("local t = {"+constants.String()+"} t.last = t[#t] return {#t, t.last:upper()}"))
	require.Equal(t, ":100000\r\n", run("local x = 0 "+strings.Repeat("x=x+1 ", 100_000)+"return x"))
	for source, problem := range map[string]string{
		strings.Repeat("local x ", 201):                                   "more than 200 local variables",
		"type(" + strings.Repeat("1,", 250) + "1)":                        "too complex",
		"local x while x do " + strings.Repeat("x=x+1 ", 140_000) + "end": "control structure too long",
		"return " + strings.Repeat("1+", 10_000) + "1":                    "too many syntax levels",
	} {
		require.Contains(t, run(source), problem)
	}
}

func TestAFailingErrorHandlerIsCalledAgain(t *testing.T) {
	requireValues(t, [][2]string{
		{"return xpcall(error, function() error('b') end)", "false error in error handling"},
		{"return xpcall(error, nil)", "false error in error handling"},
		{"return xpcall(function() error('a', 0) end, function(e) if #e < 3 then error(e .. 'b', 0) end return e end)", "false abb"},
	})
	const script = "return select(2, xpcall(error, function() error('b', 0) end))"
	require.Equal(t, "$1\r\nb\r\n", eval(t, lua.New(), lua.Legacy, script, lua.Env{}))
}
