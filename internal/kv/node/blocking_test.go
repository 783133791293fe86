package node

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// startBlocked submits a blocking command and waits until it is blocked.
func (s *testNode) startBlocked(args ...string) *command.Call {
	c := s.newCall(args...)
	c.Client = new(command.Client)
	s.node.Submit([]*command.Call{c})
	require.Eventually(s.t, func() bool { return c.Client.IsBlocked() || c.IsComplete() }, testTimeout, time.Millisecond, "%q", args)
	require.False(s.t, c.IsComplete(), "%q", args)
	return c
}

func popped(key, element string) string { return "*2\r\n" + bulk(key) + bulk(element) }

// leaderOf returns the node that leads a partition.
func leaderOf(t testing.TB, partition uint32, nodes ...*testNode) *testNode {
	var leader *testNode
	require.Eventually(t, func() bool {
		id := nodes[0].node.router.View().Leaders.Leader(partition)
		i := slices.IndexFunc(nodes, func(s *testNode) bool { return s.node.ID() == id })
		if i >= 0 {
			leader = nodes[i]
		}
		return i >= 0
	}, testTimeout, time.Millisecond)
	return leader
}

// The client that has been blocked longest is served first, on any node, and before other clients can see the elements.
func TestBlockedClientsAreServedInOrder(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	var waiting []*command.Call
	for i := range 9 {
		waiting = append(waiting, nodes[i%3].startBlocked("BLPOP", "jobs", "0"))
		waitPastMillis(time.Now().UnixMilli()) // give the next call a later start time
	}
	for i := 0; i < len(waiting); i += 3 {
		require.Equal(t, ":3\r\n", nodes[i/3].do("RPUSH", "jobs", fmt.Sprint(i), fmt.Sprint(i+1), fmt.Sprint(i+2)))
		require.Equal(t, ":0\r\n", nodes[i/3].do("LLEN", "jobs"))
		for j := i; j < i+3; j++ {
			require.Equal(t, popped("jobs", fmt.Sprint(j)), string(waiting[j].Wait()))
			require.False(t, waiting[j].Client.IsBlocked())
		}
	}
	first := nodes[0].startBlocked("BLMOVE", "{x}a", "{x}b", "LEFT", "RIGHT", "0")
	second := nodes[1].startBlocked("BLMOVE", "{x}b", "{x}c", "LEFT", "RIGHT", "0")
	require.Equal(t, ":1\r\n", nodes[2].do("RPUSH", "{x}a", "x"))
	require.Equal(t, ":0\r\n", nodes[2].do("EXISTS", "{x}a", "{x}b"))
	require.Equal(t, ":1\r\n", nodes[2].do("LLEN", "{x}c"))
	require.Equal(t, bulk("x")+bulk("x"), string(first.Wait())+string(second.Wait()))
}

// An element moved by a blocked client is ordered after all elements that the transaction pushed.
func TestBlockingMoveDoesNotOvertakeEarlierPush(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	first := s.startBlocked("BRPOPLPUSH", "{t}1", "{t}3", "0")
	second := s.startBlocked("BLPOP", "{t}2", "0")
	third := s.startBlocked("BLMPOP", "0", "2", "{t}2", "{t}3", "LEFT")
	require.Equal(t, "*2\r\n:1\r\n:1\r\n", s.exec(s.watch("{t}1"), "LPUSH {t}1 a", "LPUSH {t}2 b"))
	require.Equal(t, bulk("a"), string(first.Wait()))
	require.Equal(t, popped("{t}2", "b"), string(second.Wait()))
	require.Equal(t, "*2\r\n"+bulk("{t}3")+"*1\r\n"+bulk("a"), string(third.Wait()))
}

// A blocked call ends when it times out, is unblocked or its client disconnects. It pops nothing afterwards.
func TestBlockedCallTimeoutUnblockAndDisconnect(t *testing.T) {
	t.Parallel()
	for _, s := range startCluster(t, 2, 1, 2) {
		require.Equal(t, "*-1\r\n", s.do("BLPOP", "k", "0.001"))
		require.Equal(t, "-ERR timeout is negative\r\n", s.do("BLPOP", "k", "-1"))
		blocked, left := s.startBlocked("BLPOP", "k", "0"), s.startBlocked("BRPOPLPUSH", "k", "k", "0")
		require.True(t, blocked.Client.Unblock())
		require.Equal(t, "*-1\r\n", string(blocked.Wait()))
		left.Client.Disconnect()
		left.Wait()
		require.Equal(t, ":1\r\n", s.do("RPUSH", "k", "v"))
		require.Equal(t, popped("k", "v"), s.do("BRPOP", "nothing", "k", "0"))
	}
}

// The call stays blocked, because the key may become a list again.
func TestWrongTypeDoesNotUnblock(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	waiting := s.startBlocked("BLPOP", "k", "0")
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	require.Equal(t, "-"+command.ErrWrongType+"\r\n", s.do("BLPOP", "k", "0"))
	require.Equal(t, ":1\r\n", s.do("DEL", "k"))
	require.Equal(t, ":1\r\n", s.do("RPUSH", "k", "e"))
	require.Equal(t, popped("k", "e"), string(waiting.Wait()))

	require.Equal(t, "+OK\r\n", s.do("SET", "{k}", "v"))
	waiting = s.startBlocked("BLMOVE", "k", "{k}", "LEFT", "LEFT", "0")
	require.Equal(t, ":1\r\n", s.do("RPUSH", "k", "e"))
	require.Equal(t, "-"+command.ErrWrongType+"\r\n", string(waiting.Wait()))
	require.Equal(t, ":1\r\n", s.do("LLEN", "k"))
}

func TestWrongTypeEndsAWaitAcrossPartitions(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	a, b := keyOf(0, 2), keyOf(1, 2)
	const wrongType = "-" + command.ErrWrongType + "\r\n"
	require.Equal(t, "+OK\r\n", s.do("SET", b, "v"))
	waiting := s.startBlocked("BLMOVE", a, b, "LEFT", "LEFT", "0")
	require.Equal(t, ":1\r\n", s.do("RPUSH", a, "e"))
	require.Equal(t, wrongType, fixture.Reply(t, waiting))
	require.Equal(t, ":1\r\n", s.do("LLEN", a))

	// The type of the source does not end the wait, even if it changes between the wakeup and the move.
	require.Equal(t, ":2\r\n", s.do("DEL", a, b))
	waiting = s.startBlocked("BLMOVE", a, b, "LEFT", "LEFT", "0")
	require.Equal(t, ":1, +OK", repliesOf(s.startPipeline(true, "RPUSH "+a+" e", "SET "+a+" v")))
	require.Equal(t, "*2\r\n:1\r\n:1\r\n", s.exec(nil, "DEL "+a, "RPUSH "+a+" e"))
	require.Equal(t, bulk("e"), fixture.Reply(t, waiting))

	s.do("DEL", a, b)
	for _, key := range []string{a, b} {
		require.Equal(t, "+OK\r\n", s.do("XGROUP", "CREATE", key, "g", "0", "MKSTREAM"))
	}
	waiting = s.startBlocked("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", a, b, ">", ">")
	require.Equal(t, "+OK\r\n", s.do("SET", b, "v"))
	require.Equal(t, wrongType, fixture.Reply(t, waiting))
}

// A pop can reach a leader just before its deadline, for example after a merge has delayed it. Its node waits for the result.
func TestForwardedPopIsAnsweredAfterItsDeadline(t *testing.T) {
	t.Parallel()
	nodes, key := startClusterWithStoppedClock(t, 2, 2), keyOf(1, 2)
	s := nodes[0]
	if leaderOf(t, 1, nodes...) == s {
		s = nodes[1]
	}
	require.Equal(t, ":1\r\n", s.do("RPUSH", key, "job"))
	holder, held := s.requestLock(key, 20)
	require.Equal(t, twophase.OK, twophase.Decode(held.Wait()).Status)
	pop, now := s.newCall("BRPOP", key, "1"), s.node.clock.Monotonic()
	deadline := now + (10 * time.Millisecond).Nanoseconds()
	s.node.router.Route(&replica.Request{Call: pop, Partition: 1, Deadline: deadline, Wait: &replica.Wait{ID: 1, Until: now}})
	other := s.newCall("PERSIST", key)
	s.node.router.Route(&replica.Request{Call: other, Partition: 1, Deadline: deadline})
	s.advance(20 * time.Millisecond)
	require.Contains(t, fixture.Reply(t, other), command.UnknownResult, "the node has noticed the deadline")
	s.route(holder.Release()[0]).Wait()
	require.Equal(t, popped(key, "job"), fixture.Reply(t, pop))
}

func TestBlockingPopAcrossPartitions(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 4, 1)
	keys := []string{keyOf(0, 4), keyOf(1, 4), keyOf(2, 4), keyOf(3, 4)}
	call := append(append([]string{"BLPOP"}, keys...), "0")
	for i, s := range nodes {
		waiting := s.startBlocked(call...)
		require.Equal(t, ":1\r\n", s.do("RPUSH", keys[i+1], "e"))
		require.Equal(t, popped(keys[i+1], "e"), string(waiting.Wait()))
		for _, key := range keys[1:] {
			require.Equal(t, ":1\r\n", s.do("RPUSH", key, "e"))
		}
		for _, key := range keys[1:] { // in argument order
			require.Equal(t, popped(key, "e"), s.do(call...))
		}
		require.Equal(t, "*-1\r\n", s.do(append(append([]string{"BLMPOP", "0.001", "4"}, keys...), "LEFT")...))
		waiting = s.startBlocked(call...)
		require.True(t, waiting.Client.Unblock())
		require.Equal(t, "*-1\r\n", string(waiting.Wait()))
		require.Equal(t, "-"+command.ErrCrossSlot+"\r\n", s.doAsClusterClient(call...))
	}
}

// Clients of other nodes stay blocked, and are then served once each, in their original order.
func TestBlockedCallsSurviveFailover(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	leader := leaderOf(t, 0, nodes...)
	others := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool { return s == leader })
	var waiting []*command.Call
	for i := range 10 {
		waiting = append(waiting, others[i/5].startBlocked("BLPOP", "jobs", "0"))
		waitPastMillis(time.Now().UnixMilli())
	}
	leader.stopAndWaitForPeers(others...)
	for i := range waiting {
		require.NotContains(t, others[1].do("RPUSH", "jobs", fmt.Sprint(i)), "-")
	}
	for i, c := range waiting {
		require.Equal(t, popped("jobs", fmt.Sprint(i)), string(c.Wait()))
	}
	require.Equal(t, ":0\r\n", others[0].do("EXISTS", "jobs"))
}

// The replicas of a new partition have no record of the pops before the split, but this pop was sent after it.
func TestLostPopIsRepeatedInANewPartition(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	require.Equal(t, ":3\r\n", nodes[0].do("RPUSH", "a", "0", "1", "2"))
	split(t, 0, nodes...)
	moveLeader(t, 1, nodes...)
	id := uint64(0)
	losePop := func(s *testNode) string {
		id++
		wait := &replica.Wait{ID: id, Until: math.MaxInt64}
		pop := &replica.Request{Call: s.newCall("BLPOP", "a", "0"), Partition: 1, Deadline: math.MaxInt64, Wait: wait}
		wait.MarkSent(1, s.node.clock)
		s.node.router.OnLost(peer.Call{To: "another", State: pop})
		return fixture.Reply(t, pop.Call)
	}
	for i, s := range nodes {
		reply := losePop(s)
		// On a slow machine, a pop can be older than the replica was at its election.
		for n := 0; n < 10 && strings.Contains(reply, command.UnknownResult); n++ {
			moveLeader(t, 1, nodes...)
			reply = losePop(s)
		}
		require.Equal(t, popped("a", fmt.Sprint(i)), reply)
	}
}

// waitPastMillis waits until the wall clock has moved past milli.
func waitPastMillis(milli int64) {
	for time.Now().UnixMilli() == milli {
		time.Sleep(100 * time.Microsecond)
	}
}

// moveLeader transfers a partition's leadership to another node.
func moveLeader(t testing.TB, partition uint32, nodes ...*testNode) {
	from := leaderOf(t, partition, nodes...)
	s := from.node.replicas.shardOf(partition)
	require.Eventually(t, func() bool { // a busy follower may not take over immediately
		s.do(func() { from.node.replica(partition).TransferToBestVoter() })
		leader := from.node.router.View().Leaders.Leader(partition)
		return leader != "" && leader != from.node.ID()
	}, testTimeout, 50*time.Millisecond)
}

func TestNoElementIsLostOrDuplicatedWhileLeadersChange(t *testing.T) {
	t.Parallel()
	const elements, workers = 300, 12
	nodes := startCluster(t, 3, 1, 3)
	var mu sync.Mutex
	got := map[string]int{}
	var all sync.WaitGroup
	for i := range workers {
		all.Go(func() {
			for {
				reply := nodes[i%3].do("BLPOP", "jobs", "0")
				if strings.Contains(reply, "end") {
					return
				}
				mu.Lock()
				got[reply]++
				mu.Unlock()
			}
		})
	}
	for i := range elements {
		require.Regexp(t, `^:\d+\r\n$`, nodes[i%3].do("RPUSH", "jobs", fmt.Sprint(i)))
		if i%50 == 25 {
			moveLeader(t, 0, nodes...)
		}
	}
	for range workers {
		nodes[0].do("RPUSH", "jobs", "end")
	}
	all.Wait()
	require.Len(t, got, elements)
	for reply, times := range got {
		require.Equal(t, 1, times, reply)
	}
}
