package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

func inDatabase(database int, key string) string {
	return string(ring.Spread.AppendStoredKey(nil, database, []byte(key)))
}

// While databases are swapped continuously, a reader always sees the complete contents of one of them.
func TestSwapDBIsAtomic(t *testing.T) {
	t.Parallel()
	nodes := startTxnCluster(t, 3, 8, 3)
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
					held := values[database*keys : (database+1)*keys]
					for _, v := range held {
						if string(v) != string(held[0]) {
							t.Errorf("database %d holds %q", database, held)
						}
					}
					seen = append(seen, string(held[0]))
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
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, retryAfter)
}

func TestSwapDBActsLikeWrite(t *testing.T) {
	t.Parallel()
	nodes := startTxnCluster(t, 3, 8, 3)
	one, two := inDatabase(1, "k"), inDatabase(2, "k")
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", one, "v", "EX", "100"))
	watched := nodes[1].watch(one, two)
	require.Equal(t, "+OK\r\n", nodes[0].do("ringkv.swapdb", "1", "2"))
	require.Equal(t, "*-1\r\n", nodes[1].exec(watched, "SET "+one+" x"), "the swap aborts a transaction that watches the key")
	require.Equal(t, "+OK\r\n", nodes[0].do("ringkv.swapdb", "2", "2"))
	require.Equal(t, "+OK\r\n", nodes[0].do("ringkv.swapdb", "0", "0"))
	require.Equal(t, "$-1\r\n", nodes[2].do("GET", one))
	require.Equal(t, ":100\r\n", nodes[2].do("TTL", two))

	waits := nodes[0].newCall("BLPOP", inDatabase(1, "queue"), "0")
	waits.Client = new(command.Client)
	nodes[0].node.Submit([]*command.Call{waits})
	require.Eventually(t, waits.Client.IsBlocked, testTimeout, retryAfter)
	require.Equal(t, ":1\r\n", nodes[1].do("RPUSH", "queue", "job"))
	require.Equal(t, "+OK\r\n", nodes[2].do("ringkv.swapdb", "0", "1"))
	require.Equal(t, "*2 $5 queue $3 job", flattenReply(string(waits.Wait())))

	require.Equal(t, fmt.Sprintf(":%d\r\n", 32<<20+1), nodes[0].do("SETRANGE", inDatabase(3, "long"), fmt.Sprint(32<<20), "x"))
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", inDatabase(4, "k"), "stays"))
	require.Contains(t, nodes[0].do("ringkv.swapdb", "3", "4"), "-ERR the two databases hold more than 32 MiB,")
	require.Equal(t, bulk("stays"), nodes[0].do("GET", inDatabase(4, "k")))
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", inDatabase(4, "k"), "free"), "a rejected swap leaves no locks")
}

// The coordinator fails during a swap. Before the commit point the swap has no effect; after it, the swap is completed.
func TestSwapDBResolvesAfterCoordinatorFailure(t *testing.T) {
	t.Parallel()
	for _, decided := range []bool{false, true} {
		nodes := startTxnCluster(t, 3, 8, 3)
		for database := range 2 {
			require.Equal(t, "+OK\r\n", nodes[0].do("SET", inDatabase(database, "a"), fmt.Sprint(database)))
		}
		c, id := nodes[2].newCall("ringkv.swapdb", "0", "1"), []byte("12345678")
		router := &nodes[2].node.view.Load().router
		require.Equal(t, uint32(command.MultiPartition), router.Route(nil, c)[0].Partition)
		plan, problem := router.Plan(c, 0, 0, nil)
		require.Empty(t, problem)
		require.Len(t, plan.Participants, 8)
		for _, at := range plan.Participants {
			spec, args := plan.Lock(at, &command.Lock{ID: id, Coordinator: string(nodes[2].node.ID())})
			require.True(t, plan.HandleLockReply(at, []byte(nodes[2].submitTo(at.Partition, command.NewCall(spec, args, 2)))))
		}
		require.Len(t, plan.PlanWrites(), 8)
		values := []string{"0", "1"}
		if decided {
			spec, args := plan.Commit(id)
			require.True(t, plan.HandleFinishReply(plan.Primary(), []byte(nodes[2].submitTo(plan.Primary().Partition, command.NewCall(spec, args, 2)))))
			values = []string{"1", "0"}
		}
		nodes[2].stop()
		for database, value := range values {
			require.Equal(t, bulk(value), nodes[0].do("GET", inDatabase(database, "a")), "the read waits until the swap is resolved")
			require.Equal(t, "+OK\r\n", nodes[1].do("SET", inDatabase(database, "b"), "x"))
		}
		require.Eventually(t, func() bool { return lockCount(nodes[:2]) == 0 }, testTimeout, retryAfter)
	}
}
