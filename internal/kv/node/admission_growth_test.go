package node

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// growingScript counts its executions in KEYS[1], and adds ARGV[1] values of 256 KiB.
const growingScript = `redis.call('INCR', KEYS[1])
for i = 2, ARGV[1] + 1 do redis.call('SETRANGE', KEYS[i], 2^18, 'x') end return 1`

func growingCall(key string, quarters int) []string {
	args := []string{"ringkv.run", "eval/5", "", "", "", growingScript, strconv.Itoa(quarters + 1), key}
	for i := range quarters {
		args = append(args, fmt.Sprintf("{%s}%d", key, i))
	}
	return append(args, strconv.Itoa(quarters))
}

func startLimited(t *testing.T, nodeCount, partitions int, limit int64) []*testNode {
	nodes := startCluster(t, nodeCount, partitions, nodeCount)
	for _, s := range nodes {
		s.node.admission.ledger.SetMemoryLimit(limit)
	}
	for _, s := range nodes {
		for p := range uint32(partitions) {
			require.Eventually(t, func() bool { return s.node.admission.ledger.Headroom(s.node.clock.Monotonic(), p) <= limit },
				testTimeout, time.Millisecond)
		}
	}
	return nodes
}

// requireWithinLimit checks that the replicas agree, and that no node has exceeded its memory limit by more than slack.
func requireWithinLimit(t *testing.T, nodes []*testNode, slack int64) {
	for _, s := range nodes {
		for _, r := range s.node.replicas.All() {
			require.Eventually(t, func() bool { return hash(s, r.Partition()) == hash(nodes[0], r.Partition()) }, testTimeout, 10*time.Millisecond)
		}
		u := s.node.admission.ledger.Usage()
		require.LessOrEqual(t, u.Peak, u.Limit+slack)
	}
}

func TestConcurrentLargeWritesShareTheFreeMemory(t *testing.T) {
	t.Parallel()
	const limit = 24 * mib
	for name, newCall := range map[string]func(s *testNode, key string) *command.Call{
		"scripts": func(s *testNode, key string) *command.Call { return s.newCall(growingCall(key, 28)...) },
		"scripts in transactions": func(s *testNode, key string) *command.Call {
			tx, script := new(command.Transaction), s.newCall(growingCall(key, 28)...)
			tx.Add(catalog.Commands.Lookup([]byte("incr")), s.newCall("INCR", "{"+key+"}transactions").Args, 2)
			tx.Add(script.Spec, script.Args, 2)
			spec, args := tx.Command(nil)
			return command.NewCall(spec, args, 2)
		},
		"SETRANGE": func(s *testNode, key string) *command.Call {
			return s.newCall("SETRANGE", key, strconv.Itoa(10*mib), "x")
		},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := startLimited(t, 3, 4, limit)
			// Leaders on different nodes coordinate with timeouts, which a busy machine can exceed. Package capacity tests
			// that with a simulated clock.
			makeLeader(t, nodes, nodes[0], 0, 1, 2, 3)
			var calls []*command.Call
			for i := range 12 {
				calls = append(calls, newCall(nodes[i%3], strconv.Itoa(i)))
				nodes[i%3].node.Submit(calls[i:])
			}
			succeeded := 0
			for i, c := range calls {
				reply, key := string(c.Wait()), strconv.Itoa(i)
				if strings.HasPrefix(reply, "*2") {
					require.Equal(t, bulk("1"), nodes[0].do("GET", "{"+key+"}transactions"), "the transaction runs once")
				}
				if strings.Contains(reply, "-OOM ") {
					require.Equal(t, ":0\r\n", nodes[0].do("EXISTS", key))
					continue
				}
				require.NotContains(t, reply, "-")
				if succeeded++; name != "SETRANGE" {
					require.Equal(t, bulk("1"), nodes[0].do("GET", key), "the script runs once")
				}
			}
			require.GreaterOrEqual(t, succeeded, 2)
			requireWithinLimit(t, nodes, limit/64)
		})
	}
}

func TestManySmallerScriptsShareTheFreeMemory(t *testing.T) {
	t.Parallel()
	nodes := startLimited(t, 1, 2, 16*mib)
	require.Contains(t, nodes[0].pipeline(64, func(i int) []string { return growingCall(strconv.Itoa(i), 4) }), "-OOM ")
	require.Greater(t, nodes[0].node.admission.ledger.Usage().Live, int64(15*mib))
	requireWithinLimit(t, nodes, 5*mib) // the last script may add 4 MiB
}

func TestDeferredScriptKeepsItsPlaceInAPipeline(t *testing.T) {
	t.Parallel()
	nodes := startLimited(t, 3, 1, 64*mib)
	for n, s := range nodes { // the leader, and nodes that forward
		key, client := strconv.Itoa(n), new(command.Client)
		var calls []*command.Call
		for i := range 30 {
			c := s.newCall("INCR", key)
			if i%10 == 0 {
				c = s.newCall(growingCall(key, 8+i/5)...)
			}
			c.Client, c.Ordered = client, i > 0
			calls = append(calls, c)
			s.node.Submit(calls[i:])
		}
		for i, c := range calls {
			want := i + 1
			if i%10 == 0 {
				want = 1
			}
			require.Equal(t, fmt.Sprintf(":%d\r\n", want), string(c.Wait()))
		}
	}
	requireWithinLimit(t, nodes, 0)
}

func TestLargeScriptSucceedsAmongSmallOnes(t *testing.T) {
	t.Parallel()
	nodes := startLimited(t, 3, 4, 32*mib)
	large := nodes[0].newCall(growingCall("large", 60)...)
	for round := 0; !large.IsComplete(); round++ {
		if round == 2 {
			nodes[0].node.Submit([]*command.Call{large})
		}
		require.Empty(t, nodes[round%3].pipeline(50, func(i int) []string { return growingCall(strconv.Itoa(i), 0) }))
	}
	require.Equal(t, ":1\r\n", string(large.Wait()))
}

func TestCopiesOfAValueInFlightAreCounted(t *testing.T) {
	t.Parallel()
	nodes := startLimited(t, 1, 1, 16*mib)
	lines := []string{"SETRANGE 0 3000000 x"}
	for i := range 15 {
		lines = append(lines, fmt.Sprintf("COPY %d %d", i, i+1))
	}
	require.Equal(t, "-"+command.ErrOOM+"\r\n", nodes[0].exec(nil, lines...))
	require.Contains(t, nodes[0].pipeline(len(lines), func(i int) []string { return strings.Fields(lines[i]) }), "-OOM ")
	require.Equal(t, ":5\r\n", nodes[0].do("DBSIZE"))
	requireWithinLimit(t, nodes, 0)
}

func TestScriptWaitsForDeletedDataInsteadOfFailing(t *testing.T) {
	t.Parallel()
	const other = 99 // stands for a partition that is freeing a huge collection
	s := startLimited(t, 1, 1, 64*mib)[0]
	a := s.node.admission
	a.ledger.Update(capacity.Replica{Partition: other, Member: true, Leader: true, Data: 60 * mib, Live: 60 * mib}, capacity.Garbage{})
	c := s.newCall(growingCall("k", 40)...)
	s.node.Submit([]*command.Call{c})
	require.Eventually(t, func() bool {
		_, waits := a.waking.Load(s.node.replica(0))
		return waits || c.IsComplete()
	}, testTimeout, time.Millisecond)
	a.ledger.Remove(other)
	require.Equal(t, ":1\r\n", string(c.Wait()))
}
