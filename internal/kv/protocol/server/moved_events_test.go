package server_test

import (
	"maps"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestClusterClientsKeepTheirEventsAfterALeaderChange(t *testing.T) {
	t.Parallel()
	ctx, nodes := t.Context(), nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 1})
	first := nodetest.Leader(t, 0, nodes...)
	require.NoError(t, clusterPortOf(t, first).ConfigSet(ctx, "notify-keyspace-events", "E$").Err())

	// Each pattern stands for a client.
	clients, round := map[string][]*redis.PubSub{}, 0
	subscribe := func(pattern string, nodes ...*nodetest.Node) {
		for _, n := range nodes {
			clients[pattern] = append(clients[pattern], subscribed(t, clusterPortOf(t, n).PSubscribe(ctx, pattern)))
		}
	}
	eachGetsOneEvent := func() bool {
		round++
		end := strconv.Itoa(round) // it follows the event, and reaches all nodes
		script := "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', '__keyevent', ARGV[1])"
		require.Equal(t, "$-1\r\n", first.Do("EVAL", script, "1", "k", end))
		got, want := map[string]int{}, map[string]int{}
		for pattern, subscribers := range clients {
			want[pattern] = 1
			for _, s := range subscribers {
				for ; ; got[pattern]++ {
					m, err := s.ReceiveTimeout(ctx, nodetest.Timeout)
					require.NoError(t, err)
					if m.(*redis.Message).Payload == end {
						break
					}
				}
			}
		}
		return maps.Equal(want, got)
	}
	subscribe("__keyevent*", first)
	subscribe("*", nodes...)
	require.True(t, eachGetsOneEvent())

	require.NoError(t, first.Node.Drain(ctx))
	second := nodetest.Leader(t, 0, nodes...)
	require.NotSame(t, first, second)
	fixture.WaitFor(t, "events from the previous leader", eachGetsOneEvent)

	subscribe("__keyevent*", second)
	for _, n := range nodes {
		if n != second {
			subscribe("__key*", n) // as after a restart of these nodes
		}
	}
	fixture.WaitFor(t, "events without duplicates", eachGetsOneEvent)
}
