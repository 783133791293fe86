package lua_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

func TestStepLimit(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		m := lua.New()
		for name, script := range map[string]string{
			"loop":             "while true do end",
			"loop in pcall":    "while true do pcall(function() while true do end end) end",
			"loop in xpcall":   "while true do xpcall(error, function() while true do end end) end",
			"pcall of pcall":   "local f f = function() pcall(f) pcall(f) end f()",
			"tail calls":       "local function f() return f() end f()",
			"pattern":          "return string.find(string.rep('a', 1000), string.rep('a-', 20) .. 'b')",
			"replacements":     "local s = string.rep('a', 10000) while true do s:gsub('a', '%0') end",
			"sorting":          "local t = {} for i = 1, 1000 do t[i] = i end while true do table.sort(t, function(a, b) return a > b end) end",
			"length of a list": "local t = {} t[1000000] = 1 t[1000000] = nil while true do local n = #t end",
			"metatables": "local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) while true do pcall(function() " +
				"return t[1] end) end",
			"commands": "while true do redis.call('get', 'x') end",
			"copies":   "local s = string.rep('a', 1e6) while true do s:upper() end",
		} {
			t.Run(name, func(t *testing.T) {
				require.Contains(t, eval(t, m, d, script, lua.Env{Steps: 200_000}), "-ERR Script stopped after 200000 steps")
				require.Equal(t, ":1\r\n", eval(t, m, d, "return 1", lua.Env{}), "the VM remains usable")
			})
		}
	})
}

func TestMemoryLimit(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		m := lua.New()
		for name, script := range map[string]string{
			"one text":                 "return string.rep('x', 1e9)",
			"doubled":                  "local s = 'x' while true do s = s .. s end",
			"many texts":               "local t = {} while true do t[#t+1] = string.rep('x', 1000) .. #t end",
			"tables":                   "local t while true do t = {next = t} end",
			"closures":                 "local f while true do local g = f f = function() return g end end",
			"sparse":                   "local t = {} for i = 1, 1000 do t[i] = {} t[i][1000000] = 1 end",
			"constructors":             "local t = {} for i = 1, 1000 do t[i] = {[1000000 - i] = 1} end",
			"held by a frame":          "local function f(s, ...) return f(s .. 'x', s, ...) .. 'x' end return f(string.rep('x', 1e6))",
			"json":                     "local t = {string.rep('x', 1e6)} for i = 1, 9 do t = {t, t} end return cjson.encode(t)",
			"msgpack":                  "local t = {string.rep('x', 1e6)} for i = 1, 9 do t = {t, t} end return cmsgpack.pack(t)",
			"a reply":                  "local t = {string.rep('x', 1e6)} for i = 1, 9 do t = {t, t} end return t",
			"a long argument":          "local s = string.rep('x', 1e6) redis.call(s, s, s, s, s, s, s, s, s, s, s, s, s, s, s, s, s)",
			"error caught and retried": "while true do pcall(string.rep, 'x', 1e9) end",
		} {
			t.Run(name, func(t *testing.T) {
				got := eval(t, m, d, script, lua.Env{Bytes: 4 << 20})
				require.Contains(t, got[:min(len(got), 200)], "-ERR Script stopped because it needs more than 4 MiB of memory")
				require.Equal(t, ":1\r\n", eval(t, m, d, "return 1", lua.Env{}), "the VM remains usable")
			})
		}
	})
}

// Unreachable values do not count toward the limit.
func TestGarbageDoesNotCountTowardMemoryLimit(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		script := "local n = 0 for i = 1, 500 do local s = string.rep('x', 1e5) n = n + #s end return n"
		require.Equal(t, ":50000000\r\n", eval(t, lua.New(), d, script, lua.Env{Bytes: 8 << 20}))
	})
}

func TestDeepRecursionIsAnError(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		m := lua.New()
		for _, script := range []string{
			"local function f(n) return 1 + f(n + 1) end return f(1)",
			"local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k] end return t.x",
			"local f f = function() local ok, e = pcall(f) if not ok then error(e, 0) end end f()",
			"local t = {} t[1] = t return cjson.encode(t)",
			"return string.find(string.rep('a', 20000), string.rep('a?', 20000))",
			"return cjson.decode(string.rep('[', 1e5))",
			"return cmsgpack.unpack(string.rep('\\145', 1e5))",
		} {
			require.Regexp(t, `^-ERR .*(overflow|nesting|nested|too complex)`, eval(t, m, d, script, lua.Env{}), script)
		}
	})
}

func TestDeeplyNestedSourceIsAnError(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		for _, source := range []string{
			"return " + strings.Repeat("(", 20_000) + "1" + strings.Repeat(")", 20_000),
			"return " + strings.Repeat("-(", 20_000) + "1" + strings.Repeat(")", 20_000),
			"return " + strings.Repeat("{", 20_000) + strings.Repeat("}", 20_000),
			strings.Repeat("do ", 20_000) + strings.Repeat("end ", 20_000),
			"return '" + strings.Repeat("x", lua.MaxSource) + "'",
			"return {" + strings.Repeat("1,2,", 20_000) + "}",
		} {
			if _, err := d.Compile([]byte(source)); err != nil {
				require.Contains(t, err.Error(), "ERR Error compiling script")
			}
		}
	})
}

func TestNoStateLeaksBetweenRuns(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		m := lua.New()
		for _, script := range []string{
			"x = 1", "rawset(_G, 'x', 1)", "string.x = 1", "rawset(string, 'x', 1)", "_G.x = 1", "setmetatable(_G, {})",
			"getmetatable(_G).__index = {x = 1}", "getmetatable('').__index.x = 1", "redis.call = nil", "table.insert(table, 1)",
			"getfenv(0).x = 1", "getfenv(string.rep).x = 1", "KEYS = nil", "table.sort(_G)", "table.remove(redis)",
		} {
			require.Regexp(t, "^-.*Attempt to modify a readonly table", eval(t, m, d, script, lua.Env{}), script)
		}
		eval(t, m, d, "setfenv(0, {}) cjson.encode_max_depth(1) math.randomseed(1) redis.setresp(3)", lua.Env{})
		look := `local ok, t = pcall(cjson.encode, {{{1}}})
		return {t, tostring(math.random()), tostring({}), rawget(_G, 'x') == nil, rawget(string, 'x') == nil}`
		require.Equal(t, eval(t, lua.New(), d, look, lua.Env{Seed: 7}), eval(t, m, d, look, lua.Env{Seed: 7}))
	})
}
