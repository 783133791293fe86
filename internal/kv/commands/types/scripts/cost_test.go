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
