package server_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func startCluster(t *testing.T) []*nodetest.Node {
	return nodetest.Start(t, nodetest.Options{
		Nodes: 3, Partitions: 2, Replicas: 1, // leaders cannot move, however slow the machine is
		Configure: func(n *nodetest.Node) {
			n.Options.SentinelAddress, n.Options.Zone = fixture.Address(t), "zone-of-"+n.Options.Name
		},
	})
}

func connect(t *testing.T, o redis.Options) *redis.Client {
	o.ReadTimeout = nodetest.Timeout
	c := redis.NewClient(&o)
	t.Cleanup(func() { c.Close() })
	return c
}

func subscribed(t *testing.T, s *redis.PubSub) *redis.PubSub {
	t.Cleanup(func() { s.Close() })
	_, err := s.ReceiveTimeout(t.Context(), nodetest.Timeout)
	require.NoError(t, err)
	return s
}

// masterOf returns the address that a Sentinel names, or "".
func masterOf(ctx context.Context, c *redis.Client) string {
	a, _ := c.Do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop").StringSlice()
	return strings.Join(a, ":")
}

func TestSwitchIsPublishedWhenTheMasterStops(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
	defer cancel()
	nodes := startCluster(t)
	master, next := nodetest.Leader(t, 0, nodes...), nodetest.Leader(t, 1, nodes...)
	fixture.WaitFor(t, "the nodes to agree", func() bool {
		master, next = next, master
		return !slices.ContainsFunc(nodes, func(n *nodetest.Node) bool {
			g := n.Node.SentinelGroup()
			return g.Primary == nil || g.Primary.ID != master.Node.ID() || len(g.Servers) != len(nodes)
		})
	})
	unasked := nodes[slices.IndexFunc(nodes, func(n *nodetest.Node) bool { return n != master && n != next })]
	application := connect(t, redis.Options{Addr: unasked.Options.RESPAddress})
	names := map[*redis.PubSub]string{subscribed(t, application.Subscribe(ctx, "+switch-master")): "mymaster"}
	names[subscribed(t, application.PSubscribe(ctx, "*"))] = "shop"
	for _, address := range []string{next.Options.RESPAddress, next.Options.SentinelAddress} {
		c := connect(t, redis.Options{Addr: address})
		require.Equal(t, master.Options.RESPAddress, masterOf(ctx, c))
		names[subscribed(t, c.Subscribe(ctx, "+switch-master"))] = "shop"
		names[subscribed(t, c.PSubscribe(ctx, "+sw*"))] = "shop"
	}
	fixture.WaitFor(t, "the name to reach all nodes", func() bool {
		return strings.Contains(connect(t, redis.Options{Addr: unasked.Options.SentinelAddress}).Do(ctx, "ROLE").String(), "shop")
	})

	master.Stop()
	for listener, name := range names {
		// Either remaining node may become the master, because one of them takes over the stopped node's partition.
		from := name + " " + master.Options.RESPAddress + " "
		wanted := []string{from + next.Options.RESPAddress, from + unasked.Options.RESPAddress}
		isWanted := func(text string) bool {
			return slices.ContainsFunc(wanted, func(w string) bool { return text == strings.ReplaceAll(w, ":", " ") })
		}
		for text := ""; !isWanted(text); {
			m, err := listener.ReceiveMessage(ctx)
			require.NoError(t, err)
			text = m.Payload
		}
	}
	require.Contains(t, []string{next.Options.RESPAddress, unasked.Options.RESPAddress}, masterOf(ctx, application))
}

func TestWithoutSentinelClientsOnlyPatternsForEventsGetThem(t *testing.T) {
	t.Parallel()
	ctx, nodes := t.Context(), startCluster(t)
	fixture.WaitFor(t, "all nodes", func() bool {
		g := nodes[0].Node.SentinelGroup()
		return g.Primary != nil && len(g.Servers) == len(nodes)
	})
	c := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
	everything, events := subscribed(t, c.PSubscribe(ctx, "*")), subscribed(t, c.PSubscribe(ctx, "+*"))
	nodes[2].Stop()
	_, err := events.ReceiveTimeout(ctx, nodetest.Timeout)
	require.NoError(t, err)
	require.NoError(t, c.Publish(ctx, "news", "last").Err())
	m, err := everything.ReceiveMessage(ctx)
	require.NoError(t, err)
	require.Equal(t, "news", m.Channel)
}

func TestNodesAreMastersUntilTheClientAsksForReplicas(t *testing.T) {
	t.Parallel()
	ctx, nodes := t.Context(), startCluster(t)
	var clients []*redis.Client
	for _, n := range nodes {
		clients = append(clients, connect(t, redis.Options{Addr: n.Options.RESPAddress}))
	}
	master := []any{"master", int64(0), []any{}} // no partition has a second replica
	for _, c := range clients {
		fixture.WaitFor(t, "a master", func() bool { return masterOf(ctx, c) != "" })
		require.Equal(t, master, c.Do(ctx, "ROLE").Val())
	}
	sentinel := connect(t, redis.Options{Addr: nodes[0].Options.SentinelAddress})
	fixture.WaitFor(t, "ROLE to agree with Sentinel", func() bool {
		require.NoError(t, sentinel.Do(ctx, "SENTINEL", "REPLICAS", "shop").Err())
		return !slices.ContainsFunc(clients, func(c *redis.Client) bool {
			return (c.Do(ctx, "ROLE").Val().([]any)[0] == "master") != (c.Options().Addr == masterOf(ctx, sentinel))
		})
	})
	for i, c := range clients {
		require.Contains(t, c.Info(ctx, "replication").Val(), "role:master\r\nconnected_slaves:0\r\n")
		require.Equal(t, "master", c.Do(ctx, "HELLO", "3").Val().(map[any]any)["role"])
		require.Equal(t, master, connect(t, redis.Options{Addr: nodes[i].Options.ClusterAddress}).Do(ctx, "ROLE").Val())
	}
}

func TestSentinelPortNeedsNoLoginAndServesNoData(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
	defer cancel()
	o := &startCluster(t)[0].Options
	require.NoError(t, connect(t, redis.Options{Addr: o.RESPAddress}).Do(ctx, "ACL", "SETUSER", "default", ">the-data-password").Err())
	require.ErrorContains(t, connect(t, redis.Options{Addr: o.RESPAddress}).Do(ctx, "SENTINEL", "MASTERS").Err(), "NOAUTH")
	data := connect(t, redis.Options{Addr: o.RESPAddress, Password: "the-data-password"})
	require.NoError(t, data.Do(ctx, "SENTINEL", "MASTERS").Err())

	for _, password := range []string{"", "a-sentinel-password", "the-data-password"} {
		c := connect(t, redis.Options{Addr: o.SentinelAddress, Password: password})
		fixture.WaitFor(t, "a master", func() bool { return masterOf(ctx, c) != "" })
		require.Equal(t, []any{"sentinel", []any{"mymaster", "shop"}}, c.Do(ctx, "ROLE").Val())
		require.Equal(t, "OK", c.Do(ctx, "AUTH", "anything").Val())
		require.Regexp(t, `^# Server\r\n(.+\r\n){3}\r\n# Sentinel\r\nsentinel_masters:2\r\n`, c.Info(ctx).Val())
		for line := range strings.SplitSeq("GET k,SET k v,KEYS *,MONITOR,MULTI,SYNC,ACL LIST,CLIENT LIST,PUBLISH a b,EVAL x 0", ",") {
			var args []any
			for word := range strings.FieldsSeq(line) {
				args = append(args, word)
			}
			require.ErrorContains(t, c.Do(ctx, args...).Err(), "on the Sentinel port", line)
		}
		subscribed(t, c.PSubscribe(ctx, "*"))
		require.Equal(t, "publish news x: 0", data.Publish(ctx, "news", "x").String(), "applications' messages do not reach it")
	}
}

func TestZoneIsReported(t *testing.T) {
	t.Parallel()
	ctx, nodes := t.Context(), startCluster(t)
	c := connect(t, redis.Options{Addr: nodes[0].Options.ClusterAddress})
	require.Contains(t, c.Info(ctx, "server").Val(), "\r\navailability_zone:"+nodes[0].Options.Zone+"\r\n")
	require.Equal(t, nodes[0].Options.Zone, c.Do(ctx, "HELLO", "3").Val().(map[any]any)["availability_zone"])
	shards, err := c.Do(ctx, "CLUSTER", "SHARDS").Slice()
	require.NoError(t, err)
	require.Len(t, shards, 2, "one node leads no partition")
	zones := map[any]any{}
	for _, n := range nodes {
		zones[string(n.Node.ID())] = n.Options.Zone
	}
	for _, shard := range shards {
		fields := shard.(map[any]any)["nodes"].([]any)[0].(map[any]any)
		require.Contains(t, zones, fields["id"])
		require.Equal(t, zones[fields["id"]], fields["availability-zone"])
	}
	require.ErrorContains(t, c.Do(ctx, "SENTINEL", "MASTERS").Err(), "use the standard port")
}
