package compat

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// startComparedClusters starts a Redis Cluster of three masters, each with the given number of replicas, and three ringkv nodes. Both
// have the same keys.
func startComparedClusters(t *testing.T, replicas int) (theirs, ours []string, cluster *dedicatedCluster) {
	cluster = startDedicatedCluster(t, func(o *localcluster.Options) { o.Nodes, o.Partitions, o.RestartDelay = 3, 16, time.Hour })
	for _, n := range cluster.local.Status(t.Context()).Nodes {
		ours = append(ours, n.Cluster)
	}
	var servers []*realServer
	for range 3 * (1 + replicas) {
		s := redis88.start(t, "--cluster-enabled", "yes", "--cluster-port", unusedPort(t), "--cluster-node-timeout", "3000")
		servers, theirs = append(servers, s), append(theirs, s.address)
	}
	create := slices.Concat([]string{"--cluster", "create"}, theirs, []string{"--cluster-yes", "--cluster-replicas", fmt.Sprint(replicas)})
	redisCLI88(t, theirs[0]).must(t, create...)
	for _, s := range servers[3:] {
		awaitInfo(t, s, "master_link_status:up")
	}
	for _, seeds := range [][]string{theirs, ours} {
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: seeds})
		for i := range 200 {
			require.Eventually(t, func() bool {
				return client.Set(t.Context(), fmt.Sprint("key:", i), strings.Repeat("v", i), 0).Err() == nil
			}, waitTimeout, 10*time.Millisecond)
		}
		require.NoError(t, client.Close())
	}
	return theirs, ours, cluster
}

// repeatedCommands are those that cluster clients send to every master.
var repeatedCommands = append([][]string{{"FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)"}}, lines(
	"FUNCTION LIST", "FUNCTION KILL", "FUNCTION DELETE lib", "FUNCTION FLUSH", "SCRIPT LOAD return(1)", "SCRIPT KILL", "SCRIPT FLUSH", "PING",
	"ACL SETUSER app on", "CONFIG SET maxmemory-policy noeviction", "CONFIG GET cluster-enabled", "CONFIG RESETSTAT", "CLIENT SETNAME app",
	"SLOWLOG RESET", "LATENCY RESET", "PUBSUB NUMPAT", "PUBSUB SHARDCHANNELS", "CLUSTER SAVECONFIG", "READWRITE", "MGET a b",
)...)

var (
	// identifier matches node IDs, ports and offsets.
	identifier        = regexp.MustCompile(`[0-9a-f]{40}|:\d+`)
	clusterStateField = regexp.MustCompile(`cluster_(state|slots_\w+):\w+`)
)

// clusterFacts is a set of statements about a cluster that do not depend on its number of nodes.
type clusterFacts map[string]bool

func (f clusterFacts) add(words ...any) { f[fmt.Sprintln(words...)] = true }

func (f clusterFacts) sorted() []string { return slices.Sorted(maps.Keys(f)) }

// describeSlots adds the form of the masters in CLUSTER SLOTS, and how many slots they cover.
func (f clusterFacts) describeSlots(c *rawClient) clusterFacts {
	covered := 0
	for _, r := range c.do("CLUSTER", "SLOTS").Elements {
		covered += numberAfter(r.Elements[1].Head, ":") - numberAfter(r.Elements[0].Head, ":") + 1
		f.add("SLOTS", identifier.ReplaceAllString(r.Elements[2].String(), "N"))
	}
	f.add("SLOTS cover", covered)
	return f
}

// describeNodes adds the states of the masters, and returns the addresses of those that a client would use.
func (f clusterFacts) describeNodes(c *rawClient) (masters []string) {
	f.add("INFO", clusterStateField.FindAllString(c.do("CLUSTER", "INFO").Text(), -1))
	for _, shard := range c.do("CLUSTER", "SHARDS").Elements {
		nodes := shard.Elements[3].Elements
		for _, n := range nodes {
			isReplaced := len(nodes) > 1 && slices.Contains(n.Texts(), "fail") // Redis lists such a master beside its successor
			if slices.Contains(n.Texts(), "master") && !isReplaced {
				for field := range slices.Chunk(n.Elements, 2) {
					f.add("SHARDS", n.Head, field[0].Text(), identifier.ReplaceAllString(field[1].Head, "N"))
				}
			}
		}
	}
	for line := range strings.Lines(c.do("CLUSTER", "NODES").Text()) {
		if words := strings.Fields(line); len(words) >= 8 && strings.Contains(words[2], "master") {
			f.add("NODES", words[2], words[3], words[7], "has slots:", len(words) > 8)
			if address, _, _ := strings.Cut(words[1], "@"); !strings.Contains(words[2], "fail") {
				masters = append(masters, address)
			}
		}
	}
	return masters
}

// describeCluster returns what a cluster client learns from all masters.
func describeCluster(seed string) []string {
	f, first := clusterFacts{}, dialRaw(seed, waitTimeout)
	defer first.abort()
	var masters []*rawClient
	size, keys, owners := 0, 0, 0
	for _, address := range f.describeNodes(first) {
		c := dialRaw(address, waitTimeout)
		defer c.abort()
		masters = append(masters, c)
		for _, protocol := range []string{"3", "2"} {
			c.do("HELLO", protocol)
			f.describeSlots(c).describeNodes(c)
		}
		size, keys = size+numberAfter(c.do("DBSIZE").Head, ":"), keys+len(c.do("KEYS", "*").Elements)
		reply := c.pipeline([]string{"GET", "key:1"})[0]
		if f.add("GET", identifier.ReplaceAllString(reply.Head, "N")); !reply.IsError() {
			owners++
		}
	}
	f.add("DBSIZE", size, "KEYS", keys, "owners of a key", owners)
	for _, words := range repeatedCommands {
		for _, c := range masters {
			f.add(words, c.pipeline(words)[0])
		}
	}
	return f.sorted()
}

// subscribeToOwnChannel subscribes to a shard channel of the node.
func subscribeToOwnChannel(t *testing.T, address string) (c *rawClient, channel string) {
	c = dialRaw(address, waitTimeout)
	t.Cleanup(c.abort)
	for i := 1000; channel == "" || c.pipeline([]string{"SSUBSCRIBE", channel})[0].IsError(); i++ {
		require.Less(t, i, 2000, "the node has no slots")
		channel = fmt.Sprint(i)
	}
	return c, channel
}

func TestClusterRepliesMatchRedis(t *testing.T) {
	t.Parallel()
	theirs, ours, cluster := startComparedClusters(t, 1)
	compare := func(state string) {
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			require.Equal(t, describeCluster(theirs[0]), describeCluster(ours[0]))
		}, waitTimeout, 250*time.Millisecond, state)
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			out, err := redisCLI88(t, ours[0]).run("--cluster", "check", ours[0])
			require.NoError(c, err)
			require.Contains(c, out, "[OK] 200 keys in")
		}, waitTimeout, 250*time.Millisecond, state)
	}
	reference, seed := dialRaw(theirs[0], waitTimeout), dialRaw(ours[0], waitTimeout)
	defer reference.abort()
	defer seed.abort()
	scale := func(nodes int, args ...string) (status localcluster.Status) {
		change := cluster.kvctlCommand(t, args...)
		require.NoError(t, change.Start())
		for start := time.Now(); len(status.Nodes) != nodes || !status.Ready(); status = cluster.local.Status(t.Context()) {
			require.Equal(t, clusterFacts{}.describeSlots(reference), clusterFacts{}.describeSlots(seed), "during %s", args)
			require.Less(t, time.Since(start), 2*waitTimeout)
		}
		require.NoError(t, change.Wait())
		compare("after " + args[0])
		return status
	}
	compare("healthy")

	port, err := localcluster.FreePort(1)
	require.NoError(t, err)
	subscriber, channel := subscribeToOwnChannel(t, scale(4, "addnode", "n4", fmt.Sprint(port)).Nodes[3].Cluster)
	scale(3, "removenode", "n4")

	askOnce(t.Context(), theirs[1], 2, "SHUTDOWN", "NOSAVE", "NOW")
	require.NoError(t, cluster.local.Kill("n2"))
	require.Eventually(t, func() bool { return strings.Contains(reference.do("CLUSTER", "NODES").Text(), "master,fail ") },
		waitTimeout, 100*time.Millisecond)
	compare("a node is down")

	theirSubscriber, theirChannel := subscribeToOwnChannel(t, theirs[0])
	reference.do("CLUSTER", "DELSLOTS", fmt.Sprint(ring.Slot([]byte(theirChannel))))
	require.Equal(t, strings.Replace(theirSubscriber.take(1)[0].String(), theirChannel, channel, 1), subscriber.take(1)[0].String())
}
