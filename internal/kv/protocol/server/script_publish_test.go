package server_test

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
)

// subscribeOn subscribes to the channel "news" on one node, and to the pattern "n*" on another.
func subscribeOn(t *testing.T, first, second *nodetest.Node) *redis.PubSub {
	byName := connect(t, redis.Options{Addr: first.Options.RESPAddress}).Subscribe(t.Context(), "news")
	byPattern := connect(t, redis.Options{Addr: second.Options.RESPAddress}).PSubscribe(t.Context(), "n*")
	for _, s := range []*redis.PubSub{byName, byPattern} {
		t.Cleanup(func() { s.Close() })
		_, err := s.Receive(t.Context())
		require.NoError(t, err)
	}
	return byName
}

func TestPublishInAScriptReturnsTheNumberOfReceivers(t *testing.T) {
	t.Parallel()
	const (
		body      = "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', 'news', redis.call('GET', KEYS[1]))"
		computed  = "redis.call('INCR', KEYS[1]) return redis.call(ARGV[1], 'news', redis.call('GET', KEYS[1]))"
		protected = "return select(2, pcall(redis.call, 'PUBLISH', 'news', redis.call('INCR', KEYS[1])))"
		library   = "#!lua name=l\nredis.register_function('f', function(KEYS) " + body + " end)"
	)
	for _, partitions := range []int{1, 4} {
		ctx, nodes := t.Context(), nodetest.Start(t, nodetest.Options{Nodes: 2, Partitions: partitions})
		subscriber, keys := subscribeOn(t, nodes[0], nodes[1]), []string{keyA}
		clustered := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Options.ClusterAddress}})
		defer clustered.Close()
		plain := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
		leader, err := clustered.MasterForKey(ctx, keyA)
		require.NoError(t, err)
		other := nodes[slices.IndexFunc(nodes, func(n *nodetest.Node) bool { return n.Options.ClusterAddress != leader.Options().Addr })]
		digest := strings.Trim(dial(t, other).do("SCRIPT", "LOAD", body+" -- which the leader has not received"), `"`)
		require.NoError(t, plain.FunctionLoad(ctx, library).Err())
		var replies []*redis.Cmd
		for _, c := range []redis.Cmdable{plain, connect(t, redis.Options{Addr: nodes[1].Options.RESPAddress}), clustered} {
			replies = append(replies, c.Eval(ctx, body, keys), c.FCall(ctx, "f", keys))
			for _, p := range []redis.Pipeliner{c.Pipeline(), c.TxPipeline()} {
				replies = append(replies, p.FCall(ctx, "f", keys), p.EvalSha(ctx, digest, keys), p.Eval(ctx, protected, keys))
				replies = append(replies, p.Eval(ctx, computed, keys, "publish"), p.Eval(ctx, body, keys))
				_, err := p.Exec(ctx)
				require.NoError(t, err)
			}
		}
		require.NoError(t, plain.Publish(ctx, "news", len(replies)+1).Err())
		for i := range len(replies) + 1 {
			m, err := subscriber.ReceiveMessage(ctx)
			require.NoError(t, err)
			require.Equal(t, strconv.Itoa(i+1), m.Payload, "each call runs and publishes once")
		}
		for i, reply := range replies {
			require.EqualValues(t, 2, reply.Val(), "call %d", i)
		}
	}
}

func TestAScriptCountsTheReceiversOfManyChannels(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	subscribeOn(t, nodes[0], nodes[1])
	c := dial(t, nodes[2])
	const untilNoneReceives = "local n = 0 while n < 500 and redis.call('PUBLISH', 'n' .. n, '') > 0 do n = n + 1 end return n"
	require.Equal(t, 500, c.number("EVAL", untilNoneReceives, "0"))
	require.Equal(t, 0, c.number("EVAL", "return redis.call('SPUBLISH', 'news', '')", "0"))
}

func TestScriptsCountTheReceiversOfChannelsThatTheyDeriveFromTheTimeAndAContendedKey(t *testing.T) {
	t.Parallel()
	const script = "return redis.call('PUBLISH', 'n' .. redis.call('INCR', KEYS[1]) .. redis.call('TIME')[2], '')"
	const calls = 50
	ctx, nodes := t.Context(), startCluster(t)
	subscribeOn(t, nodes[0], nodes[1])
	var clients sync.WaitGroup
	for _, n := range nodes {
		c := connect(t, redis.Options{Addr: n.Options.RESPAddress})
		clients.Go(func() {
			for range calls {
				count, err := c.Eval(ctx, script, []string{"id"}).Int()
				assert.NoError(t, err)
				assert.Equal(t, 1, count)
			}
		})
	}
	clients.Wait()
	require.Equal(t, calls*len(nodes)+1, dial(t, nodes[0]).number("INCR", "id"))
}
