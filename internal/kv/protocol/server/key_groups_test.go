package server_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	api "github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

var queueGroups = fixture.Grouped("bull:*:")

// addJob is like a script of BullMQ: it computes the name of the job's key.
const addJob = `local id = redis.call('INCR', KEYS[1]) redis.call('HSET', ARGV[1] .. id, 'data', id) return redis.call('LPUSH', KEYS[2], id)`

func (c client) addJob(queue string) { c.do("EVAL", addJob, "2", queue+"id", queue+"wait", queue) }

func TestAProposedRuleKeepsAQueueInOnePartition(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Partitions: 4})[0]
	c := dial(t, n)
	var proposals []coordinator.KeyGroupProposal
	for jobs := 0; len(proposals) == 0; jobs++ { // the traffic is sampled
		require.Less(t, jobs, 10_000)
		c.addJob("bull:mail:")
		status, err := n.Node.Status(t.Context())
		require.NoError(t, err)
		proposals = coordinator.ProposeKeyGroups([]*cluster.NodeStatus{status})
	}
	require.Equal(t, "bull:*:", proposals[0].Rule)
	keys := c.number("DBSIZE")

	n.ChangeLayout(fixture.Grouped(proposals[0].Rule))
	c.addJob("bull:mail:")
	slot := ring.Slot([]byte("{bull:mail:}"))
	require.Equal(t, keys+1, n.Node.Replicas()[ring.Partition(slot, 4)].State().Len())
	require.Equal(t, keys+1, c.number("DBSIZE"))
}

func TestClusterClientsUseStandardSlotsForGroupedKeys(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 4, EditMap: func(m *cluster.Map) { m.Databases = queueGroups }})
	ctx := t.Context()
	r := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Options.ClusterAddress}, ReadTimeout: nodetest.Timeout})
	defer r.Close()
	var keys []string
	for i := range 60 {
		keys = append(keys, fmt.Sprintf("bull:%d:%d", i%6, i))
		require.NoError(t, r.Set(ctx, keys[i], i, 0).Err())
		require.EqualValues(t, ring.Slot([]byte(keys[i])), r.ClusterKeySlot(ctx, keys[i]).Val())
	}
	var mu sync.Mutex
	var scanned []string
	require.NoError(t, r.ForEachMaster(ctx, func(ctx context.Context, master *redis.Client) error {
		for _, key := range keys {
			_, err := master.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Get(ctx, key).Err() })
			if err = errors.Join(err, master.Get(ctx, key).Err()); err != nil {
				return fmt.Errorf("no node may redirect %s: %w", key, err)
			}
		}
		it := master.Scan(ctx, 0, "bull:*", 7).Iterator()
		mu.Lock()
		defer mu.Unlock()
		scanned = slices.AppendSeq(scanned, it.Vals(ctx))
		return it.Err()
	}))
	require.Subset(t, scanned, keys)

	// Clients combine the keys that share a standard slot, although their groups are in different partitions.
	stored := func(key string) uint32 { return ring.Partition(ring.Slot(queueGroups.Convert([]byte(key))), 4) }
	other := ""
	for i := 0; ring.Slot([]byte(other)) != ring.Slot([]byte(keys[0])) || stored(other) == stored(keys[0]); i++ {
		other = fmt.Sprintf("bull:%d:%d", i%6, 100+i)
	}
	require.NoError(t, r.MSet(ctx, keys[0], "a", other, "b").Err())
	require.NoError(t, r.Rename(ctx, other, keys[0]).Err())
	replies, err := r.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Append(ctx, other, "c")
		p.MGet(ctx, keys[0], other)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, []any{"b", "c"}, replies[1].(*redis.SliceCmd).Val())
	require.ErrorContains(t, r.MGet(ctx, keys[0], keys[1]).Err(), "CROSSSLOT")
	for i, key := range keys[2:10] {
		value, err := r.Eval(ctx, "return redis.call('GET', ARGV[1])", []string{"{" + key + "}:lock"}, key).Int()
		require.NoError(t, err, "the undeclared key has the standard slot of the declared one")
		require.Equal(t, 2+i, value)
	}

	forged := string(fixture.Grouped("b").Convert([]byte(keys[1])))
	require.NoError(t, r.Set(ctx, forged, "once", 0).Err())
	plain := dial(t, nodes[1])
	require.Equal(t, `"once"`, plain.do("GET", keys[1]), "a stored name with another slot is no second key")
	require.Equal(t, len(keys)+1, plain.number("DBSIZE"))
}

func TestPrefixWatchKeepsTheOrderOfRegroupedKeys(t *testing.T) {
	t.Parallel()
	nodes := startForLayouts(t)
	c, web := dial(t, nodes[1]), dialAPI(t, nodes[2])
	ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
	defer cancel()
	next, stop := iter.Pull2(web.WatchPrefix(ctx, "bull:"))
	defer stop()
	first := make(chan api.Change)
	go func() { change, _, _ := next(); first <- change }()
	var token []byte
	for token == nil { // until the watch has begun
		c.do("SET", "bull:start", "")
		select {
		case change := <-first:
			token = change.Token
		case <-time.After(10 * time.Millisecond):
		}
	}
	const keys, rounds = 8, 20
	write := func() {
		for i := range keys * rounds {
			c.do("INCR", "bull:q:"+strconv.Itoa(i%keys))
		}
	}
	write()
	nodes[0].ChangeLayout(queueGroups)
	write()
	resumed, stopResumed := iter.Pull2(web.WatchPrefix(ctx, "bull:", api.After(token)))
	defer stopResumed()
	for _, next := range []func() (api.Change, error, bool){next, resumed} {
		last := map[string]int{}
		for seen := 0; seen < 2*keys*rounds; {
			change, err, _ := next()
			require.NoError(t, err)
			if key := change.Item.Key; strings.HasPrefix(key, "bull:q:") {
				last[key]++
				seen++
				require.Equal(t, strconv.Itoa(last[key]), string(change.Item.Value), key)
			}
		}
	}
}

func TestRegroupingNeedsRoomOnlyForTheKeysThatMove(t *testing.T) {
	t.Parallel()
	n := startCache(t, "allkeys-lru", 16*mib)[0]
	c := dial(t, n)
	require.Empty(t, c.fill("k", 9*64))
	c.addJob("bull:mail:")
	p, _ := n.Node.Placement()
	request := cluster.ChangeLayout{ClusterID: p.Map.ClusterID, Databases: fixture.Grouped("k")}
	require.NoError(t, n.Node.ChangeLayout(t.Context(), request))
	fixture.WaitFor(t, "the refusal", func() bool {
		status, _ := n.Node.Status(t.Context())
		return strings.Contains(status.LayoutAttempt.Refusal, "of free memory for the keys that move")
	})
	n.ChangeLayout(queueGroups)
	require.Equal(t, 9*64+3, c.number("DBSIZE"))
}

func TestPipelinedScriptsShareAnEntryAndKeepTheirOrder(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Partitions: 4, EditMap: func(m *cluster.Map) { m.Databases = queueGroups }})[0]
	c, home := dial(t, n), ring.Partition(ring.Slot([]byte("{bull:q:}")), 4)
	script := "redis.call('INCR', ARGV[1]) return redis.call('INCR', KEYS[1])"
	count := 0
	pipeline := func(undeclared ...string) {
		var request []byte
		digest := strings.Trim(c.do("SCRIPT", "LOAD", script), `"`)
		for _, key := range undeclared {
			request = respclient.AppendCommand(request, "EVALSHA", digest, "1", "bull:q:count", key)
		}
		require.NoError(t, c.Write(request))
		for range undeclared {
			count++
			require.Equal(t, fmt.Sprint("(integer) ", count), c.next())
		}
	}
	logged := func() uint64 {
		status, err := n.Node.Status(t.Context())
		require.NoError(t, err)
		return status.Replicas[home].AppliedIndex
	}
	pipeline("bull:q:1")
	entries := logged()
	pipeline(slices.Repeat([]string{"bull:q:1"}, 30)...)
	require.Less(t, logged()-entries, uint64(10))

	elsewhere := nodetest.KeyOf((home+1)%4, 4)
	pipeline("bull:q:1", elsewhere, "bull:q:1", elsewhere, "bull:q:1")
	require.Equal(t, "1) \"34\"\n2) \"2\"", c.do("MGET", "bull:q:1", elsewhere))
}
