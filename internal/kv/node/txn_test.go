package node

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// lockCount returns the number of locked keys across all replicas.
func lockCount(nodes []*testNode) (n int) {
	for _, s := range nodes {
		for _, r := range s.node.replicas.All() {
			r.State().View(func(st *store.Store) { n += st.MetadataCount(store.Transactions) })
		}
	}
	return n
}

func flattenReply(reply string) string {
	return strings.TrimSpace(strings.ReplaceAll(reply, "\r\n", " "))
}

// In these tests, keys a to d belong to four partitions.
func TestCrossPartitionCommands(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i, test := range []struct{ line, reply string }{
		{"MSET a 1 b 2 c 3 d 4", "+OK"},
		{"MGET a b c d", "*4 $1 1 $1 2 $1 3 $1 4"},
		{"MSETNX a 5 e 5", ":0"},
		{"MSETNX e 5 f 6", ":1"},
		{"RENAME a g", "+OK"},
		{"EXISTS a", ":0"},
		{"GET g", "$1 1"},
		{"RENAME a g", "-ERR no such key"},
		{"COPY g a", ":1"},
		{"COPY b a", ":0"},
		{"RPUSH l1 x y z", ":3"},
		{"LMOVE l1 l2 LEFT RIGHT", "$1 x"},
		{"RPOPLPUSH l1 l2", "$1 z"},
		{"LMOVE nothing l2 LEFT RIGHT", "$-1"},
		{"LRANGE l2 0 -1", "*2 $1 z $1 x"},
		{"LMOVE a l2 LEFT RIGHT", "-WRONGTYPE Operation against a key holding the wrong kind of value"},
		{"SADD s1 x y", ":2"},
		{"SMOVE s1 s2 x", ":1"},
		{"SUNIONSTORE s3 s1 s2", ":2"},
		{"SINTERCARD 2 s3 s1", ":1"},
		{"ZADD z1 1 x 2 y", ":2"},
		{"ZUNIONSTORE z2 2 z1 s2", ":2"},
		{"ZSCORE z2 x", "$1 2"},
		{"DEL a b c d", ":4"},
	} {
		require.Equal(t, test.reply, flattenReply(nodes[i%3].do(strings.Fields(test.line)...)), test.line)
	}
	require.Equal(t, "*4 +OK :1 :2 $1 1", flattenReply(nodes[0].exec(nil, "SET a 1", "LPUSH q x", "LPUSH q y", "GET a")))
	require.Equal(t, "*2 $1 1 :2", flattenReply(nodes[1].exec(nil, "GET a", "LLEN q")))
	require.Equal(t, "*3 +OK $1 1 *2 $-1 $1 1", flattenReply(nodes[2].exec(nil, "RENAME a b", "GET b", "MGET a b")))
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

func TestCrossPartitionWatchAbortsTxn(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for _, changed := range []string{"a", "b", "c", ""} {
		w := nodes[0].watch("a", "b", "c")
		if changed != "" {
			require.Equal(t, "+OK\r\n", nodes[1].do("SET", changed, "x"))
		}
		want := "*1 +OK"
		if changed != "" {
			want = "*-1"
		}
		require.Equal(t, want, flattenReply(nodes[2].exec(w, "SET d y")), changed)
	}
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

// Clients on all nodes transfer amounts between accounts in different partitions, and others check the total, while
// leaders change.
func TestCrossPartitionTransfersPreserveSum(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 3)
	changes := startLeaderChurn(nodes, 4)
	accounts := []string{"a", "b", "c", "d", "e"}
	const each = 1000
	for _, a := range accounts {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", a, fmt.Sprint(each)))
	}
	var moved, readCount atomic.Int64
	var clients sync.WaitGroup
	shouldContinue := func() bool {
		return (moved.Load() < 100 || readCount.Load() < 50 || changes.n.Load() < 3) && time.Since(changes.start) < testTimeout
	}
	for i := range 6 {
		s, rng := nodes[i%3], rand.New(rand.NewPCG(uint64(i), 7))
		clients.Go(func() {
			for shouldContinue() {
				from, to, n := rng.IntN(5), rng.IntN(5), rng.IntN(10)
				reply := s.exec(nil, fmt.Sprintf("DECRBY %s %d", accounts[from], n), fmt.Sprintf("INCRBY %s %d", accounts[to], n))
				if !strings.HasPrefix(reply, "*2\r\n:") && !strings.HasPrefix(reply, "-UNKNOWNRESULT") {
					t.Errorf("transfer: %q", reply)
				}
				moved.Add(1)
			}
		})
		clients.Go(func() {
			for shouldContinue() {
				reply := s.exec(nil, "GET a", "GET b", "GET c", "GET d", "GET e")
				parts, ok := command.Elements([]byte(reply))
				if !ok || len(parts) != len(accounts) {
					t.Errorf("look: %q", reply)
					return
				}
				sum := 0
				for _, p := range parts {
					sum += parseBulkInt(t, string(p))
				}
				if sum != each*len(accounts) {
					t.Errorf("wrong total balance %d: %q", sum, reply)
				}
				readCount.Add(1)
			}
		})
	}
	clients.Wait()
	changes.end()
	t.Logf("%d transfers, %d reads, %d leader changes", moved.Load(), readCount.Load(), changes.n.Load())
	require.Positive(t, readCount.Load())
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

// A client's writes stay in order even if some are multi-step transactions.
func TestCrossPartitionWritesKeepPipelineOrder(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 20 {
		one, two := fmt.Sprint(2*i), fmt.Sprint(2*i+1)
		var calls []*command.Call
		for _, line := range []string{"SET a 0", "MSET a 1 b 1 c 1", "SET b " + one, "MSET b 2 d 2", "SET d " + two, "SET e x"} {
			calls = append(calls, nodes[i%3].newCall(strings.Fields(line)...))
		}
		nodes[i%3].node.Submit(calls)
		for _, c := range calls {
			require.Equal(t, "+OK\r\n", string(c.Wait()))
		}
		require.Equal(t, "*4 $1 1 $1 2 $1 1", strings.Join(strings.Fields(flattenReply(nodes[0].do("MGET", "a", "b", "c", "d")))[:7], " "))
		require.Equal(t, bulk(two), nodes[1].do("GET", "d"))
	}
}

func TestBlockingMoveAcrossPartitions(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	require.Equal(t, "*-1\r\n", nodes[0].do("BLMOVE", "a", "b", "LEFT", "RIGHT", "0.01"))
	waits := nodes[0].newCall("BRPOPLPUSH", "a", "b", "0")
	waits.Client = new(command.Client)
	nodes[0].node.Submit([]*command.Call{waits})
	require.Eventually(t, waits.Client.IsBlocked, testTimeout, service.RetryAfter)
	require.Equal(t, "*2 :1 +OK", flattenReply(nodes[1].exec(nil, "LPUSH a x", "SET c 1")), "a transaction pushes the awaited element")
	require.Equal(t, bulk("x"), string(waits.Wait()))
	require.Equal(t, "*1 $1 x", flattenReply(nodes[2].do("LRANGE", "b", "0", "-1")))
}

// The coordinator fails before the commit. Its locks are released, and the transaction has no effect.
func TestLocksOfFailedCoordinatorAreReleased(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	require.Equal(t, "+OK\r\n", nodes[0].do("MSET", "a", "1", "b", "1"))
	c := nodes[2].newCall("MSET", "a", "2", "b", "2")
	plan := nodes[2].newPlan(c, nodes[2].node.ID())
	require.Equal(t, "*0\r\n", nodes[2].step(plan.Lock(plan.Participants[0], false)))
	require.Positive(t, lockCount(nodes))
	nodes[2].stop()
	require.Equal(t, "+OK\r\n", nodes[0].do("MSET", "a", "3", "b", "3"), "the write waits until the locks are released")
	require.Equal(t, "*2 $1 3 $1 3", flattenReply(nodes[1].do("MGET", "a", "b")))
	require.Eventually(t, func() bool { return lockCount(nodes[:2]) == 0 }, testTimeout, service.RetryAfter)

	commit, _ := plan.Commit(false)
	require.Equal(t, "-"+command.ErrAborted+"\r\n", nodes[0].step(commit), "a commit after the abort is rejected")
}

// newPlan returns the plan of a transaction whose steps the test sends itself.
func (s *testNode) newPlan(c *command.Call, coordinator cluster.NodeID) *twophase.Plan {
	return twophase.NewPlan(s.node.router.Keys(), c, command.Lock{ID: []byte("12345678"), Coordinator: string(coordinator)})
}

func (s *testNode) step(r twophase.Request) string { return string(s.route(r).Wait()) }

// submitTo executes a call on the given partition.
func (s *testNode) submitTo(partition uint32, c *command.Call) string {
	s.node.router.Route(&replica.Request{Call: c, Partition: partition, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})
	return string(c.Wait())
}
