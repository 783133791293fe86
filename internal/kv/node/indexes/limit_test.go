package indexes_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const (
	memoryLimit = 4 << 20
	createTags  = "FT.CREATE i PREFIX 1 doc: SCHEMA t TAG"
)

var limited = nodetest.Options{Partitions: 2, Configure: func(n *nodetest.Node) {
	n.Options.MemoryLimit, n.Options.HistoryBytes = memoryLimit, 16<<10
}}

// writeTags writes hashes of about 1 KiB, whose distinct tags take more than that in an index. It returns how many were accepted.
func (c *client) writeTags(from, to int) (accepted int) {
	c.t.Helper()
	for ; from < to; from += 50 {
		var lines []string
		for i := from; i < min(from+50, to); i++ {
			var tags strings.Builder
			for tag := range 16 {
				fmt.Fprintf(&tags, "%d-%d-%s,", tag, i, strings.Repeat("x", 55))
			}
			lines = append(lines, fmt.Sprintf("HSET doc:%d t %s", i, &tags))
		}
		for _, reply := range c.pipeline(lines...) {
			if reply == "1" {
				accepted++
			} else {
				require.Contains(c.t, reply, "-OOM")
			}
		}
	}
	return accepted
}

func TestIndexCountsTowardTheMemoryLimitUntilItIsDropped(t *testing.T) {
	nodes, clients := start(t, limited)
	n, c := nodes[0], clients[0]
	require.Equal(t, 500, c.writeTags(0, 500))
	c.expect("[500]", createTags, countAll)
	fixture.WaitFor(t, "the index to count", func() bool {
		var keys, index int64
		for _, r := range n.Node.Replicas() {
			r.State().View(func(st *store.Store) { keys += st.Usage().Live })
			index += r.State().Derived.Live.Load()
		}
		return index > 500_000 && n.Node.DataHeadroom() <= memoryLimit-keys-index
	})

	count := 500 + c.writeTags(500, 3000)
	require.Less(t, count, 2200, "the keys alone would take little more than half of the limit")
	c.expect(fmt.Sprintf("[%d]", count), countAll)

	c.expect("OK", "FT.DROPINDEX i")
	waitFor(t, "the index to be freed", nodes, func() bool { return n.Node.DataHeadroom() > memoryLimit/4 })
	require.Equal(t, 500, c.writeTags(3000, 3500))
}

func TestIndexThatDoesNotFitFailsOnlyItsQueries(t *testing.T) {
	nodes, clients := start(t, nodetest.Options{Configure: limited.Configure})
	c := clients[0]
	require.Equal(t, 2800, c.writeTags(0, 2800))
	nodes[0].Node.Indexes().AdmitAll()
	c.expect("OK", createTags)
	waitFor(t, "the build to be given up", nodes, func() bool {
		reply := c.do(countAll + " TIMEOUT 20")
		if reply == "[2800]" { // on a busy machine, a build this small can end before its memory is counted
			c.expect("OK", "FT.DROPINDEX i")
			waitFor(t, "the index to be freed", nodes, func() bool { return indexBytes(nodes[0]) == 0 })
			c.expect("OK", createTags)
		}
		return strings.HasPrefix(reply, "-OOM the index")
	})
	fixture.WaitFor(t, "writes to be accepted", func() bool { return c.do("SET other 1") == "OK" })
	require.Zero(t, indexBytes(nodes[0]))
	status, err := nodes[0].Node.Status(t.Context())
	require.NoError(t, err)
	require.Equal(t, cluster.IndexesStatus{Count: 1, Builds: []cluster.IndexBuild{{Name: "i", LacksMemory: true}}}, status.Indexes)
	require.Contains(t, strings.Join(status.Problems, ""), "does not fit in memory")

	// The estimated size of the old index still does not fit after this.
	c.do("EVAL for·i=1200,2799·do·redis.call('del','doc:'..i)·end 0")
	fixture.WaitFor(t, "the index to be built", func() bool { return c.do(countAll) == "[1200]" })
	status, err = nodes[0].Node.Status(t.Context())
	require.NoError(t, err)
	require.Equal(t, cluster.IndexesStatus{Count: 1}, status.Indexes)
	require.Empty(t, status.Problems)
	require.Greater(t, status.IndexBytes(), uint64(1200_000))
}

func TestIndexThatCannotFitIsRefusedBeforeItEvictsAKey(t *testing.T) {
	_, clients := start(t, nodetest.Options{Nodes: 2, Replicas: 1, Partitions: 2, Configure: limited.Configure})
	c := clients[0]
	c.expect("OK", "CONFIG SET maxmemory-policy volatile-lru", "SELECT 1", "SET session 1 EX 1000")
	require.Equal(t, 2400, c.writeTags(0, 2400))
	c.expect("OK", "FT.CREATE small SCHEMA n NUMERIC")
	for _, through := range clients { // only one of the nodes has the keys
		through.expectError("OOM the index would need about 2", "SELECT 1", createTags)
		through.expectError("OOM the index would need about 2", "FT.ALTER small SCHEMA ADD t TAG")
	}
	c.expect("[small]", "FT._LIST")
	c.expect("2401", "DBSIZE")
}

func TestIndexThatFitsOnceCanBeReplaced(t *testing.T) {
	nodes, clients := start(t, limited)
	c := clients[0]
	require.Equal(t, 1300, c.writeTags(0, 1300))
	c.expect("[1300]", createTags, countAll)
	fixture.WaitFor(t, "the index to count", func() bool { return nodes[0].Node.DataHeadroom() < 1300_000 })
	c.expectError("OOM the index would need", "FT.CREATE second SCHEMA t TAG")
	c.expect("OK", "FT.DROPINDEX i", createTags)
	c.expect("OK", "FT.ALTER i SCHEMA ADD n NUMERIC")
}

func TestFullCacheMakesRoomForAnIndex(t *testing.T) {
	_, clients := start(t, limited)
	c := clients[0]
	c.expect("OK", "CONFIG SET maxmemory-policy allkeys-lru")
	require.Equal(t, 4000, c.writeTags(0, 4000))
	c.expect("OK", createTags)
	requireAllFound := func() {
		t.Helper()
		fixture.WaitFor(t, "eviction to rest", func() bool {
			replies := c.pipeline("DBSIZE", countAll, "DBSIZE")
			if replies[0] == replies[2] {
				require.Equal(t, "["+replies[0]+"]", replies[1])
				require.Len(t, replies[0], 4, "thousands of keys fit")
			}
			return replies[0] == replies[2]
		})
	}
	requireAllFound()
	require.Equal(t, 1000, c.writeTags(4000, 5000))
	requireAllFound()
}

func TestSpillingDoesNotHideAnIndexFromTheLimit(t *testing.T) {
	nodes, clients := start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		limited.Configure(n)
		n.Options.Tiering = true
	}})
	c, value := clients[0], strings.Repeat("x", 32<<10)
	c.expect("[0]", createTags, countAll)
	require.Equal(t, 2400, c.writeTags(0, 2400))
	for i := range 100 {
		c.expect("OK", fmt.Sprintf("SET other:%d %s", i, value))
		for range 100 { // the spiller reports to the ledger between the writes
			status, err := nodes[0].Node.Status(t.Context())
			require.NoError(t, err)
			require.Greater(t, status.MemoryUsed, uint64(2400_000))
			runtime.Gosched()
		}
	}
}
