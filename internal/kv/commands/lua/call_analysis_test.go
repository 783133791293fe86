package lua_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

func TestCommandsFindsStaticCalls(t *testing.T) {
	for text, names := range map[string]string{
		"return 1":                           "",
		"return server.call('GET', KEYS[1])": "GET",
		"return redis.call('GET', KEYS[1]) or redis.pcall(\"hget\", KEYS[2], 'f')":                         "GET hget",
		"local rcall = redis.call\nfor i = 1, #ARGV do rcall('LLEN', KEYS[1] .. ARGV[i]) end":              "LLEN",
		"local a, b = 1, redis.pcall; local function f(x) return b([[zcard]], x) end; return {f(KEYS[1])}": "zcard",
		"if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('SET', KEYS[1], 1) end":                     "EXISTS SET",
		"redis.log(redis.LOG_NOTICE, 'x') return redis.error_reply(redis.sha1hex(''))":                     "",
		"return #{(redis.call('get', 'k'))} .. redis.call('get', 'l')":                                     "get",
		"call = 1; return call": "",
	} {
		p, err := lua.Standard.Compile([]byte(text))
		require.NoError(t, err, text)
		got, known := p.Commands()
		require.True(t, known, text)
		require.Equal(t, names, strings.Join(got, " "), text)
	}
}

func TestCommandsUnknownForDynamicCalls(t *testing.T) {
	for _, text := range []string{
		"return redis.call(ARGV[1], KEYS[1])", "return redis.call('G' .. 'ET', KEYS[1])",
		"return redis['call']('GET', KEYS[1]), redis[ARGV[1]]('DEL', 'k')",
		"local r = redis; r.call('DEL', 'k')", "return pcall(redis.call, 'DEL', 'k')", "return _G.redis.call('DEL', 'k')",
		"return _G['red' .. 'is'].call('DEL', 'k')",
		"return getfenv().redis.call('DEL', 'k')", "return loadstring(ARGV[1])()", "return load(function() return nil end)", "setfenv(1, {})",
		"local c = redis.call; local d = c; d('DEL', 'k')", "local c = redis.call; return c(ARGV[1])", "local t = {redis.call}; t[1]('DEL', 'k')",
		"local c; c = redis.call; c('DEL', 'k')", "local c = redis.call; return pcall(c, 'DEL', 'k')", "return redis:call('DEL')",
		"local c = redis.call or 1; c('DEL', 'k')",
		"local function f(c) c('DEL', 'k') end f(redis.call)", "for _, c in pairs(redis) do c('DEL', 'k') end", "return redis.call()",
		"local c = redis.call; local function f() return c end; f()('DEL', 'k')",
	} {
		p, err := lua.Standard.Compile([]byte(text))
		require.NoError(t, err, text)
		_, known := p.Commands()
		require.False(t, known, text)
	}
}

func TestAnalysisFindsDeclaredKeys(t *testing.T) {
	single := func(_ string, areKeys []bool) bool { return len(areKeys) > 0 && areKeys[0] }
	for text, keeps := range map[string]bool{
		"return redis.call('GET', KEYS[1])":                                                        true,
		"local k, n = KEYS[1], ARGV[1]; redis.call('INCRBY', k, n) return redis.call('GET', k)":    true,
		"for i, k in ipairs(KEYS) do redis.call('INCR', k) end":                                    true,
		"for i = 1, #KEYS do redis.call('INCR', KEYS[i]) end":                                      true,
		"local k; k = KEYS[2]; return redis.call('DEL', k)":                                        false,
		"return redis.call('DEL', unpack(KEYS))":                                                   true,
		"return redis.call('GET', 'k')":                                                            false,
		"return redis.call('GET', KEYS[1] .. ':x')":                                                false,
		"return redis.call('GET', ARGV[1])":                                                        false,
		"local k = KEYS[1]; k = k .. ':x'; return redis.call('GET', k)":                            false,
		"local k = KEYS[1]; local function f(k) return redis.call('GET', k) end return f(ARGV[1])": false,
		"for k in pairs({a = 1}) do redis.call('GET', k) end":                                      false,
		"for k = 1, 2 do redis.call('GET', k) end":                                                 false,
		"KEYS[1] = 'other'; return redis.call('GET', KEYS[1])":                                     false,
		"local KEYS = ARGV; return redis.call('GET', KEYS[1])":                                     false,
		"return redis.call(ARGV[1], KEYS[1])":                                                      false,
	} {
		p, err := lua.Standard.Compile([]byte(text))
		require.NoError(t, err, text)
		require.Equal(t, keeps, p.AllCalls(single), text)
	}
}
