package server_test

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/test/nodetest"
)

const filledKeys = 40

// countingScripts are the ways in which a script can count all keys.
var countingScripts = []string{
	"return redis.call('DBSIZE')",
	"return #redis.call('KEYS', '*')",
	"return redis.call('DB' .. string.upper('size'))",
	"local c, n = '0', 0 repeat local r = redis.call('SCAN', c, 'COUNT', 7) c, n = r[1], n + #r[2] until c == '0' return n",
}

func clusterPortOf(t *testing.T, n *nodetest.Node) *redis.Client {
	return connect(t, redis.Options{Addr: n.Options.ClusterAddress})
}

func fillKeys(t *testing.T, c *redis.Client) {
	var pairs []any
	for i := range filledKeys {
		pairs = append(pairs, fmt.Sprint("k", i), i)
	}
	require.NoError(t, c.MSet(t.Context(), pairs...).Err())
}

func TestScriptsAndTransactionsCoverTheKeysOfTheirNode(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{1, 2, 4} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			t.Parallel()
			ctx, nodes := t.Context(), nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: partitions, Replicas: 1})
			plain := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
			require.NoError(t, plain.FunctionLoad(ctx, "#!lua name=l\nredis.register_function('f', function() "+countingScripts[0]+" end)").Err())
			for _, n := range nodes {
				fillKeys(t, plain)
				c := clusterPortOf(t, n)
				own := c.Keys(ctx, "*").Val()
				for _, keys := range [][]string{nil, own[:min(1, len(own))]} {
					counts := []*redis.Cmd{c.FCall(ctx, "f", keys)}
					for _, script := range countingScripts {
						tx := c.TxPipeline()
						counts = append(counts, c.Eval(ctx, script, keys), c.EvalRO(ctx, script, keys), tx.Eval(ctx, script, keys))
						_, _ = tx.Exec(ctx)
					}
					for _, count := range counts {
						require.EqualValues(t, len(own), count.Val(), count.String())
					}
					require.Contains(t, c.Eval(ctx, "return redis.call('INFO', 'cluster')", keys).String(), "cluster_enabled:1")
					require.NoError(t, c.Eval(ctx, "return redis.call('SELECT', 0)", keys).Err())
					for _, call := range []string{"'SELECT', 1", "'MOVE', 'k1', 1", "'SWAPDB', 0, 1"} {
						require.ErrorContains(t, c.Eval(ctx, "return redis.call("+call+")", keys).Err(), "not allowed in cluster mode")
					}
				}
				for _, flush := range []string{"FLUSHDB", "FLUSHALL"} {
					fillKeys(t, plain)
					require.NoError(t, c.Eval(ctx, "return redis.call('"+flush+"')", nil).Err())
					require.EqualValues(t, filledKeys-len(own), plain.DBSize(ctx).Val())

					fillKeys(t, plain)
					tx := c.TxPipeline()
					listed, before, _, after := tx.Keys(ctx, "*"), tx.DBSize(ctx), tx.Do(ctx, flush), tx.DBSize(ctx)
					_, err := tx.Exec(ctx)
					require.NoError(t, err)
					require.ElementsMatch(t, own, listed.Val())
					require.EqualValues(t, len(own), before.Val())
					require.Zero(t, after.Val())
					require.EqualValues(t, filledKeys-len(own), plain.DBSize(ctx).Val())
				}
			}
		})
	}
}

func TestScriptThatListsKeysKeepsTheRulesOfTheClusterPort(t *testing.T) {
	t.Parallel()
	const remove = "local keys = redis.call('SCAN', 0, 'MATCH', KEYS[1] .. '*')[2] return redis.call('DEL', unpack(keys))"
	for name, change := range map[string]func([]*nodetest.Node){
		"split": func(nodes []*nodetest.Node) { nodetest.Split(t, 0, nodes...) },
		"whole": func(nodes []*nodetest.Node) { nodes[0].ChangeLayout(ring.Whole) },
	} {
		ctx, nodes := t.Context(), nodetest.Start(t, nodetest.Options{Nodes: 1, Partitions: 2})
		change(nodes)
		c := clusterPortOf(t, nodes[0])
		p := c.Pipeline()
		for range 5 {
			p.Eval(ctx, "return redis.call('INCR', KEYS[1])", []string{"{q}job"})
			p.Eval(ctx, remove, []string{"{q}"})
		}
		p.Incr(ctx, "{q}job")
		replies, err := p.Exec(ctx)
		require.NoError(t, err, name)
		tx := c.TxPipeline()
		replies = append(replies, tx.DBSize(ctx), tx.Exists(ctx, "{q}job"))
		_, _ = tx.Exec(ctx)
		for _, reply := range replies {
			require.Regexp(t, ": 1$", reply.String(), name)
		}
	}

	ctx, nodes := t.Context(), startCluster(t)
	c, key := clusterPortOf(t, nodetest.Leader(t, 0, nodes...)), nodetest.KeyOf(0, 2)
	require.ErrorContains(t, c.Eval(ctx, remove, []string{nodetest.KeyOf(1, 2)}).Err(), "MOVED")
	tx := c.TxPipeline()
	tx.DBSize(ctx)
	tx.MGet(ctx, nodetest.KeyOf(1, 2), key)
	_, err := tx.Exec(ctx)
	require.ErrorContains(t, err, "CROSSSLOT")
}
