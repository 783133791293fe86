package node

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// In these tests, keys a to d belong to four partitions.

// newPipeline returns the calls that the RESP server submits for a pipeline.
func (s *testNode) newPipeline(sequential bool, lines ...string) (calls []*command.Call) {
	client := new(command.Client)
	for _, line := range lines {
		c := s.newCall(strings.Fields(line)...)
		c.Client, c.Ordered, c.Sequential = client, true, sequential
		calls = append(calls, c)
	}
	return calls
}

func (s *testNode) startPipeline(sequential bool, lines ...string) []*command.Call {
	calls := s.newPipeline(sequential, lines...)
	s.node.Submit(calls)
	return calls
}

func repliesOf(calls []*command.Call) string {
	var replies []string
	for _, c := range calls {
		replies = append(replies, flattenReply(string(c.Wait())))
	}
	return strings.Join(replies, ", ")
}

func TestPipelinesKeepTheirOrderAcrossPartitions(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	finish := lockKey(t, s, "b")
	writes, reads := s.startPipeline(true, "INCR b", "SET a 1"), s.startPipeline(true, "EXISTS b", "GET c")
	require.Equal(t, "+OK\r\n", s.do("SET", "{a}later", "1"))
	require.Equal(t, "$-1\r\n", s.do("GET", "a"))
	s.do("SET", "c", "new")
	finish()
	require.Equal(t, ":101, +OK", repliesOf(writes))
	require.Equal(t, ":1, $3 new", repliesOf(reads))

	require.Equal(t, "+OK\r\n", s.do("ringkv.setting", command.PipelineOrderSetting, command.OrderByPartition))
	require.Eventually(t, func() bool {
		defer lockKey(t, s, "b")()
		return s.startPipeline(true, "GET b", "GET c")[1].IsComplete()
	}, testTimeout, service.RetryAfter)
}

// A long pipeline runs as one transaction, but must not wait as one: its calls before a locked key complete.
func TestMergedPipelineRunsInStagesIfAKeyIsLocked(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	for i, key := range []string{"b", "c", "d"} {
		finish := lockKey(t, s, key)
		first := "{a}first" + strconv.Itoa(i)
		calls := s.startPipeline(true, "INCR "+first, "INCR a", "INCR b", "INCR c", "INCR d")
		require.Equal(t, ":1\r\n", fixture.Reply(t, calls[0]), key)
		finish()
		require.NotContains(t, repliesOf(calls[1:]), "-", key)
	}
}

func TestCallsAfterATimeoutAreNotExecuted(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	defer lockKey(t, s, "b")()
	calls := s.newPipeline(true, "INCR b", "SET a 1")
	calls[0].Deadline = time.Now().Add(time.Millisecond)
	s.node.Submit(calls)
	require.Regexp(t, "^-CLUSTERDOWN .*, -CLUSTERDOWN an earlier command", repliesOf(calls))
	require.Equal(t, "$-1\r\n", s.do("GET", "a"))
}

func TestLongPipelinesRunAsOneTransaction(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 4, 1)
	s, entries := nodes[0], func() (n uint64) {
		for _, s := range nodes {
			for _, r := range s.node.replicas.All() {
				n += r.Status().AppliedIndex
			}
		}
		return n
	}
	var lines []string
	for range 25 {
		lines = append(lines, "INCR a", "INCR b", "INCR c", "INCR d")
	}
	before := entries()
	calls := s.startPipeline(true, append(lines, "LPUSH a x", "ringkv.among GET b")...)
	require.Regexp(t, `^:1, :1, :1, :1, :2, .*, :25, -WRONGTYPE .*, \$2 25$`, repliesOf(calls))
	require.Less(t, entries()-before, uint64(25))
	reads := s.startPipeline(true, "GET a", "GET b", "EXISTS c", "STRLEN d", "GET e", "GET b", "MGET c d", "GET a")
	require.Equal(t, "$2 25, $2 25, :1, :2, $-1, $2 25, *2 $2 25 $2 25, $2 25", repliesOf(reads))
}

func TestAPipelineDeletesOnAFullNode(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("MSET", "a", "1", "c", "1")
	s.node.admission.ledger.SetMemoryLimit(1)
	require.Regexp(t, "^:1, -OOM .*, :1, -OOM ", repliesOf(s.startPipeline(true, "DEL a", "SET b 1", "DEL c", "SET d 1")))
}

func TestATransactionDoesNotOvertakeAnEarlierWriteToItsKeys(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	finish := lockKey(t, s, "b")
	calls := s.startPipeline(false, "MSET b 1 {b}source 1", "COPY {b}source a", "SET c 1")
	s.do("COPY", "d", "a") // passes through the same lane
	finish()
	require.Equal(t, "+OK, :1, +OK", repliesOf(calls))
}

func TestCallsThatWereRoutedBeforeASplitFindTheirPartition(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	routeToParent := func(calls ...*command.Call) []*command.Call {
		for _, c := range calls {
			s.node.router.Route(&replica.Request{Call: c, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})
		}
		return calls
	}
	script := s.newCall(scriptArgs("ringkv.run", "return redis.call('INCR', KEYS[1])", "a")...) // a has moved, and b has not
	require.Equal(t, ":1, *1 :2", repliesOf(routeToParent(script, s.newCall(multi([]string{"INCR", "a"})...))))

	finish := lockKey(t, s, "b")
	calls := routeToParent(s.newPipeline(true, "INCR b", "INCR a")...)
	require.Equal(t, ":3\r\n", s.do("INCR", "a"))
	finish()
	require.Equal(t, ":101, :4", repliesOf(calls))
}

// The leader rejects a client's command that was routed before a split even if its key has not moved. The rest of the pipeline
// must be rejected with it, including internal commands such as logged reads and transactions.
func TestNoCallOvertakesOneThatASplitRejected(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	calls := append(s.newPipeline(true, "INCR b", "ringkv.among GET b"), s.newCall(multi([]string{"INCR", "b"})...))
	calls[2].Client, calls[2].Ordered, calls[2].Sequential = calls[0].Client, true, true
	for _, c := range calls {
		s.node.router.Execute(&replica.Request{Call: c, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})
	}
	require.Equal(t, ":1, $1 1, *1 :2", repliesOf(calls))
}

// The node learns of the split after it has chosen the parent for the first write, and before it sends that write.
func TestWritesKeepTheirOrderWhenASplitBecomesKnownBetweenThem(t *testing.T) {
	t.Parallel()
	for name, submit := range map[string]func(*Node, []*command.Call){
		"together": (*Node).Submit,
		"separately": func(n *Node, calls []*command.Call) {
			for i := range calls {
				n.Submit(calls[i : i+1])
			}
		},
	} {
		for _, onLeader := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, on the leader: %t", name, onLeader), func(t *testing.T) {
				t.Parallel()
				nodes := startCluster(t, 2, 1, 1)
				leader := leaderOf(t, 0, nodes...)
				s := nodes[slices.IndexFunc(nodes, func(s *testNode) bool { return (s == leader) == onLeader })]
				calls := s.newPipeline(name == "together", "INCR a", "INCR a", "INCR a")
				var once sync.Once
				calls[0].OnRoute = func(uint32, string) { once.Do(func() { split(t, 0, nodes...) }) }
				submit(s.node, calls)
				require.Equal(t, ":1, :2, :3", repliesOf(calls))
			})
		}
	}
}

func TestOrderedPipelinesCountAsTrafficThatWouldSpanPartitions(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	lines := []string{"INCR " + keyOf(0, 2), "INCR " + keyOf(1, 2), "INCR " + keyOf(1, 2)}
	for want, sequential := range []bool{false, true} {
		repliesOf(s.startPipeline(sequential, lines...))
		require.EqualValues(t, want, s.node.keyStats.MultiSlotTraffic().SpanningCommands(2))
	}
}
