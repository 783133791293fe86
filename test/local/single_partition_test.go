package local

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSinglePartitionDatabaseBehavesLikeStandaloneRedis runs multi-key commands on unrelated keys, through every node
// and through a Redis Cluster client.
func TestSinglePartitionDatabaseBehavesLikeStandaloneRedis(t *testing.T) {
	t.Parallel()
	c := start(t, "--databases", "Whole", "--partitions", "8")
	ctx := t.Context()
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.clusterAddress(2)}, MaxRedirects: 2})
	t.Cleanup(func() { _ = cluster.Close() })
	clients := map[string]redis.UniversalClient{"cluster": cluster}
	for i, address := range c.addresses() {
		clients["node "+strconv.Itoa(i)] = c.redis(address)
	}
	one := c.redis(c.addresses()[1])
	for name, client := range clients {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, client.FlushDB(ctx).Err())
			require.NoError(t, client.MSet(ctx, "a", "1", "b", "2", "c", "3").Err())
			script := "local n = 0 for _, k in ipairs(redis.call('KEYS', '*')) do n = n + redis.call('GET', k) end redis.call('SET', 'sum:' .. " +
				"n, n) return n"
			sum, err := client.Eval(ctx, script, []string{"a"}).Int()
			require.NoError(t, err)
			require.Equal(t, 6, sum)
			require.NoError(t, client.Rename(ctx, "sum:6", "sum").Err())
			pipelined := client.TxPipelined
			if client == cluster { // go-redis rejects cross-slot transactions client-side
				pipelined = client.Pipelined
			}
			replies, err := pipelined(ctx, func(p redis.Pipeliner) error {
				p.Incr(ctx, "a")
				p.RPush(ctx, "queue:2", "job")
				p.Get(ctx, "sum")
				return nil
			})
			require.NoError(t, err)
			require.Equal(t, "6", replies[2].(*redis.StringCmd).Val())
			taken, err := client.BRPop(ctx, time.Second, "queue:1", "queue:2", "queue:3").Result()
			require.NoError(t, err)
			require.Equal(t, []string{"queue:2", "job"}, taken)
			for _, n := range []int{4, 5} { // the second count includes "more"
				size, err := one.DBSize(ctx).Result()
				require.NoError(t, err)
				require.EqualValues(t, n, size)
				require.NoError(t, client.Set(ctx, "more", "", 0).Err())
			}
			keys, _, err := one.Scan(ctx, 0, "*", 1000).Result()
			require.NoError(t, err)
			require.ElementsMatch(t, []string{"a", "b", "c", "sum", "more"}, keys)
		})
	}
	require.Contains(t, c.mustKvctl("get", "a"), "a -> 2")
	out, err := c.kvctl("get", "a", "--db", "1")
	require.Error(t, err)
	require.Contains(t, out, "(nil)")
	require.NoError(t, one.Do(ctx, "SWAPDB", 0, 1).Err())
	require.Contains(t, c.mustKvctl("get", "a", "--db", "1"), "a -> 2")
	require.Zero(t, one.DBSize(ctx).Val())
}

// Only kvctl setdatabases changes the layout of an existing cluster, whatever the flags of a restart.
func TestSetDatabasesChangesTheLayoutAndFlagsDoNot(t *testing.T) {
	t.Parallel()
	c := start(t, "--databases", "Whole", "--nodes", "1", "--partitions", "4")
	restart := func(flags ...string) {
		c.stop()
		c.flags = flags
		c.start()
		c.awaitReady()
	}
	c.mustKvctl("put", "a", "1")
	restart()
	require.Contains(t, c.mustKvctl("stats"), "Whole")
	c.mustKvctl("setdatabases", "Spread")
	require.NotContains(t, c.mustKvctl("stats"), "Whole")
	restart("--databases", "Whole")
	require.NotContains(t, c.mustKvctl("stats"), "Whole")
	require.Contains(t, c.mustKvctl("get", "a"), "a -> 1")
}

func TestSetKeyGroupsAppliesWhatPlanProposes(t *testing.T) {
	t.Parallel()
	c := start(t, "--key-group", "cart:*", "--nodes", "1", "--partitions", "4")
	require.Regexp(t, `key groups +"cart:\*"\n`, c.mustKvctl("stats"))
	r := redis.NewClient(&redis.Options{Addr: c.addresses()[0]})
	defer r.Close()
	const command = "setkeygroups 'cart:*' 'bull:*:'"
	require.Eventually(t, func() bool {
		for i := range 200 {
			assert.NoError(t, r.MSet(t.Context(), "bull:mail:id", i, fmt.Sprint("bull:mail:", i), i).Err())
		}
		return strings.Contains(strings.Join(strings.Fields(c.mustKvctl("plan")), " "), command)
	}, time.Minute, time.Millisecond)
	require.Contains(t, strings.Join(strings.Fields(c.mustKvctl("doctor")), " "), command)

	c.mustKvctl("setkeygroups", "cart:*", "bull:*:")
	require.Regexp(t, `key groups +"bull:\*:", "cart:\*"\n`, c.mustKvctl("stats"))
	require.NotContains(t, c.mustKvctl("plan"), "setkeygroups", "the earlier traffic needs no further rule")
	c.mustKvctl("setkeygroups", strings.Repeat("é", 128), strings.Repeat("a b", 40)) // longer than the texts in a node's status
	c.mustKvctl("setkeygroups", "--none")
	require.NotContains(t, c.mustKvctl("stats"), "key groups")
	require.EqualValues(t, 201, r.DBSize(t.Context()).Val())
}

// clusterAddress returns a node's address for Redis Cluster clients.
func (c *cluster) clusterAddress(node int) string {
	host, port, err := net.SplitHostPort(c.addresses()[node])
	require.NoError(c.t, err)
	n, err := strconv.Atoi(port)
	require.NoError(c.t, err)
	return net.JoinHostPort(host, fmt.Sprint(n+4))
}
