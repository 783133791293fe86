package lua_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

func TestMemoryCountsWhateverHoldsIt(t *testing.T) {
	const start = "local k, s = {}, string.rep('x', 1e5) "
	for name, script := range map[string]string{
		"deleted fields":    "for i = 1, 100 do local key = s .. i k[key] = 1 k[key] = nil end",
		"printed addresses": "for i = 1, 100 do tostring({s .. i}) end",
		"iterators":         "for i = 1, 100 do k[i] = (s .. i):gmatch('x') end",
		"error replies":     "for i = 1, 100 do k[i] = redis.error_reply(s .. i) end",
		"unused fields":     "for i = 1, 3000 do k[i] = {" + strings.Repeat("a = nil, ", 100) + "} end",
		"unused elements":   "local function f(...) return arg end for i = 1, 100 do k[i] = f(unpack({}, 1, 7000)) end",
		"a format":          "for i = 1, 100 do k[i] = s end local _ = string.format(string.rep('%s', 100) .. '%z', unpack(k))",
		"a struct":          "for i = 1, 100 do k[i] = s end local _ = struct.pack(string.rep('c0', 100), unpack(k))",
		"a replacement":     "s:gsub('.+', string.rep('%0', 100) .. '%9')",
		"escapes":           "cjson.encode({string.rep('\\1', 1e6), tostring})",
		"a list being sorted": `local function sort(n)
			local t = {s .. n, s}
			table.sort(t, function() t[1] = nil return n > 0 and sort(n - 1) end)
		end sort(100)`,
		"grown coroutines": `local function deep(n, ...) if n > 0 then deep(n - 1, ...) end end
			for i = 1, 20 do k[i] = coroutine.wrap(function() deep(5, unpack({}, 1, 7000)) coroutine.yield() end) k[i]() end`,
	} {
		got := eval(t, lua.New(), lua.Standard, start+script, lua.Env{Bytes: 4 << 20, CountsAll: true})
		require.Contains(t, got, "-ERR Script stopped because it needs more than 4 MiB of memory", name)
	}
}

func TestMemoryThatDoesNotCountIsFreed(t *testing.T) {
	for name, loop := range map[string]string{
		"equal strings":   "k[i] = string.rep('x', 1e6)",
		"equal keys":      "k[i] = {[string.rep('x', 1e6)] = 1}",
		"equal upvalues":  "local s = string.rep('x', 1e6) k[i] = function() return s end",
		"dead coroutines": "k[i] = coroutine.create(function() error({string.rep('x', 1e6) .. i}) end) coroutine.resume(k[i])",
		"chunk names":     "k[i] = loadstring('return', '=' .. i .. string.rep('x', 1e6))",
	} {
		var heap []int64
		env := lua.Env{Bytes: 8 << 20, CountsAll: true, Call: func(_ [][]byte, reply *command.Reply) int64 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			heap = append(heap, int64(stats.HeapAlloc))
			reply.OK()
			return 0
		}}
		script := "local k = {} redis.call('ping') for i = 1, 100 do " + loop + " end redis.call('ping') return #k"
		require.Equal(t, ":100\r\n", eval(t, lua.New(), lua.Standard, script, env), name)
		require.Less(t, heap[1]-heap[0], int64(20<<20), name)
	}
}

func TestWorkCountsByTheSizeOfItsOperands(t *testing.T) {
	const start = `local s, same, digits = string.rep('x', 1e6), string.rep('x', 1e6), string.rep('1', 1e5)
		local t, chain, sparse, holes, set = {}, {}, {}, {}, '[' .. string.rep('a', 1e5) .. 'x]'
		for i = 1, 98 do chain = setmetatable({}, {__index = chain}) end
		for i = 1, 1000 do sparse[i * 100] = 1 end
		for i = 1, 20000 do t[-i] = 1 end
		for i = 1, 19999 do t[-i] = i == 15000 or nil end `
	steps := func(work string) int64 {
		m := lua.New()
		require.Equal(t, ":1\r\n", eval(t, m, lua.Standard, start+"do "+work+" end return 1", lua.Env{CountsAll: true}), work)
		return m.Steps()
	}
	idle := steps("")
	for work, least := range map[string]int64{
		"local _ = t[s]": 5000, "t[s] = 1": 5000, "rawget(t, s)": 5000, "local _ = s == same": 5000, "local _ = s < same": 5000,
		"pcall(error, s)": 5000, "pcall(assert, false, s)": 5000, "redis.sha1hex(s)": 5000, "string.format('%.1s', s)": 5000,
		"tonumber(digits)": 5000, "local _ = digits + 1": 5000, "tonumber(digits, 16)": 5000, "collectgarbage('count')": 2000,
		"string.find('xxx', set .. '+$')": 10000, "s:byte(1, 7999)": 900, "local _ = chain.missing": 90, "local _ = #sparse": 40,
		"unpack(sparse, 1, 5000)": 5000, "next(t) next(t, -15000) next(t, -15000)": 1500,
	} {
		require.Greater(t, steps(work)-idle, least, work)
	}
	for _, work := range []string{"s:sub(5, 9)", "s:byte(7)", "s:len()", "s:find('x', 1, true)", "s:match('^x')", "struct.unpack('b', s)"} {
		require.Less(t, steps(work)-idle, int64(30), work)
	}
}

func TestOrdinaryUsesOfTablesTakeLinearSteps(t *testing.T) {
	for name, script := range map[string]string{
		"a window":          "for i = 1, n do t[i] = i t[i - 5] = nil for _ in pairs(t) do end end",
		"a window of names": "t.first = 1 for i = 1, n do t['k' .. i] = i t['k' .. i - 5] = nil for _ in pairs(t) do end end",
		"emptying a list":   "for i = 1, n do t[i] = 1 end while next(t) do t[next(t)] = nil end",
		"emptying a set":    "for i = 1, n do t['k' .. i] = 1 end while next(t) do t[next(t)] = nil end",
		"a range of IDs":    "for i = 1, n do t[2^20 - 100 + i] = 1 end",
		"a list and an ID":  "t[999999] = 1 for i = 1, n do t[#t + 1] = 1 end",
		"splitting a text":  "local s, at = string.rep('some text,', n), 0 while at do at = s:find(',', at + 1, true) end",
	} {
		const n = 20_000
		got := eval(t, lua.New(), lua.Standard, "local t, n = {}, 20000 "+script+" return 1", lua.Env{Steps: 100 * n, CountsAll: true})
		require.Equal(t, ":1\r\n", got, name)
	}
}

func TestFunctionTakesTheSameStepsOnNewAndUsedMachines(t *testing.T) {
	const deepTopLevel = "local function deep(n) return n > 0 and 1 + deep(n - 1) or 0 end deep(10)"
	p := compileLibrary(t, lua.Standard, deepTopLevel, "for i = 1, 10000 do end return gcinfo()")
	env := lua.Env{Bytes: 100_000, CountsAll: true}
	used := lua.New()
	eval(t, used, lua.Standard, "return 1", env)
	for range 2 {
		require.Equal(t, callFunction(lua.New(), p, env), callFunction(used, p, env))
	}
}
