package server_test

import (
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
)

// deliveries writes a key of each partition, and returns how many events the subscribers on a port of all nodes receive.
func deliveries(t *testing.T, nodes []*nodetest.Node, address func(*nodetest.Node) string) (count int) {
	var subscribers []*redis.PubSub
	for _, n := range nodes {
		subscribers = append(subscribers, subscribed(t, connect(t, redis.Options{Addr: address(n)}).PSubscribe(t.Context(), "*")))
	}
	for p := range uint32(len(nodes)) { // a message follows the events of its script, and reaches all nodes
		script := "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'end', 1)"
		require.Equal(t, "$-1\r\n", nodes[0].Do("EVAL", script, "1", nodetest.KeyOf(p, 2)))
	}
	for _, s := range subscribers {
		for ends := 0; ends < len(nodes); {
			m, err := s.ReceiveTimeout(t.Context(), nodetest.Timeout)
			require.NoError(t, err)
			if m.(*redis.Message).Channel == "end" {
				ends++
			} else {
				count++
			}
		}
	}
	return count
}

func TestClusterClientsGetEachEventOnce(t *testing.T) {
	t.Parallel()
	clusterPort := func(n *nodetest.Node) string { return n.Options.ClusterAddress }
	ctx, nodes := t.Context(), nodetest.Start(t, nodetest.Options{Nodes: 2, Partitions: 2, Replicas: 1})
	c := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
	require.NoError(t, c.ConfigSet(ctx, "notify-keyspace-events", "E$").Err())
	require.Equal(t, 2, deliveries(t, nodes, clusterPort))
	require.Equal(t, 4, deliveries(t, nodes, func(n *nodetest.Node) string { return n.Options.RESPAddress }))
}

func TestClusterClientsRepeatFunctionChangesOnEveryNode(t *testing.T) {
	t.Parallel()
	const library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
	ctx, nodes := t.Context(), startCluster(t)
	plain := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
	onEveryNode := func(args ...any) (replies []string) {
		for _, n := range nodes {
			reply, err := connect(t, redis.Options{Addr: n.Options.ClusterAddress}).Do(ctx, args...).Text()
			if err != nil {
				reply = err.Error()
			}
			replies = append(replies, reply)
		}
		return replies
	}
	all := func(reply string) []string { return []string{reply, reply, reply} }

	require.Equal(t, all("lib"), onEveryNode("FUNCTION", "LOAD", library))
	require.Equal(t, all("ERR Library 'lib' already exists"), onEveryNode("FUNCTION", "LOAD", library+" -- other code"))
	require.ErrorContains(t, plain.FunctionLoad(ctx, library).Err(), "already exists")
	dump := plain.FunctionDump(ctx).Val()
	require.Equal(t, all("OK"), onEveryNode("FUNCTION", "DELETE", "lib"))
	require.ErrorContains(t, plain.FunctionDelete(ctx, "lib").Err(), "Library not found")
	require.Equal(t, all("OK"), onEveryNode("FUNCTION", "RESTORE", dump))
	require.Equal(t, int64(1), plain.FCall(ctx, "f", nil).Val())
	require.NoError(t, plain.FunctionLoadReplace(ctx, library+" -- other code").Err())
	require.Equal(t, all("ERR Library lib already exists"), onEveryNode("FUNCTION", "RESTORE", dump))
}

func TestNodeWithoutReplicasFollowsSharedSettings(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 2, Replicas: 1})
	require.Nil(t, nodes[2].Node.SharedState())
	dial(t, nodes[0], "CONFIG SET notify-keyspace-events E$")
	require.Equal(t, 4, deliveries(t, nodes[1:], func(n *nodetest.Node) string { return n.Options.RESPAddress }))
}

func TestClusterClientsRemoveAPasswordOnEveryNode(t *testing.T) {
	t.Parallel()
	ctx, nodes := t.Context(), startCluster(t)
	plain := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
	require.NoError(t, plain.ACLSetUser(ctx, "app", "on", ">a", ">b", ">c").Err())
	results := make(chan error, len(nodes))
	for _, n := range nodes {
		require.NoError(t, clusterPortOf(t, n).ACLSetUser(ctx, "app", "<a").Err())
		require.ErrorContains(t, clusterPortOf(t, n).ACLSetUser(ctx, "app", "<mistyped").Err(), "no such password")
	}
	for _, n := range nodes {
		go func() { results <- clusterPortOf(t, n).ACLSetUser(ctx, "app", "<b").Err() }()
	}
	for range nodes {
		require.NoError(t, <-results)
	}
	require.ErrorContains(t, plain.ACLSetUser(ctx, "app", "<b").Err(), "no such password")
	require.Len(t, nodes[0].Node.Users().User("app").Passwords(), 1)
}
