package node

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func inDatabase(database int, key string) string {
	return string(ring.Spread.AppendStoredKey(nil, database, []byte(key)))
}

// While databases are swapped continuously, a reader always sees the complete contents of one of them.
func TestSwapDBIsAtomic(t *testing.T) {
	t.Parallel()
	testSwapDBIsAtomic(t, startCluster(t, 3, 8, 3))
}

func TestStreamedSwapDBIsAtomic(t *testing.T) {
	t.Parallel()
	testSwapDBIsAtomic(t, startStreamingCluster(t, 3, 2))
}

// startStreamingCluster starts a cluster with one replica per partition that streams in small blocks.
func startStreamingCluster(t *testing.T, nodeCount, partitions int) []*testNode {
	return startCluster(t, nodeCount, partitions, 1, func(s *testNode) { s.blockBytes = 4 << 10 })
}

func TestStreamedSwapDBCarriesEveryKeyAndBlocksOnlyItsDatabases(t *testing.T) {
	t.Parallel()
	s := startStreamingCluster(t, 1, 4)[0]
	keys := []string{"string", "list", "hash", "set", "zset", "stream"}
	s.script(`for i = 1, 600 do local e = 'element-' .. i
		redis.call('APPEND', KEYS[1], e) redis.call('RPUSH', KEYS[2], e) redis.call('HSET', KEYS[3], e, i) redis.call('SADD', KEYS[4], e)
		redis.call('ZADD', KEYS[5], i, e) redis.call('XADD', KEYS[6], i, 'f', e) redis.call('SET', 'small:' .. i, i) end`, "6", keys...)
	s.do("EXPIREAT", "hash", "4102444800")
	s.do("SET", inDatabase(5, "k"), "five")
	contents := func(database int) (replies []string) {
		for _, read := range []string{
			"GET string", "LRANGE list 0 -1", "HGET hash element-77", "HLEN hash", "EXPIRETIME hash", "SORT_RO set ALPHA", "SISMEMBER set element-9",
			"ZRANGE zset 0 -1", "ZSCORE zset element-8", "XRANGE stream - +", "GET small:1", "GET small:600",
		} {
			args := strings.Fields(read)
			args[1] = inDatabase(database, args[1])
			replies = append(replies, s.do(args...))
		}
		return replies
	}
	want, pop := contents(0), s.startBlocked("BLPOP", inDatabase(5, "queue"), "0")
	s.do("RPUSH", "queue", "job")

	held, swap := make(chan *replica.Request, 1), s.newCall("ringkv.swapdb", "0", "5")
	var blocks atomic.Int32
	config := s.node.txnConfig()
	intercepting(func(req *replica.Request) bool {
		if req.Call.Spec.Step != command.StepLock || len(req.Call.Args[3]) < 1<<10 || blocks.Add(1) != 3 {
			return false
		}
		held <- req
		return true
	})(&config)
	txn.New(config).Start(swap, s.node.clock.Monotonic()+testTimeout.Nanoseconds())
	block, write := <-held, s.newCall("APPEND", inDatabase(5, "small:2"), "+")
	s.node.Submit([]*command.Call{write})
	require.Equal(t, "+OK\r\n", s.do("MSET", inDatabase(6, "k"), "other", inDatabase(9, "k"), "other"))
	require.Equal(t, bulk("other"), s.do("GET", inDatabase(6, "k")))
	require.Positive(t, lockCount([]*testNode{s}))
	s.node.router.Route(block)

	require.Equal(t, "+OK\r\n", string(swap.Wait()))
	require.Equal(t, ":2\r\n", string(write.Wait()), "the write follows the swap")
	require.Contains(t, string(pop.Wait()), "job")
	require.Equal(t, want, contents(5))
	require.Equal(t, "*2 :1 $4 five", flattenReply(s.exec(nil, "DBSIZE", "GET k")))
	require.Equal(t, "+OK\r\n", s.do("ringkv.swapdb", "5", "0"))
	require.Equal(t, want, contents(0))
	require.Equal(t, ":606\r\n", s.do("DBSIZE"))
	require.Equal(t, bulk("other"), s.do("GET", inDatabase(6, "k")))
	require.False(t, hasStaged(s))
}

func TestSwapDBStreamsLargeDatabasesIfThereIsRoom(t *testing.T) {
	t.Parallel()
	s, size := startCluster(t, 1, 1, 1)[0], fmt.Sprintf(":%d\r\n", 33*mib+1)
	require.Equal(t, size, s.do("SETRANGE", "long", fmt.Sprint(33*mib), "x"))
	require.Equal(t, "+OK\r\n", s.do("ringkv.swapdb", "0", "1"))
	require.Equal(t, size, s.do("STRLEN", inDatabase(1, "long")))
	s.node.admission.ledger.SetMemoryLimit(45 * mib)
	require.Contains(t, s.do("ringkv.swapdb", "0", "1"), "-OOM ")
	require.Equal(t, size, s.do("STRLEN", inDatabase(1, "long")))
	require.Eventually(t, func() bool { return !hasStaged(s) && lockCount([]*testNode{s}) == 0 }, testTimeout, service.RetryAfter)
}

// A replica that was rebuilt from a snapshot has its keys in other places of the index.
func TestSwapDBHasTheSameEffectOnARebuiltReplica(t *testing.T) {
	t.Parallel()
	for name, swap := range map[string]func(*testNode) string{
		"alone":            func(s *testNode) string { return s.do("ringkv.swapdb", "0", "1") },
		"in a transaction": func(s *testNode) string { return s.exec(nil, "ringkv.swapdb 0 1", "DBSIZE") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := []*testNode{startTestNode(t, "n1"), startTestNode(t, "n2"), startTestNode(t, "n3")}
			m := testMap(nodes, 1, 3)
			m.Settings.CompactionOperations, m.BatchFormat = 10, formats.Latest
			publish(t, m, nodes...)
			waitReady(t, nodes...)
			for batch := range 40 {
				set, del := []string{"MSET"}, []string{"DEL"}
				for i := range 50 {
					set, del = append(set, fmt.Sprint(batch, ":", i), "v"), append(del, fmt.Sprint(batch-1, ":", 2*i))
				}
				require.Equal(t, "+OK\r\n", nodes[0].do(set...))
				nodes[0].do(del...)
			}
			fixture.WaitFor(t, "a snapshot", func() bool {
				nodes[0].do("INCR", "counter")
				files, _ := nodes[2].fs.List(filepath.Join(nodes[2].dir, snapshotDir))
				return slices.ContainsFunc(files, func(name string) bool { return strings.HasSuffix(name, ".snap") })
			})
			nodes[2].stopAndWaitForPeers(nodes[:2]...)
			nodes[2].start()
			waitReady(t, nodes...)
			require.Contains(t, swap(nodes[0]), "+OK\r\n")
			fixture.WaitFor(t, "equal replicas", func() bool {
				return hash(nodes[0], 0) == hash(nodes[1], 0) && hash(nodes[0], 0) == hash(nodes[2], 0)
			})
		})
	}
}

func TestAFullNodeSwapsSmallDatabases(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{1, 4} {
		s := startCluster(t, 1, partitions, 1)[0]
		require.Equal(t, ":6000001\r\n", s.do("SETRANGE", inDatabase(2, "other"), "6000000", "x"))
		require.Equal(t, ":1000001\r\n", s.do("SETRANGE", "long", "1000000", "x"))
		require.Equal(t, ":1\r\n", s.do("SADD", inDatabase(1, "set"), "x"))
		limitMemory(t, s, 6*mib, s)
		require.Contains(t, s.do("SET", "k", "v"), "-OOM ")
		require.Equal(t, "+OK\r\n", s.do("ringkv.swapdb", "0", "1"))
		require.Equal(t, bulk("x"), s.do("GETRANGE", inDatabase(1, "long"), "1000000", "-1"))
		require.Equal(t, ":1\r\n", s.do("SCARD", "set"))
		require.Contains(t, s.do("ringkv.swapdb", "0", "2"), "-OOM ", "the second copy would exceed the budget")
	}
}

func testSwapDBIsAtomic(t *testing.T, nodes []*testNode) {
	const keys = 5 // spread over several partitions in database 0
	var reads []string
	for database := range 3 {
		for k := range keys {
			name := inDatabase(database, fmt.Sprint("k", k))
			require.Equal(t, "+OK\r\n", nodes[0].do("SET", name, fmt.Sprint(database)))
			reads = append(reads, "GET "+name)
		}
		require.Equal(t, ":1\r\n", nodes[0].do("RPUSH", inDatabase(database, "list"), fmt.Sprint("of ", database)))
	}
	var swaps, readCount atomic.Int64
	var clients sync.WaitGroup
	shouldContinue := func() bool { return !t.Failed() && (swaps.Load() < 20 || readCount.Load() < 20) }
	for i := range 2 {
		clients.Go(func() {
			for n := i; shouldContinue(); n++ {
				if reply := nodes[i].do("ringkv.swapdb", fmt.Sprint(n%3), fmt.Sprint((n+1)%3)); reply != "+OK\r\n" {
					t.Errorf("swap: %q", reply)
				}
				swaps.Add(1)
			}
		})
		clients.Go(func() {
			for shouldContinue() {
				reply := nodes[i+1].exec(nil, reads...)
				values, ok := command.Elements([]byte(reply))
				if !ok || len(values) != len(reads) {
					t.Errorf("look: %q", reply)
					return
				}
				var seen []string
				for database := range 3 {
					contents := values[database*keys : (database+1)*keys]
					for _, v := range contents {
						if string(v) != string(contents[0]) {
							t.Errorf("database %d holds %q", database, contents)
						}
					}
					seen = append(seen, string(contents[0]))
				}
				slices.Sort(seen)
				if strings.Join(seen, "") != bulk("0")+bulk("1")+bulk("2") {
					t.Errorf("the swap was not atomic: the databases contain %q", seen)
				}
				readCount.Add(1)
			}
		})
	}
	clients.Wait()
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

func TestSwapDBActsLikeWrite(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	one, two := inDatabase(1, "k"), inDatabase(2, "k")
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", one, "v", "EXAT", "4102444800"))
	watched := nodes[1].watch(one, two)
	require.Equal(t, "+OK\r\n", nodes[0].do("ringkv.swapdb", "1", "2"))
	require.Equal(t, "*-1\r\n", nodes[1].exec(watched, "SET "+one+" x"), "the swap aborts a transaction that watches the key")
	require.Equal(t, "+OK\r\n", nodes[0].do("ringkv.swapdb", "2", "2"))
	require.Equal(t, "+OK\r\n", nodes[0].do("ringkv.swapdb", "0", "0"))
	require.Equal(t, "$-1\r\n", nodes[2].do("GET", one))
	require.Equal(t, ":4102444800\r\n", nodes[2].do("EXPIRETIME", two))

	waits := nodes[0].newCall("BLPOP", inDatabase(1, "queue"), "0")
	waits.Client = new(command.Client)
	nodes[0].node.Submit([]*command.Call{waits})
	require.Eventually(t, waits.Client.IsBlocked, testTimeout, service.RetryAfter)
	require.Equal(t, ":1\r\n", nodes[1].do("RPUSH", "queue", "job"))
	require.Equal(t, "+OK\r\n", nodes[2].do("ringkv.swapdb", "0", "1"))
	require.Equal(t, "*2 $5 queue $3 job", flattenReply(string(waits.Wait())))

}

// The coordinator fails during a swap. Before the commit point the swap has no effect; after it, the swap is completed.
func TestSwapDBResolvesAfterCoordinatorFailure(t *testing.T) {
	t.Parallel()
	for _, decided := range []bool{false, true} {
		nodes := startCluster(t, 3, 8, 3)
		for database := range 2 {
			require.Equal(t, "+OK\r\n", nodes[0].do("SET", inDatabase(database, "a"), fmt.Sprint(database)))
		}
		c := nodes[2].newCall("ringkv.swapdb", "0", "1")
		router := &nodes[2].node.router.View().Keys
		require.Equal(t, uint32(routing.MultiPartition), router.Route(nil, c)[0].Partition)
		plan := nodes[2].newPlan(c, nodes[2].node.ID())
		require.Len(t, plan.Participants, 8)
		for _, at := range plan.Participants {
			require.True(t, plan.SetReads(at, twophase.Decode([]byte(nodes[2].step(plan.Lock(at, false))))))
		}
		writers := plan.PlanWrites()
		require.Len(t, writers, 8)
		values := []string{"0", "1"}
		if decided {
			commit, _ := plan.Commit(false)
			require.Regexp(t, `^\*\d`, nodes[2].step(commit))
			values = []string{"1", "0"}
		}
		nodes[2].stop()
		for database, value := range values {
			require.Equal(t, bulk(value), nodes[0].do("GET", inDatabase(database, "a")), "the read waits until the swap is resolved")
			require.Equal(t, "+OK\r\n", nodes[1].do("SET", inDatabase(database, "b"), "x"))
		}
		require.Eventually(t, func() bool { return lockCount(nodes[:2]) == 0 }, testTimeout, service.RetryAfter)
	}
}
