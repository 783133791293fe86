package compat

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// The legacy Lua compiler makes this script return 60 instead of 0.
func TestEveryWayToRunAScriptUsesCorrectLua(t *testing.T) {
	const script = "local ttl = 60 ttl = redis.call('get', KEYS[#KEYS]) and 1 return ttl or 0"
	c, ctx := redis.NewClient(&redis.Options{Addr: plain.addresses()[0]}), t.Context()
	defer c.Close()
	other := redis.NewClient(&redis.Options{Addr: plain.addresses()[1]})
	defer other.Close()
	name := fmt.Sprintf("dialect%x", rand.Uint32())
	digest, err := other.ScriptLoad(ctx, script).Result()
	require.NoError(t, err)
	library := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function(KEYS) %s end)", name, script)
	require.NoError(t, other.FunctionLoad(ctx, library).Err())
	defer func() { require.NoError(t, other.FunctionDelete(ctx, name).Err()) }()

	for _, keys := range [][]string{{name}, {"{a}" + name, "{b}" + name, "{c}" + name}} {
		for _, pipeline := range []redis.Pipeliner{c.Pipeline(), c.TxPipeline()} {
			replies := []*redis.Cmd{
				pipeline.EvalSha(ctx, digest, keys), pipeline.EvalShaRO(ctx, digest, keys), pipeline.FCall(ctx, name, keys),
				pipeline.Eval(ctx, script+" ", keys), pipeline.EvalRO(ctx, script+" ", keys),
			}
			_, err := pipeline.Exec(ctx)
			require.NoError(t, err)
			for _, reply := range replies {
				require.EqualValues(t, 0, reply.Val(), reply.Args())
			}
		}
	}
}

func TestScriptsCallServerCommands(t *testing.T) {
	ctx, key := t.Context(), fmt.Sprintf("inquiry%x", rand.Uint32())
	listener := redis.NewClient(&redis.Options{Addr: plain.addresses()[1]})
	defer listener.Close()
	subscription := listener.Subscribe(ctx, key)
	defer subscription.Close()
	_, err := subscription.Receive(ctx)
	require.NoError(t, err)

	const script = `local n = redis.call('incr', KEYS[1])
		return {n, redis.call('pubsub', 'numsub', ARGV[1])[2], redis.call('info'):match('redis_mode:(%a+)'),
			redis.call('lastsave') > 0, redis.call('command', 'getkeys', 'get', 'k')[1], type(redis.call('slowlog', 'get')),
			#redis.call('memory', 'stats') > 0}`
	for _, database := range []int{0, 1} {
		c := redis.NewClient(&redis.Options{Addr: plain.addresses()[0], DB: database})
		defer c.Close()
		want := func(n int64) []any { return []any{n, int64(1), "standalone", int64(1), "k", "table", int64(1)} }
		got, err := c.Eval(ctx, script, []string{key}, key).Result()
		require.NoError(t, err)
		require.Equal(t, want(1), got, "the script's write happens once")

		transaction := c.TxPipeline()
		transaction.Incr(ctx, key)
		reply := transaction.Eval(ctx, script, []string{key}, key)
		_, err = transaction.Exec(ctx)
		require.NoError(t, err)
		require.Equal(t, want(3), reply.Val())
		require.Equal(t, "3", c.Get(ctx, key).Val())

		got, err = c.EvalRO(ctx, "return redis.call(ARGV[1], 'numsub', ARGV[2])", nil, "pubsub", key).Result()
		require.NoError(t, err)
		require.Equal(t, []any{key, int64(1)}, got)
		require.ErrorContains(t, c.Eval(ctx, "for i = 1, 101 do redis.pcall('command', 'info', i) end return redis.call('lastsave')", nil).Err(),
			"at most 100 distinct calls")

		const move = "return {redis.call('move', KEYS[1], 2), redis.call('exists', KEYS[1]), " +
			"redis.call('select', 2), redis.call('getdel', KEYS[1])}"
		got, err = c.Eval(ctx, move, []string{key}).Result()
		require.NoError(t, err)
		require.Equal(t, []any{int64(1), int64(0), "OK", "3"}, got)
		require.ErrorContains(t, c.Eval(ctx, "return redis.call('move', KEYS[1], ARGV[1])", []string{key}, database).Err(), "are the same")
	}

	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: clustered.addresses()})
	defer cluster.Close()
	require.NoError(t, cluster.Eval(ctx, script, []string{key}, key).Err())
	require.Equal(t, "1", cluster.GetDel(ctx, key).Val())
}
