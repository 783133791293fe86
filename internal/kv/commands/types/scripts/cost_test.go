package scripts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

func TestCommandsCostWhatTheyVisitExceptInOldLogEntries(t *testing.T) {
	const fill = `for i = 1, 40000 do
		redis.call('rpush', 'l', i) redis.call('hset', 'h', i, i) redis.call('zadd', 'z', i, i) redis.call('xadd', 'x', i .. '-0', 'f', i)
	end redis.call('setrange', 's', 40000, 'x') return 1`
	c := catalogtest.NewContext()
	require.Equal(t, ":1", evalInFormat(c, formats.ProportionalSteps, "", fill))
	repeated := func(format int, call string) string {
		return evalInFormat(c, format, "", "for i = 1, 4000 do redis.call("+call+") end return 1")
	}
	for _, call := range []string{
		`'rpoplpush', 'l', 'l'`, `'lrange', 'l', i, i + 5`, `'zrangebyscore', 'z', 0, '+inf', 'limit', i, 1`, `'getrange', 's', i, i`,
		`'hscan', 'h', 0, 'match', 'count', 'count', 20`, `'xrange', 'x', i, '+', 'count', 1`, `'ltrim', 'l', 1, -1`,
		`'zremrangebyrank', 'z', 0, 0`,
	} {
		require.Contains(t, repeated(formats.ProportionalSteps-1, call), "Script stopped after", call)
		require.Equal(t, ":1", repeated(formats.ProportionalSteps, call), call)
	}
	for _, call := range []string{`'lpos', 'l', 'none'`, `'hscan', 'h', 0, 'match', 'none', 'count', 100000`} {
		require.Contains(t, repeated(formats.ProportionalSteps, call), "Script stopped after", call)
	}
}

func TestScriptsKnowDocumentsExceptInOldLogEntries(t *testing.T) {
	const script = `redis.call('json.set', 'k', '$', '{"a":1}') return redis.call('json.numincrby', 'k', '$.a', 2)`
	c := catalogtest.NewContext()
	require.Contains(t, evalInFormat(c, formats.Documents-1, "", script), "Unknown Redis command")
	require.Equal(t, "$3\r\n[3]", evalInFormat(c, formats.Documents, "", script))
	require.Contains(t, evalInFormat(c, formats.Documents-1, "", "return redis.call('restore', 'c', 0, redis.call('dump', 'k'))"), "Bad data")
}

func TestScriptsPayForTheirPaths(t *testing.T) {
	// Each match counts with its size, so this path does much work in little time.
	const fill = `redis.call('json.set', 'k', '$', '["' .. string.rep('x', 8000) .. '"]')
		local path = '$[0' .. string.rep(',0', 1000) .. ']' `
	for script, want := range map[string]string{
		`for i = 1, 30 do redis.call('json.type', 'k', path) end return 1`:                                            ":1",
		`for i = 1, 100 do redis.call('json.type', 'k', path) end return 1`:                                           "Script stopped after",
		`for i = 1, 100 do redis.pcall('json.arrappend', 'k', path, '"' .. string.rep('x', 1e5) .. '"') end return 1`: "Script stopped after",
	} {
		require.Contains(t, evalInFormat(catalogtest.NewContext(), formats.Documents, "", fill+script), want, script)
	}
}

func TestScriptsPayForEachLayerOfABloomFilter(t *testing.T) {
	const script = `local items = {} for i = 1, 1000 do items[i] = i end
		redis.call('bf.madd', 'k', unpack(items, 1, 120))
		for i = 1, 50 do redis.call('bf.mexists', 'k', unpack(items)) end return 1`
	for capacity, want := range map[string]string{"1000": ":1", "1": "Script stopped after"} {
		c := catalogtest.NewContext()
		catalogtest.Run(t, c, "BF.RESERVE", "k", "0.01", capacity, "EXPANSION", "1")
		require.Contains(t, evalInFormat(c, formats.BloomFilters-1, "", script), "Unknown Redis command")
		require.Contains(t, evalInFormat(c, formats.BloomFilters, "", script), want)
	}
}
