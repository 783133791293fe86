package width

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// sources has the scripts by name. Those for applications follow the patterns of rate limiters, locks and job queues.
var sources = map[string]string{
	"one":  `return 1`,
	"get":  `return redis.call('GET', KEYS[1])`,
	"incr": `return redis.call('INCR', KEYS[1])`,
	"window": `
		redis.call('SET', KEYS[1], 0, 'EX', ARGV[2], 'NX')
		local used = redis.call('INCRBY', KEYS[1], ARGV[1])
		return {used, redis.call('PTTL', KEYS[1])}`,
	"bucket": `
		local rate, size, time = tonumber(ARGV[1]), tonumber(ARGV[2]), redis.call('TIME')
		local now = time[1] + time[2] / 1e6
		local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
		local tokens = math.min(size, (tonumber(state[1]) or size) + math.max(0, now - (tonumber(state[2]) or now)) * rate)
		local allowed = tokens >= 1
		redis.call('HSET', KEYS[1], 'tokens', allowed and tokens - 1 or tokens, 'at', now)
		redis.call('EXPIRE', KEYS[1], math.ceil(size / rate))
		return {allowed and 1 or 0, math.floor(tokens)}`,
	"sliding": `
		redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[1] - 100)
		if redis.call('ZCARD', KEYS[1]) >= 1000 then return 0 end
		redis.call('ZADD', KEYS[1], ARGV[1], ARGV[1])
		return redis.call('PEXPIRE', KEYS[1], 60000)`,
	"lock": `
		for _, key in ipairs(KEYS) do
			if redis.call('EXISTS', key) == 1 then return 0 end
		end
		for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'PX', 30000) end
		return #KEYS`,
	"unlock": `
		if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
		return 0`,
	"job": `
		local id = redis.call('INCR', KEYS[1])
		local job, options = KEYS[1] .. ':' .. id, cjson.decode(ARGV[1])
		redis.call('HSET', job, 'data', ARGV[2], 'options', cmsgpack.pack(options), 'priority', options.priority)
		redis.call('LPUSH', KEYS[2], id)
		redis.call('XADD', KEYS[3], 'MAXLEN', '~', 1000, '*', 'event', 'added', 'id', id)
		local fields = redis.call('HGETALL', KEYS[1] .. ':' .. redis.call('RPOP', KEYS[2]))
		redis.call('DEL', job)
		return fields`,

	"arithmetic": `local x = 0 for i = 1, ARGV[1] do x = (x + i * 3) % 1000 end return x`,
	"calls":      `local function f(a, b) return a + b end local x = 0 for i = 1, ARGV[1] do x = f(x, i) end return x`,
	"array":      `local t, x = {}, 0 for i = 1, ARGV[1] do t[#t + 1] = i end for _, v in ipairs(t) do x = x + v end return x`,
	"map":        `local t, x = {}, 0 for i = 1, ARGV[1] do t['k' .. i] = i end for _, v in pairs(t) do x = x + v end return x`,
	"tables":     `local t for i = 1, ARGV[1] do t = {id = i, name = 'a'} end return t.id`,
	"sort":       `local t = {} for i = 1, ARGV[1] do t[i] = i * 7919 % 1009 end table.sort(t, function(a, b) return a > b end) return t[1]`,
	"strings":    `local t = {} for i = 1, ARGV[1] do t[i] = string.format('%d:%s', i, ('ab'):upper()) end return #table.concat(t, ',')`,
	"patterns":   `local n = 0 for w in string.gmatch(string.rep('ab:12 ', ARGV[1]), '(%a+):%d+') do n = n + #w:gsub('a', 'x') end return n`,
	"math":       `local x = 0 for i = 1, ARGV[1] do x = x + math.log(i) + math.exp(-i / 100) + i ^ 0.3 + math.sqrt(i) end return x`,
	"cjson":      `local t = {} for i = 1, ARGV[1] do t[i] = {id = i, name = 'a'} end return #cjson.decode(cjson.encode(t))`,
	"cmsgpack":   `local t = {} for i = 1, ARGV[1] do t[i] = {id = i, name = 'a'} end return #cmsgpack.unpack(cmsgpack.pack(t))`,
	"bits":       `local x = 0 for i = 1, ARGV[1] do x = bit.bxor(x, struct.unpack('>I4', struct.pack('>I4', i))) end return x`,
	"sha1":       `local s = '' for i = 1, ARGV[1] do s = redis.sha1hex(s) end return s`,
	"commands":   `for i = 1, ARGV[1] do redis.call('HSET', KEYS[1], i, redis.call('HLEN', KEYS[1])) end return redis.call('DEL', KEYS[1])`,
}

func loadScripts(int) (commands [][]string) {
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		commands = append(commands, []string{"SCRIPT", "LOAD", sources[name]})
	}
	return commands
}

var scriptCases = []Case{
	"EVALSHA <sha:one> 0", "EVALSHA <sha:get> 1 <k>", "EVALSHA_RO <sha:get> 1 <k>", "EVALSHA <sha:incr> 1 <k>", "EVAL <lua:incr> 1 <k>",
	"EVAL_RO <lua:get> 1 <k>", "EVALSHA <sha:window> 1 <k> 1 60", "EVALSHA <sha:bucket> 1 <k>:bucket 10 100",
	"EVAL <lua:bucket> 1 <k>:bucket 10 100", "EVALSHA <sha:sliding> 1 <d> <u>",
	"EVALSHA <sha:lock> 1 <d> <u> ; EVALSHA <sha:unlock> 1 <d> <u>", runJob, "MULTI ; " + runJob + " ; EXEC",
	"SCRIPT EXISTS <sha:one>", "SCRIPT LOAD <lua:job>",
}

const runJob Case = `EVALSHA <sha:job> 3 <d> <d>:wait <d>:events {"priority":1,"attempts":3} <w>`

var luaCases = func() (cases []Case) {
	for name := range strings.FieldsSeq("arithmetic calls array map tables sort strings patterns math cjson cmsgpack bits sha1 commands") {
		cases = append(cases, Case("EVALSHA <sha:"+name+"> 1 <d> <n>"))
	}
	return cases
}()

// loadLibrary loads a library with that many pairs of functions.
func loadLibrary(functions int) [][]string {
	source := "#!lua name=library\n"
	for i := range functions {
		source += fmt.Sprintf(`
			redis.register_function('incr%d', function(keys) return redis.call('INCR', keys[1]) end)
			redis.register_function{
				function_name = 'get%[1]d', callback = function(keys) return redis.call('GET', keys[1]) end, flags = {'no-writes'},
			}`, i)
	}
	return [][]string{{"FUNCTION", "LOAD", "REPLACE", source}}
}

var functionCases = []Case{"FCALL incr<i> 1 <k>", "FCALL_RO get<i> 1 <k>", "FUNCTION LIST"}
