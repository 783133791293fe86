package lua_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// callFunction returns the reply and the steps of the function f.
func callFunction(m *lua.Machine, library *lua.Program, env lua.Env) string {
	var reply command.Reply
	_ = m.CallFunction(library, "f", &env, &reply) // the reply says if it was stopped
	return fmt.Sprint(string(reply.Buf), m.Steps())
}

func compileLibrary(t *testing.T, d lua.Dialect, variables, body string) *lua.Program {
	p, err := d.CompileLibrary(fmt.Appendf(nil, "#!lua name=l\n%s\nredis.register_function('f', function() %s end)", variables, body))
	require.NoError(t, err)
	return p
}

func TestFunctionRunsAlikeOnANewAndOnAUsedMachine(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		for _, library := range [][2]string{
			{"local n = 1", "n = n + 1 return n"},
			{"local n = 1", "n = n + 1 error(n)"},
			{"local n = 1 local function add() n = n + 1 return n end", "return add() + add()"},
			{"local n = 1 local function add() n = n + 1 end", "pcall(add) coroutine.wrap(add)() return n"},
			{"local t", "t = t or {} t[#t + 1] = 1 return #t"},
			{"local t = {}", "t[#t + 1] = 1 return #t"},
			{"local t = {} local function get() return t end", "get()[#t + 1] = 1 return #t"},
			{"local t = {1, 2, 3, a = {n = 1}}", "t.a.n = t.a.n + 1 table.remove(t, 1) t.b = t.a t.a = nil return cjson.encode(t)"},
			{"local t = {} t.self = t t[t] = {0}", "t[t][1] = t[t][1] + 1 return t.self[t][1]"},
			{"local t = {[404] = 1, [3] = 2}", "local before = #t .. next(t) for i = 1, 9 do t[i] = 1 end t[404] = nil return before .. #t"},
			{"local t = {1, nil, 3}", "local before = #t t[2] = 2 table.insert(t, 1, 0) t[9] = 1 return before .. #t"},
			{"local t = {}", "local before = t.x setmetatable(t, {__index = {x = 1}}) return before"},
			{"local t = {} for i = 1, 99 do t['k' .. i] = i end for i = 1, 90 do t['k' .. i] = nil end", "t[next(t)] = nil return (next(t))"},
			{"local M, n = {}, 0 function M.add() n = n + 1 return n end", "local got = M.add() M.add = nil return got"},
			{"local word = ('a b c'):gmatch('%a')", "return word()"},
			{"local function get() return pcall end", "local before = type(get()) setfenv(get, {}) return before"},
			{"local function again(n) return n > 0 and again(n - 1) or 7 % 4 end", "return again(3)"},
			{"local text = ('x'):rep(30000)", "local t = {} for i = 1, 3000 do t[i] = text:sub(1, 900) .. i end return #t"},
		} {
			p, used := compileLibrary(t, d, library[0], library[1]), lua.New()
			for _, env := range []lua.Env{{}, {}, {Bytes: 1 << 20}, {}, {Bytes: 20_000}, {}, {Steps: 3}, {}, {Steps: 500}, {CountsAll: true}} {
				require.Equal(t, callFunction(lua.New(), p, env), callFunction(used, p, env), "%q", library)
			}
		}
	})
}

func TestFunctionDoesNotAllocateForTheRestOfItsLibrary(t *testing.T) {
	allocations := func(others int) float64 {
		p := compileLibrary(t, lua.Standard, "local t = {n = 1}\n"+strings.Repeat("do local function other() end end\n", others), "return t.n")
		m := lua.New()
		return testing.AllocsPerRun(10, func() { callFunction(m, p, lua.Env{}) })
	}
	require.InDelta(t, allocations(0), allocations(500), 2)
}
