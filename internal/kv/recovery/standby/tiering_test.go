package standby_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func tiered(memory uint64) func(*nodetest.Node) {
	return func(n *nodetest.Node) { n.Options.MemoryLimit, n.Options.Tiering = memory, true }
}

func spill(sites ...*site) {
	for _, s := range sites {
		for _, n := range s.nodes {
			require.NoError(s.t, n.Node.Tiering().SpillAll())
		}
	}
}

func (s *site) write(args ...string) {
	s.t.Helper()
	reply := s.do(args...)
	require.False(s.t, strings.HasPrefix(reply, "-"), "%.40q: %s", args, reply)
}

// requireNoBlockingReads checks that the nodes have needed cold values, and never waited for one under a lock.
func (s *site) requireNoBlockingReads() {
	s.t.Helper()
	for _, n := range s.nodes {
		status, err := n.Node.Status(s.t.Context())
		require.NoError(s.t, err)
		require.Positive(s.t, status.Tier.Reads)
		require.Zero(s.t, status.Tier.BlockingReads)
	}
}

func padded(i int) string { return fmt.Sprintf("%0200d", i) }

// fillCollections creates a string and a small hash in each of two partitions, and a large collection of each type.
func fillCollections(s *site) {
	for p := range 2 {
		s.write("SET", nodetest.KeyOf(uint32(p), 2), padded(p))
		s.write("HSET", fmt.Sprint("small", p), "a", padded(1)[150:], "b", padded(2)[150:])
	}
	s.write("EVAL", `for i = 1, 600 do
		local v = string.rep('0', 200 - #tostring(i)) .. i
		redis.call('hset', KEYS[1], i, v); redis.call('rpush', KEYS[2], v); redis.call('sadd', KEYS[3], v)
		redis.call('zadd', KEYS[4], i, v); redis.call('xadd', KEYS[5], '*', 'f', v)
	end`, "5", "{c}hash", "{c}list", "{c}set", "{c}sorted", "{c}stream")
}

// modifyCold makes writes that need values which are cold in both clusters, and compares the clusters.
func modifyCold(primary, standby *site, round int) {
	a, b, n := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2), fmt.Sprint(round)
	for _, group := range [][][]string{
		{
			{"APPEND", a, n}, {"HSET", "small0", n, n}, {"HSET", "{c}hash", "7", n, "500", n}, {"LSET", "{c}list", "300", n},
			{"SPOP", "{c}set", "3"}, {"ZINCRBY", "{c}sorted", "100", padded(round)}, {"XADD", "{c}stream", "MAXLEN", "550", "*", "f", n},
		},
		{ // Scans are interrupted when they miss.
			{"EVAL", "redis.call('rpush', KEYS[2], #redis.call('hgetall', KEYS[1]), math.random(99))", "2", "{c}hash", "{c}list"},
			{"SORT", "{c}set", "ALPHA", "STORE", "{c}ordered"}, {"ZUNIONSTORE", "{c}union", "2", "{c}sorted", "{c}set"},
			{"EVAL", "redis.call('append', KEYS[1], string.sub(redis.call('get', KEYS[2]), -3))", "2", b, a},
			{"COPY", "small1", "copy" + n}, {"LMOVE", "{c}list", nodetest.KeyOf(0, 2) + n, "LEFT", "LEFT"},
		},
	} {
		spill(primary, standby)
		for _, args := range group {
			primary.write(args...)
		}
		standby.act(cluster.ActionWait, 0)
	}
	spill(primary, standby)
	standby.requireIdentical()
	for _, read := range [][]string{{"MGET", a, b}, {"LRANGE", "{c}list", "0", "-1"}, {"HGET", "{c}hash", "500"}} {
		require.Equal(primary.t, primary.do(read...), standby.read(read...))
	}
}

func TestTieringOnBothClusters(t *testing.T) {
	t.Parallel()
	east, west := newSite(t, 1, cluster.BackupLocation{}, tiered(64<<20)), newSite(t, 2, cluster.BackupLocation{}, tiered(64<<20))
	east.spec.Settings.Follow = west.direct()
	fillCollections(east.createPrimary(2))
	spill(east)
	west.createStandby(east.direct())
	modifyCold(east, west, 1)
	west.act(cluster.ActionSwitchover, 2)
	east, west = west, east
	modifyCold(east, west, 2)

	kept, lost := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	before := east.do("MGET", kept, lost)
	west.stopFollowing()
	west.awaitReason(cluster.StandbyNotConfigured)
	east.write("APPEND", lost, "lost")
	after := east.do("GET", lost)
	spill(east, west)
	west.act(cluster.ActionFailover, 3)
	require.Equal(t, before, west.do("MGET", kept, lost))
	west.change(func(spec *coordinator.Spec) { spec.Settings.Follow = east.direct() })
	fork := east.awaitStatus("the fence", func(s *cluster.StandbyStatus) bool { return s.Role == cluster.Superseded }).Fork
	for _, key := range []string{kept, lost} {
		status, err := east.nodes[0].Node.Key(t.Context(), []byte(key))
		require.NoError(t, err)
		require.Equal(t, key == lost, fork.IsLater(0, []byte(key), status.Version), key)
	}
	require.Equal(t, after, east.read("GET", lost))
	east.requireNoBlockingReads()
	west.requireNoBlockingReads()
}

func TestStandbyWithTieringFollowsSplitsAndMerges(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}, tiered(64<<20)).createPrimary(2)
	fillCollections(east)
	west := newSite(t, long.Pick(1, 3), cluster.BackupLocation{}, tiered(64<<20)).createStandby(east.direct())
	for round, partitions := range long.Pick([]int{4, 2}, []int{4, 2, 8, 2, 4, 2}) {
		spill(east, west)
		east.change(func(spec *coordinator.Spec) { spec.Partitions = partitions })
		modifyCold(east, west, round+1) // while the partitions change
		east.awaitPartitions(partitions)
		west.awaitPartitions(partitions)
	}
	modifyCold(east, west, 100)
	west.requireNoBlockingReads()
}

func TestStandbyWithTieringCatchesUpWithMoreThanItsMemory(t *testing.T) {
	t.Parallel()
	const memory, keys, length = 8 << 20, 48, 256 << 10
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}, tiered(memory)).createStandby(east.direct())
	for _, args := range [][]string{{"SETRANGE", fmt.Sprint(length), "a"}, {"APPEND", "b"}} {
		written, resume := context.WithCancel(t.Context())
		west.crashAt.Store(new(func(string) error { <-written.Done(); return nil })) // it falls behind
		spill(west)
		for i := range keys {
			east.write(append([]string{args[0], fmt.Sprint("key", i)}, args[1:]...)...)
		}
		resume()
		last := fmt.Sprint("key", keys-1)
		fixture.WaitFor(t, "the last write", func() bool { return west.read("STRLEN", last) == east.do("STRLEN", last) })
	}
	west.requireIdentical()
	west.requireNoBlockingReads()
}

func TestNodesReadOneColdSeedConcurrently(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}, tiered(64<<20)).createPrimary(1)
	fillCollections(east)
	spill(east)
	set, err := east.nodes[0].Server.Backups.Snapshotter(manager.ForSharing).Take(t.Context())
	require.NoError(t, err)
	defer set.Close()
	require.Greater(t, set.Partitions[0].Bytes, uint64(5*600*200), "the size includes cold values")
	digests := make([]uint64, 4)
	var readers sync.WaitGroup
	for i := range digests {
		readers.Go(func() {
			r, err := set.Open(t.Context(), 0)
			if assert.NoError(t, err) {
				digests[i], err = store.Digest(r)
				assert.NoError(t, errors.Join(err, r.Close()))
			}
		})
	}
	readers.Wait()
	require.Len(t, slices.Compact(digests), 1)
}
