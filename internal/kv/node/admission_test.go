package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const mib = 1 << 20

// pipeline sends n commands at once, and returns the first error reply or "".
func (s *testNode) pipeline(n int, args func(i int) []string) (refusal string) {
	calls := make([]*command.Call, n)
	for i := range calls {
		calls[i] = s.newCall(args(i)...)
	}
	s.node.Submit(calls)
	for _, c := range calls {
		if reply := string(c.Wait()); reply[0] == '-' && refusal == "" {
			refusal = reply
		}
	}
	return refusal
}

// limitMemory sets a node's memory limit and waits until all nodes know it.
func limitMemory(t *testing.T, small *testNode, bytes int64, all ...*testNode) {
	small.node.admission.ledger.SetMemoryLimit(bytes)
	partition := small.node.replicas.All()[0].Partition()
	for _, s := range all {
		require.Eventually(t, func() bool {
			return s.node.admission.ledger.Headroom(s.node.clock.Monotonic(), partition) <= bytes
		}, testTimeout, time.Millisecond)
	}
}

// followerOf returns a node that does not lead partition 0, and the others.
func followerOf(nodes []*testNode) (follower *testNode, others []*testNode) {
	for _, s := range nodes {
		if _, leads := s.node.replica(0).Leadership(); !leads && follower == nil {
			follower = s
		} else {
			others = append(others, s)
		}
	}
	return follower, others
}

func TestOverwritesAreNeverRefused(t *testing.T) {
	t.Parallel()
	const limit, keys = 8 * mib, 6500
	for name, write := range map[string]func(key, value string) []string{
		"strings": func(key, value string) []string { return []string{"SET", key, value} },
		"a hash":  func(key, value string) []string { return []string{"HSET", "h", key, value[:len(value)*3/4]} },
	} {
		t.Run(name, func(t *testing.T) {
			s := startTestNode(t, "n1")
			m := testMap([]*testNode{s}, 1, 1)
			m.Settings.CompactionBytes = mib // snapshot continuously
			publish(t, m, s)
			waitReady(t, s)
			limitMemory(t, s, limit, s)
			random, value := rand.New(rand.NewPCG(1, 2)), strings.Repeat("v", 1100)
			for round := range 4 * keys / 100 {
				require.Empty(t, s.pipeline(100, func(i int) []string {
					key := round*100 + i
					if key >= keys {
						key = random.IntN(keys)
					}
					return write(strconv.Itoa(key), value[:900+random.IntN(200)])
				}))
				require.Less(t, s.node.admission.ledger.Footprint(), uint64(limit+limit/8))
			}
			require.Greater(t, s.node.admission.ledger.Usage().Live, int64(limit*6/10))
		})
	}
}

func TestExpiredKeysAndDeletedCollectionsCauseNoRefusal(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	limitMemory(t, s, 4*mib, s)
	value, large := strings.Repeat("v", 1000), []string{"SETRANGE", "large", strconv.Itoa(3 * mib), "x"}
	fill := func(args func(key string) []string) (keys int) {
		for ; s.pipeline(100, func(i int) []string { return args(strconv.Itoa(keys + i)) }) == ""; keys += 100 {
			require.Less(t, keys, 5000)
		}
		return keys
	}
	fill(func(key string) []string { return []string{"HSET", "h", key, value} })
	require.Equal(t, ":1\r\n", s.do("DEL", "h"))
	require.Equal(t, ":3145729\r\n", s.do(large...))
	require.Equal(t, ":1\r\n", s.do("DEL", "large"))

	keys := fill(func(key string) []string { return []string{"SET", key, value} })
	at := time.Now().UnixMilli() + 200
	require.Empty(t, s.pipeline(keys, func(i int) []string { return []string{"PEXPIREAT", strconv.Itoa(i), strconv.FormatInt(at, 10)} }))
	require.Eventually(t, func() bool { return time.Now().UnixMilli() > at }, testTimeout, time.Millisecond)
	require.Equal(t, ":3145729\r\n", s.do(large...))
}

// The limit is set at run time, as with CONFIG SET maxmemory, so it does not outlast the node.
func TestFullFollowerBlocksWritesUntilItStops(t *testing.T) {
	t.Parallel()
	const limit = 8 * mib
	nodes := startCluster(t, 3, 1, 3)
	small, others := followerOf(nodes)
	limitMemory(t, small, limit, nodes...)
	refusal := others[0].pipeline(100, func(i int) []string { return []string{"SETRANGE", strconv.Itoa(i), "1000000", "x"} })
	require.Regexp(t, "^-"+regexp.QuoteMeta(command.ErrOOM+" Node "+small.name+" uses "), refusal)
	require.Contains(t, others[1].do("COPY", "0", "copy"), "-OOM ")
	require.Equal(t, ":1\r\n", others[1].do("DEL", "1"))
	require.Equal(t, ":1\r\n", others[1].do("COPY", "0", "copy"))
	require.Eventually(t, func() bool { return small.node.admission.ledger.Usage().Live > limit*3/4 }, testTimeout, time.Millisecond)
	require.LessOrEqual(t, small.node.admission.ledger.Usage().Peak, int64(limit))

	small.stopAndWaitForPeers(others...)
	require.Eventually(t, func() bool { return others[0].do("COPY", "0", "more") == ":1\r\n" }, testTimeout, 100*time.Millisecond)
}

func TestANodeThatIsDownCanHoldWhatItsPeersAccept(t *testing.T) {
	t.Parallel()
	const limit = 8 * mib
	nodes := startCluster(t, 3, 1, 3)
	small, others := followerOf(nodes)
	small.stopAndWaitForPeers(others...)
	small.memoryLimit = limit
	small.start()
	waitReady(t, nodes...)
	limitMemory(t, small, limit, nodes...)
	small.stopAndWaitForPeers(others...)

	s := others[0]
	require.Eventually(t, func() bool {
		return strings.Contains(s.do("SETRANGE", "large", strconv.Itoa(limit), "x"), "Node "+small.name+" is down")
	}, testTimeout, 100*time.Millisecond)
	require.Contains(t, s.pipeline(20, func(i int) []string { return []string{"SETRANGE", strconv.Itoa(i), "1000000", "x"} }), "-OOM ")
	require.Equal(t, ":1\r\n", s.do("DEL", "0"))
	small.start()
	require.Eventually(t, func() bool { return hash(small, 0) == hash(s, 0) }, testTimeout, 20*time.Millisecond)
	require.LessOrEqual(t, small.node.admission.ledger.Usage().Peak, int64(limit))

	view := *s.node.router.View()
	view.Map = view.Map.Clone()
	for i := range view.Map.Members {
		view.Map.Members[i].State = cluster.MemberLost
	}
	_, mayReturn := placementOf(&view, small.node.id, nil)
	require.False(t, mayReturn, "the limit of a lost node no longer applies")
	partitions, mayReturn := placementOf(&view, "removed", []uint32{0})
	require.False(t, mayReturn)
	require.Empty(t, partitions)
}

// Keys a to d belong to four partitions.
func TestTxnNeedsCapacityOnAllParticipants(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	s, small := nodes[0], nodes[2]
	limitMemory(t, small, 8*mib, nodes...)
	oom := "-" + command.ErrOOM + " Node " + small.name
	require.Contains(t, s.exec(nil, "SETRANGE a 3000000 x", "SETRANGE b 3000000 x", "SETRANGE c 3000000 x"), oom)
	require.Equal(t, ":0\r\n", s.do("EXISTS", "a", "b", "c"))
	require.Equal(t, "*2 :3000001 :3000001", flattenReply(s.exec(nil, "SETRANGE a 3000000 x", "SETRANGE b 3000000 x")))
	require.Eventually(t, func() bool { return s.node.admission.ledger.Headroom(s.node.clock.Monotonic(), 0) < 3*mib }, testTimeout,
		time.Millisecond)
	require.Contains(t, s.do("COPY", "a", "c"), oom)
	require.Contains(t, s.script("redis.call('SET', KEYS[2], redis.call('GET', KEYS[1]))", "2", "a", "c"), oom)

	small.node.admission.ledger.SetMemoryLimit(1)
	for _, s := range nodes {
		require.Eventually(t, func() bool { return s.node.admission.ledger.Headroom(s.node.clock.Monotonic(), 0) < 0 }, testTimeout,
			time.Millisecond)
	}
	require.Contains(t, s.script("return redis.call('MSET', KEYS[1], 1, KEYS[2], 2)", "2", "c", "d"), oom)
	require.Equal(t, ":2", s.script("return redis.call('DEL', KEYS[1], KEYS[2])", "2", "a", "b"), "a script may still delete")
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

func TestAdvisedDeletesFreeFollowerVolumes(t *testing.T) {
	t.Parallel()
	var nodes []*testNode
	for i := range 3 {
		s := newTestNode(t, fmt.Sprintf("/n%d", i+1))
		s.fs = crashfs.New()
		s.start()
		nodes = append(nodes, s)
	}
	publish(t, testMap(nodes, 1, 3), nodes...)
	waitReady(t, nodes...)
	first, others := followerOf(nodes)
	second, leader := followerOf(others)
	s := leader[0]
	for _, f := range []*testNode{first, second} {
		f.fs.(*crashfs.FS).SetSize(24 * mib)
	}
	require.Eventually(t, func() bool {
		v := s.node.admission.ledger.Check(s.node.clock.Monotonic(), capacity.Demand{Growth: 12 * mib}, capacity.Urgency{})
		return v.Outcome == capacity.Refuse
	}, testTimeout, time.Millisecond, "the leader should learn that a follower's volume is full")

	// A volume's capacity is measured while its files change, so a single refusal near the limit may be temporary.
	value, keys, refusal := strings.Repeat("v", 64<<10), 0, ""
	fixture.WaitFor(t, "a follower to report that its volume is full", func() bool {
		require.Less(t, keys, 24*16)
		if refusal = s.pipeline(1, func(int) []string { return []string{"SET", strconv.Itoa(keys), value} }); refusal == "" {
			keys++
		}
		return strings.Contains(refusal, "delete at least") && slices.ContainsFunc([]*testNode{first, second}, func(f *testNode) bool {
			status, err := f.node.Status(context.Background())
			return err == nil && strings.Contains(refusal, f.name) && strings.Contains(strings.Join(status.Problems, ""), "delete at least")
		})
	})
	require.GreaterOrEqual(t, keys, 7*16)
	asked := regexp.MustCompile(`^-DISKFULL the volume of node (` + first.name + `|` + second.name + `) .* delete at least (\d+) MiB`).
		FindStringSubmatch(refusal)
	require.NotNil(t, asked, refusal)
	mebibytes, _ := strconv.Atoi(asked[2])
	require.Empty(t, s.pipeline(mebibytes*16, func(i int) []string { return []string{"DEL", strconv.Itoa(i)} }))
	for range 24 * 16 { // the size of the volumes
		s.setDespiteSnapshots("0", value)
	}
}

// setDespiteSnapshots writes a key. On a busy machine a snapshot can take longer than a write waits for it, so it retries.
func (s *testNode) setDespiteSnapshots(key, value string) {
	for deadline := time.Now().Add(testTimeout); ; {
		reply := s.do("SET", key, value)
		if !strings.Contains(reply, "until a snapshot is written: try again") || time.Now().After(deadline) {
			require.Equal(s.t, "+OK\r\n", reply)
			return
		}
	}
}

// The entries that a follower missed are not subject to the leader's admission control, so the follower must protect
// its own volume.
func TestSmallFollowerCatchesUpFromLongLog(t *testing.T) {
	t.Parallel()
	catchUpSmallFollower(t, func(*testNode) {})
}

// catchUpSmallFollower restarts a follower that has missed more entries than its volume holds, and requires it to catch up.
func catchUpSmallFollower(t *testing.T, beforeRestart func(small *testNode)) {
	var nodes []*testNode
	for i := range 3 {
		s := newTestNode(t, fmt.Sprintf("/n%d", i+1))
		s.fs = crashfs.New()
		nodes = append(nodes, s)
	}
	nodes[2].fs.(*crashfs.FS).SetSize(24 * mib)
	for _, s := range nodes {
		s.start()
	}
	publish(t, testMap(nodes, 1, 3), nodes...)
	waitReady(t, nodes...)
	s, small, value := nodes[0], nodes[2], strings.Repeat("v", 64<<10)
	for key := range 6 * 16 {
		s.setDespiteSnapshots(strconv.Itoa(key), value)
	}
	small.stopAndWaitForPeers(nodes[:2]...)
	require.Eventually(t, func() bool {
		return !slices.ContainsFunc(nodes[:2], func(s *testNode) bool {
			v := s.node.admission.ledger.Check(s.node.clock.Monotonic(), capacity.Demand{Growth: 12 * mib}, capacity.Urgency{})
			return v.Outcome != capacity.Admit
		})
	}, testTimeout, 10*time.Millisecond, "the stopped follower's last report should expire")
	for range 30 * 16 {
		s.setDespiteSnapshots("0", value)
	}

	beforeRestart(small)
	small.start()
	nodes[1].stopAndWaitForPeers(s) // now every write needs the small node
	require.Eventually(t, func() bool { return s.do("SET", "0", "caught up") == "+OK\r\n" }, testTimeout, 10*time.Millisecond)
	for range 8 * 16 {
		s.setDespiteSnapshots("0", value)
	}
}

func TestLowMemoryFollowerCatchesUpFromSnapshot(t *testing.T) {
	t.Parallel()
	var nodes []*testNode
	for i := range 3 {
		s := newTestNode(t, fmt.Sprintf("/n%d", i+1))
		s.fs, s.log, s.memoryLimit = crashfs.New(), wal.Options{SegmentBytes: 64 << 10, RetainBytes: -1}, 2*mib
		s.start()
		nodes = append(nodes, s)
	}
	m := testMap(nodes, 1, 3)
	m.Settings.CompactionOperations = 100
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	lagging, others := followerOf(nodes)
	write := func(letter string) {
		for from := 0; from < 1200; from += 50 {
			require.Empty(t, others[0].pipeline(50, func(i int) []string {
				return []string{"SET", strconv.Itoa(from + i), strings.Repeat(letter, 1000)}
			}))
		}
	}
	write("a")
	last := lagging.node.replica(0)
	lagging.stopAndWaitForPeers(others...)
	write("b")
	for _, s := range others {
		require.Eventually(t, func() bool { return s.node.log.Group(0).FirstIndex() > last.Status().LastIndex+5 }, testTimeout, time.Millisecond)
	}
	lagging.start()
	require.Eventually(t, func() bool { return hash(lagging, 0) == hash(others[0], 0) }, testTimeout, 20*time.Millisecond)
	require.False(t, lagging.node.admission.Fits(lagging.node.log.Group(0).Snapshot().Size))
	write("c")
	require.Eventually(t, func() bool { return hash(lagging, 0) == hash(others[0], 0) }, testTimeout, 20*time.Millisecond)
}

// Queue consumers need these commands on a full node, so they lack DenyOOM.
func TestScriptsAndConsumersCannotFillANodeWithoutBound(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 100_000)
	for _, args := range []func(name string) []string{
		func(name string) []string { return []string{"ringkv.script", "load", "return '" + name + "'"} },
		func(name string) []string { return []string{"XREADGROUP", "GROUP", "g", name, "STREAMS", "x", ">"} },
		func(name string) []string { return []string{"XAUTOCLAIM", "x", "g", name, "0", "0"} },
	} {
		s := startCluster(t, 1, 1, 1)[0]
		limitMemory(t, s, 4*mib, s)
		require.Equal(t, "+OK\r\n", s.do("XGROUP", "CREATE", "x", "g", "0", "MKSTREAM"))
		for i := 0; !strings.HasPrefix(s.do(args(strconv.Itoa(i)+long)...), "-OOM"); i++ {
			require.Less(t, i, 50, args("")[0])
		}
		require.Equal(t, "*-1\r\n", s.do("XREADGROUP", "GROUP", "g", "worker", "STREAMS", "x", ">"))
	}
}
