package node

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// startWithBudget starts a node with two partitions whose budget follows its memory limit.
func startWithBudget(t *testing.T, limit uint64) *testNode {
	s := startCluster(t, 1, 2, 1)[0]
	s.stop()
	s.memoryLimit = limit
	s.start()
	waitReady(t, s)
	return s
}

func TestCopiesOfCrossPartitionWritesMustFitTheBudget(t *testing.T) {
	t.Parallel()
	s := startWithBudget(t, 48*mib)
	s.stop()
	s.blockBytes = 32 * mib // so that the value is part of the commit, as the writes of a script are
	s.start()
	waitReady(t, s)
	source, target := keyOf(0, 2), keyOf(1, 2)
	s.do("SETRANGE", source, strconv.Itoa(5*mib), "x")
	for range 2 { // the first commit record must not cause a refusal
		require.Equal(t, ":1\r\n", s.do("COPY", source, target))
		require.Equal(t, ":1\r\n", s.do("DEL", target))
	}
	s.do("SETRANGE", "{"+source+"}other", strconv.Itoa(30*mib), "x")
	require.Contains(t, s.do("COPY", source, target), "-OOM not enough memory for the data")
	require.Equal(t, ":1\r\n", s.do("COPY", source, "{"+source+"}copy"), "the value itself fits")
	require.Equal(t, ":1\r\n", s.do("DEL", "{"+source+"}copy"))
	require.Equal(t, "+OK\r\n", s.do("RENAME", source, target), "it adds no data")
}

func TestScriptsOfACrossPartitionTransactionShareTheFreeMemory(t *testing.T) {
	t.Parallel()
	s := startWithBudget(t, 16*mib)
	var scripts [][]string
	for i := range uint32(10) {
		key := "{" + keyOf(i%2, 2) + "}" + strconv.Itoa(int(i))
		scripts = append(scripts, []string{"ringkv.run", "eval/5", "", "", "", "return redis.call('SETRANGE', KEYS[1], 3e6, 'x')", "1", key})
	}
	require.Contains(t, s.do(multi(scripts...)...), "-OOM ")
	require.Equal(t, ":0\r\n", s.do("DBSIZE"))
	require.Equal(t, "*2\r\n:3000001\r\n:3000001\r\n", s.do(multi(scripts[:2]...)...))
}

// peakBudget runs a call, and returns its reply and the most of the budget that was in use when it sent a request.
func (s *testNode) peakBudget(args ...string) (reply string, peak int64) {
	var mu sync.Mutex
	c := s.coordinate(intercepting(func(*replica.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		peak = max(peak, s.node.Budget().Used())
		return false
	}), args...)
	reply = string(c.Wait())
	mu.Lock()
	defer mu.Unlock()
	return reply, peak
}

func TestCrossPartitionReadsReserveTheirIntermediateResults(t *testing.T) {
	t.Parallel()
	s := startWithBudget(t, 64*mib)
	a, b := keyOf(0, 2), keyOf(1, 2)
	for _, key := range []string{a, b} { // 1 MB in all
		s.script(`for i = 1, 500 do redis.call('SADD', KEYS[1], ('x'):rep(1000) .. i) end`, "1", key)
	}
	reply, peak := s.peakBudget(scriptArgs("ringkv.runread", "return redis.call('SINTERCARD', 2, KEYS[1], KEYS[2])", a, b)...)
	require.Equal(t, ":500\r\n", reply)
	require.Greater(t, peak, int64(3_000_000))
}

func TestAWorkspaceCannotOverdrawMoreThanASmallPodHas(t *testing.T) {
	t.Parallel()
	s := startWithBudget(t, 48*mib)
	args := []string{"BITOP", "OR", "result"}
	for i := range 36 {
		args = append(args, strconv.Itoa(i))
		s.do("SETRANGE", strconv.Itoa(i), strconv.Itoa(mib-1), "x")
	}
	require.Contains(t, s.do(args...), "-OOM not enough memory for the data")
	require.Equal(t, ":1048576\r\n", s.do(args[:19]...), "it needs more than the budget, but not too much")
}

func TestContentionDoesNotMakeATransactionRunOutOfMemory(t *testing.T) {
	t.Parallel()
	s := startWithBudget(t, 72*mib)
	commands := [][]string{{"INCR", "n"}}
	for i := range 56 {
		commands = append(commands, []string{"BITCOUNT", strconv.Itoa(i)})
		s.do("SETBIT", strconv.Itoa(i), strconv.Itoa(8*mib-1), "1")
	}
	var conflict sync.Once
	c := s.coordinate(intercepting(func(r *replica.Request) (refused bool) {
		if conflict.Do(func() { refused = true }); refused {
			r.Call.Out.Error(command.ErrLocked)
			r.Call.Finish()
		}
		return refused
	}), multi(commands...)...)
	require.Equal(t, "*57\r\n"+strings.Repeat(":1\r\n", 57), string(c.Wait()))
}

func TestBlockedStreamReadsWaitForMemoryForAllCopies(t *testing.T) {
	t.Parallel()
	const size = 400_000
	s := startWithBudget(t, 64*mib)
	require.Equal(t, bulk("1-1"), s.do("XADD", "x", "1-1", "f", strings.Repeat("v", size)))
	b := s.node.Budget()
	var others budget.Account
	others.Init(b, budget.Requests)
	others.Force(b.Capacity() + size)
	read := s.newCall("XREAD", "BLOCK", "0", "STREAMS", "x", "0")
	s.node.router.Submit([]*command.Call{read})
	require.Eventually(t, func() bool { return b.Waiting() == 1 }, testTimeout, time.Millisecond)
	others.Release(size*5/2 - b.Available())
	require.Equal(t, 1, b.Waiting())
	others.Close()
	require.Greater(t, len(read.Wait()), size)
}

func TestCallsBehindALargeCommitGetMoreTime(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	const timeout = 400 * time.Millisecond
	var deadlines []int64 // of the commits
	queued, config := make(chan struct{}), s.node.txnConfig()
	intercepting(func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepCommit {
			<-queued
			deadlines = append(deadlines, req.Deadline)
		}
		return false
	})(&config)
	txns, deadline := txn.New(config), s.node.clock.Monotonic()+timeout.Nanoseconds()
	var calls []*command.Call
	for range 2 {
		c := s.newCall(scriptArgs("ringkv.run", "redis.call('DEL', KEYS[1]) return redis.call('APPEND', KEYS[2], ('x'):rep(2^21))", "a", "b")...)
		txns.Start(c, deadline)
		calls = append(calls, c)
	}
	close(queued)
	require.Equal(t, ":2097152, :4194304", repliesOf(calls))
	require.Greater(t, deadlines[len(deadlines)-1], deadline+peer.TransferTime(4*mib).Nanoseconds())
}

func TestLogCacheShrinksWithTheMemoryLimit(t *testing.T) {
	for limit, want := range map[uint64]int64{96 * mib: 2 * mib, 768 * mib: 8 * mib, mib: mib} {
		n := &Node{opts: Options{MemoryLimit: limit, Log: wal.Options{SegmentBytes: mib}}}
		require.Equal(t, want, n.logOptions(nil).TailBytes)
	}
}

// startWithLimits starts a node for each memory limit. All of them replicate two partitions.
func startWithLimits(t *testing.T, limits ...uint64) []*testNode {
	nodes := startCluster(t, len(limits), 2, len(limits))
	for i, s := range nodes {
		s.node.admission.ledger.SetMemoryLimit(int64(limits[i]))
	}
	for _, s := range nodes {
		require.Eventually(t, func() bool {
			return s.node.admission.ledger.Headroom(s.node.clock.Monotonic(), 0) <= int64(slices.Min(limits))
		}, time.Minute, time.Millisecond)
	}
	return nodes
}

// largeWrites returns a plan and a script that each write about that many bytes to two partitions.
func largeWrites(bytes int) [][]string {
	a, b := keyOf(0, 2), keyOf(1, 2)
	script := "local v = ('x'):rep(" + strconv.Itoa(bytes/2) + ") redis.call('SET', KEYS[1], v) return redis.call('SET', KEYS[2], v)"
	return [][]string{{"MSET", a, strings.Repeat("x", bytes), b, "x"}, scriptArgs("ringkv.run", script, a, b)}
}

func TestLargeCommitsWaitForTheirTurn(t *testing.T) {
	t.Parallel()
	nodes := startWithLimits(t, 32*mib, 32*mib)
	s, other := nodes[0], nodes[1].node.admission.ledger
	for _, n := range nodes {
		require.Eventually(t, func() bool {
			const commit = capacity.CommitCopies * mib
			fits := n.node.admission.ledger.ReserveCommit(n.node.clock.Monotonic(), commit)
			if fits {
				n.node.admission.ledger.ReleaseCommit(commit)
			}
			return !fits
		}, time.Minute, time.Millisecond, "the node's share halves when its peer has reported")
	}
	hasTurn := func() bool { return other.RequestTurn(nodes[1].node.clock.Monotonic()) }
	for i, args := range largeWrites(mib) {
		require.Eventually(t, hasTurn, time.Minute, time.Millisecond, "the previous commit has passed the turn on")
		var held, drawn atomic.Bool
		held.Store(true)
		config := s.node.txnConfig()
		intercepting(func(req *replica.Request) bool {
			assert.False(t, held.Load() && req.Call.Spec.IsWrite(), "a write was sent out of turn")
			return false
		})(&config)
		announce := config.Announce
		config.Announce = func(now int64) {
			drawn.Store(true)
			announce(now)
		}
		c := s.newCall(args...)
		txn.New(config).Start(c, s.node.clock.Monotonic()+time.Minute.Nanoseconds())
		require.Eventually(t, drawn.Load, time.Minute, time.Millisecond)
		require.Equal(t, "+OK\r\n", s.do(largeWrites(1000)[i]...), "small commits do not wait")
		held.Store(false)
		other.EndTurn()
		require.Equal(t, "+OK", repliesOf([]*command.Call{c}))
	}
}

func TestACommitMustFitTheBudgetOfEveryReplica(t *testing.T) {
	t.Parallel()
	s := startWithLimits(t, 1024*mib, 16*mib)[0]
	for _, args := range largeWrites(5 * mib) {
		require.Regexp(t, `^-OOM the command writes 5.0 MiB to several partitions, and node \S+ has memory for 3.\d MiB`, s.do(args...))
		require.Equal(t, ":0\r\n", s.do("DBSIZE"))
	}
}
