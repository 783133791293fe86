package node

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// waitForLeader waits for a partition to have a leader, and returns it.
func waitForLeader(t *testing.T, nodes []*testNode, p uint32) *testNode {
	var found *testNode
	require.Eventually(t, func() bool {
		for _, s := range nodes {
			if s.node != nil && s.node.leads(p) {
				found = s
				return true
			}
		}
		return false
	}, testTimeout, 5*time.Millisecond)
	return found
}

func (n *Node) leads(p uint32) bool { return n.router.View().Leaders.Leader(p) == n.id }

// keyOf returns a key of a partition.
func keyOf(p uint32, partitions int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprintf("key-%d", i); ring.Partition(ring.Slot([]byte(key)), partitions) == p {
			return key
		}
	}
}

// transferLeader moves a partition's leadership and waits until both nodes know.
func transferLeader(t *testing.T, from, to *testNode, p uint32) {
	v := from.node.router.View()
	var replica uint64
	for _, r := range v.Map.Initial[p] {
		if r.Node == to.node.id {
			replica = r.ID
		}
	}
	require.Eventually(t, func() bool {
		if to.node.leads(p) && !from.node.leads(p) {
			return true
		}
		// Rejected until the target is known to have caught up.
		_ = from.node.TransferLeader(context.Background(), cluster.TransferLeader{ClusterID: v.Map.ClusterID, Partition: p, To: replica})
		return false
	}, testTimeout, 20*time.Millisecond)
}

// makeLeader makes a node the leader of the given partitions.
func makeLeader(t *testing.T, nodes []*testNode, to *testNode, partitions ...uint32) {
	for _, p := range partitions {
		if from := waitForLeader(t, nodes, p); from != to {
			transferLeader(t, from, to, p)
		}
	}
}

func TestClusterClientIsRedirectedToLeader(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	moved := regexp.MustCompile(`^-MOVED (\d+) (n\d)\.kv:6380\r\n$`)
	for p := range uint32(8) {
		key := keyOf(p, 8)
		require.Eventually(t, func() bool { // the leader may change meanwhile
			leader := waitForLeader(t, nodes, p)
			right := 0
			for _, s := range nodes {
				assert.Equal(t, "+OK\r\n", s.do("SET", key, "v"), "a non-cluster client is not redirected")
				reply := s.doAsClusterClient("SET", key, "v")
				if reply == "+OK\r\n" && s == leader {
					right++
					continue
				}
				m := moved.FindStringSubmatch(reply)
				if assert.NotNil(t, m, reply) && assert.Equal(t, strconv.Itoa(int(ring.Slot([]byte(key)))), m[1]) && m[2] == leader.name {
					right++
				}
			}
			return right == len(nodes)
		}, testTimeout, time.Millisecond)
	}
}

func TestClusterClientsGetCrossSlotError(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	for _, args := range [][]string{{"MGET", "a", "b"}, {"DEL", "a", "b"}, {"MSET", "a", "1", "b", "2"}, {"EXISTS", "a", "b"}} {
		require.Equal(t, "-CROSSSLOT Keys in request don't hash to the same slot\r\n", nodes[0].doAsClusterClient(args...))
		require.NotContains(t, nodes[0].do(args...), "CROSSSLOT")
	}
	require.Equal(t, "+OK\r\n", nodes[0].doAsClusterClient("MSET", "{t}a", "1", "{t}b", "2"))
	require.Equal(t, ":2\r\n", nodes[0].doAsClusterClient("DEL", "{t}a", "{t}b"))
}

func TestReadonlyLetsAFollowerAnswerClusterClients(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	leader := waitForLeader(t, nodes, 0)
	require.Equal(t, "+OK\r\n", leader.doAsClusterClient("SET", "k", "v"))
	for _, s := range nodes {
		require.Eventually(t, func() bool {
			c := s.newCall("GET", "k")
			c.Cluster, c.ReadAny = true, true
			return s.submit(c) == bulk("v")
		}, testTimeout, 5*time.Millisecond)
	}
}

// A client that follows redirects gets its reply without being sent to a dead node, with at most one redirect per
// leader change.
func TestRedirectWaitsForNewLeader(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	gone := waitForLeader(t, nodes, 0)
	others := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool { return s == gone })
	gone.stopAndWaitForPeers(others...)
	for _, s := range others {
		at, hops := s, 0
		for {
			reply := at.doAsClusterClient("SET", "k", s.name)
			if reply == "+OK\r\n" {
				break
			}
			require.Regexp(t, `^-MOVED \d+ n\d\.kv:6380\r\n$`, reply)
			i := slices.IndexFunc(nodes, func(o *testNode) bool { return strings.Contains(reply, o.name+".kv") })
			require.NotSame(t, gone, nodes[i], reply)
			at = nodes[i]
			hops++
			require.LessOrEqual(t, hops, 2)
		}
	}
}

func TestKeylessCommandsSumAcrossNodes(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 200 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), "v"))
	}
	for i, s := range nodes {
		makeLeader(t, nodes, s, uint32(i))
	}
	total, keys := 0, 0
	for _, s := range nodes {
		n, err := strconv.Atoi(strings.Trim(s.doAsClusterClient("DBSIZE"), ":\r\n"))
		require.NoError(t, err)
		require.Less(t, n, 200)
		total += n
		keys += strings.Count(s.doAsClusterClient("KEYS", "*"), "key-")
	}
	require.Equal(t, 200, total)
	require.Equal(t, 200, keys)
	for _, s := range nodes {
		require.Equal(t, "+OK\r\n", s.doAsClusterClient("FLUSHALL"))
	}
	require.Equal(t, ":0\r\n", nodes[0].do("DBSIZE"))
}

// scanStep runs one SCAN and counts the returned keys in seen.
func (s *testNode) scanStep(cursor string, seen map[string]int) (next string) {
	reply := s.doAsClusterClient("SCAN", cursor, "COUNT", "1000")
	fields := strings.Split(reply, "\r\n")
	require.Equal(s.t, "*2", fields[0], reply)
	for _, f := range fields[4:] {
		if strings.HasPrefix(f, "key-") {
			seen[f]++
		}
	}
	return fields[2]
}

func (s *testNode) scan(seen map[string]int) {
	for cursor := s.scanStep("0", seen); cursor != "0"; {
		cursor = s.scanStep(cursor, seen)
	}
}

func TestScansOfAllNodesSeeEveryKeyOnce(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 200 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), "v"))
	}
	seen := map[string]int{}
	for p := range uint32(8) { // wait until every partition has a leader
		waitForLeader(t, nodes, p)
	}
	for _, s := range nodes {
		s.scan(seen)
	}
	require.Len(t, seen, 200)
	require.Equal(t, "-ERR invalid cursor\r\n", nodes[0].doAsClusterClient("SCAN", "x"))
	require.Equal(t, "-ERR invalid cursor\r\n", nodes[0].doAsClusterClient("SCAN", strconv.Itoa(99<<32)))
}

// Keys could be missed if the last partition moves from a node that has not scanned it yet to one whose scan is
// complete.
func TestScanMissesNoKeysAcrossLeaderChange(t *testing.T) {
	t.Parallel()
	const partitions, last = 8, uint32(7)
	nodes := startCluster(t, 3, partitions, 3)
	for i := range 200 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), "v"))
	}
	from := waitForLeader(t, nodes, last)
	makeLeader(t, nodes, from, 0)
	seen := map[string]int{}
	var done *testNode
	for _, s := range nodes {
		if s != from {
			s.scan(seen)
			done = s
		}
	}
	cursor := from.scanStep("0", seen)
	require.Less(t, len(seen), 200)
	transferLeader(t, from, done, last)
	for cursor != "0" {
		cursor = from.scanStep(cursor, seen)
	}
	// The scan includes partitions that the node led when it started and has lost since.
	require.Len(t, seen, 200)

	again := map[string]int{}
	for _, s := range nodes {
		s.scan(again)
	}
	require.Len(t, again, 200)
}

// Leadership moves from unscanned to scanned nodes. Once it is stable, each node returns exactly the keys that it
// serves.
func TestScansOfAllNodesAreCompleteAndEventuallyExact(t *testing.T) {
	t.Parallel()
	const partitions, keys = 8, 200
	nodes := startCluster(t, 3, partitions, 3)
	for i := range keys {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), "v"))
	}
	makeLeader(t, nodes, nodes[0], 0, 1)
	makeLeader(t, nodes, nodes[1], 2, 3)
	makeLeader(t, nodes, nodes[2], 4, 5, 6, 7)
	seen := map[string]int{}
	nodes[0].scan(seen)
	makeLeader(t, nodes, nodes[0], 2, 4)
	nodes[1].scan(seen)
	makeLeader(t, nodes, nodes[1], 5)
	nodes[2].scan(seen)
	require.Len(t, seen, keys)

	require.Eventually(t, func() bool {
		returned := 0
		for _, s := range nodes {
			seen := map[string]int{}
			s.scan(seen)
			for key := range seen {
				if s.doAsClusterClient("GET", key) != bulk("v") {
					return false
				}
			}
			returned += len(seen)
		}
		return returned == keys
	}, testTimeout, 100*time.Millisecond)
}

func TestScanMissesNoKeysAcrossRestart(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 200 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), "v"))
	}
	makeLeader(t, nodes, nodes[2], 0, 1)
	seen := map[string]int{}
	nodes[0].scan(seen)
	nodes[1].scan(seen)
	cursor := nodes[2].scanStep("0", seen)
	require.NotEqual(t, "0", cursor)
	nodes[2].stop()
	nodes[2].start()
	waitReady(t, nodes[2])
	for cursor != "0" {
		cursor = nodes[2].scanStep(cursor, seen)
	}
	require.Len(t, seen, 200)
}
