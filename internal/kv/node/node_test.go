package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const testTimeout = fixture.Timeout

// testNode is a node of a test cluster for tests that use this package's internals. Other tests use package nodetest.
type testNode struct {
	t        testing.TB
	name     string
	dir      string
	peer     string
	listener net.Listener
	log      wal.Options
	fs       vfs.FS
	node     *Node
	http     *http.Server

	clock        replica.Clock
	callTimeout  time.Duration
	blockBytes   int
	memoryLimit  uint64
	requireLogin bool
	openRestore  func(cluster.BackupLocation) (bucket.Bucket, error)
	openBackups  func(cluster.BackupLocation) (bucket.Bucket, error)

	mergeFragment int
}

// startTestNode starts a node with an in-memory file system.
func startTestNode(t testing.TB, name string, configure ...func(*testNode)) *testNode {
	s := newTestNode(t, "/"+name)
	s.fs = crashfs.New()
	for _, f := range configure {
		f(s)
	}
	s.start()
	return s
}

// startNodeOnDisk is like startTestNode, but the node uses the real file system.
func startNodeOnDisk(t testing.TB, name string) *testNode {
	s := newTestNode(t, filepath.Join(t.TempDir(), name))
	s.start()
	return s
}

// newTestNode returns a node on the real file system that is named after its directory and not yet started.
func newTestNode(t testing.TB, dir string) *testNode {
	s := &testNode{t: t, name: filepath.Base(dir), dir: dir, peer: fixture.Address(t), fs: vfs.OS{}, log: fixture.Log}
	t.Cleanup(func() {
		s.stop()
		s.fs, s.http = nil, nil // package testing retains this function, and so the node's data, until all parallel tests have ended
	})
	return s
}

func (s *testNode) address() string { return s.peer }

func (s *testNode) clusterAddress() string { return s.name + ".kv:6380" }

func (s *testNode) start() {
	n, err := Open(Options{
		FS: s.fs, Dir: s.dir, Name: s.name, PeerAddress: s.address(), RESPAddress: s.name + ":6379", ClusterAddress: s.clusterAddress(),
		Log: s.log, RequireLogin: s.requireLogin, OpenRestore: s.openRestore, OpenBackups: s.openBackups,
		MemoryLimit: s.memoryLimit, Timing: fixture.Timing, Clock: s.clock, Logger: fixture.Logger(s.t),
		TransferBlockBytes: s.blockBytes,
		MergeFragmentBytes: s.mergeFragment,
		CallTimeout:        cmp.Or(s.callTimeout, testTimeout), // elections can be slow on a busy machine
	})
	require.NoError(s.t, err)
	s.listener = fixture.Listen(s.t, s.peer)
	mux := http.NewServeMux()
	mux.Handle("/peer/", n.Transport().Handler())
	s.node, s.http = n, &http.Server{Handler: mux}
	go s.http.Serve(s.listener) //nolint:errcheck // ends with Close
}

// stop stops the node without draining it, like a crash.
func (s *testNode) stop() {
	if s.node == nil {
		return
	}
	s.listener.Close() // the server may not have registered it yet
	s.http.Close()
	require.NoError(s.t, s.node.Close())
	s.node = nil
}

// stopAndWaitForPeers stops the node and waits until the others have noticed. A write forwarded to it before then would
// have an unknown outcome.
func (s *testNode) stopAndWaitForPeers(others ...*testNode) {
	id := s.node.ID()
	s.stop()
	for _, o := range others {
		require.Eventually(s.t, func() bool { return !o.node.Transport().Linked(id) }, testTimeout, time.Millisecond)
	}
}

// startCluster starts a cluster, and waits until it is ready.
func startCluster(t testing.TB, nodeCount, partitions, rf int, configure ...func(*testNode)) []*testNode {
	nodes := make([]*testNode, nodeCount)
	for i := range nodes {
		nodes[i] = startTestNode(t, fmt.Sprintf("n%d", i+1), configure...)
	}
	publish(t, testMap(nodes, partitions, rf), nodes...)
	waitReady(t, nodes...)
	return nodes
}

func testMap(nodes []*testNode, partitions, rf int) *cluster.Map {
	return fixture.NewMap(membersOf(nodes), partitions, rf)
}

func assignReplicas(nodes []*testNode, partitions, rf int) [][]cluster.Replica {
	return fixture.AssignReplicas(membersOf(nodes), partitions, rf)
}

func membersOf(nodes []*testNode) (members []cluster.Member) {
	for _, s := range nodes {
		members = append(members, cluster.Member{
			ID: s.node.ID(), Name: s.name, State: cluster.MemberActive, PeerAddress: s.address(), ClusterAddress: s.clusterAddress(),
		})
	}
	return members
}

func publish(t testing.TB, m *cluster.Map, nodes ...*testNode) {
	t.Helper()
	for _, s := range nodes {
		require.NoError(t, s.node.PublishMap(context.Background(), m))
	}
}

// waitReady waits until the nodes are ready and know all leaders.
func waitReady(t testing.TB, nodes ...*testNode) {
	t.Helper()
	require.Eventually(t, func() bool {
		for _, s := range nodes {
			missing, _ := s.node.router.View().Leaders.Leaderless()
			if ok, _ := s.node.Ready(); !ok || missing > 0 {
				return false
			}
		}
		return true
	}, testTimeout, 20*time.Millisecond)
}

func (s *testNode) do(args ...string) string { return s.submit(s.newCall(args...)) }

// doAsClusterClient executes a command as a Redis Cluster client.
func (s *testNode) doAsClusterClient(args ...string) string {
	c := s.newCall(args...)
	c.Cluster = true
	return s.submit(c)
}

func (s *testNode) newCall(args ...string) *command.Call { return fixture.NewCall(s.t, args...) }

func (s *testNode) submit(c *command.Call) string {
	s.node.Submit([]*command.Call{c})
	return fixture.Reply(s.t, c)
}

func bulk(v string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(v), v) }

func TestAnyNodeServesAnyKey(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 50 {
		key := fmt.Sprintf("key-%d", i)
		require.Equal(t, "+OK\r\n", nodes[i%3].do("SET", key, key+"!"))
		for _, s := range nodes {
			require.Equal(t, bulk(key+"!"), s.do("GET", key))
		}
	}
	require.Equal(t, ":50\r\n", nodes[1].do("DBSIZE"))
	require.Equal(t, ":3\r\n", nodes[2].do("DEL", "key-1", "key-2", "key-3", "nothing"))
	require.Equal(t, "*2\r\n$-1\r\n"+bulk("key-4!"), nodes[0].do("MGET", "key-1", "key-4"))
}

func TestNodeFailureLosesNoWrites(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 50 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), "before"))
	}
	nodes[2].stopAndWaitForPeers(nodes[:2]...)
	for i := range 50 {
		require.Equal(t, bulk("before"), nodes[0].do("GET", fmt.Sprintf("key-%d", i)))
		require.Equal(t, "+OK\r\n", nodes[1].do("SET", fmt.Sprintf("key-%d", i), "after"))
	}
	nodes[2].start()
	waitReady(t, nodes[2])
	for i := range 50 {
		require.Equal(t, bulk("after"), nodes[2].do("GET", fmt.Sprintf("key-%d", i)))
	}
}

func TestDataSurvivesFullClusterRestart(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i := range 50 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i), strconv.Itoa(i)))
	}
	for range 3 {
		for _, s := range nodes {
			s.stop()
		}
		for _, s := range nodes {
			s.start()
		}
		waitReady(t, nodes...)
		for i := range 50 {
			require.Equal(t, bulk(strconv.Itoa(i)), nodes[1].do("GET", fmt.Sprintf("key-%d", i)))
		}
	}
}

func TestWriteRejectedWithoutQuorumIsNeverApplied(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	for _, s := range nodes {
		s.node.rt.CallTimeout = 3 * time.Second
	}
	nodes[1].stop()
	nodes[2].stop()
	require.Eventually(t, func() bool { ok, _ := nodes[0].node.Ready(); return !ok }, testTimeout, 20*time.Millisecond)
	require.Contains(t, nodes[0].do("SET", "k", "v"), "-CLUSTERDOWN")

	// If a client disconnects and resends its command, it is applied only once.
	client := new(command.Client)
	first, again := nodes[0].newCall("INCR", "n"), nodes[0].newCall("INCR", "n")
	first.Client, again.Deadline = client, time.Now().Add(testTimeout)
	nodes[0].node.Submit([]*command.Call{first, again})
	client.Disconnect()
	require.Contains(t, string(first.Wait()), "the client has disconnected: the command was not executed")
	nodes[1].start()
	require.Equal(t, ":1\r\n", string(again.Wait()))
	require.Equal(t, "$-1\r\n", nodes[0].do("GET", "k"))
}

// As in Redis, a command that has been read is executed.
func TestCommandRunsAfterClientDisconnects(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 1)
	client := new(command.Client)
	client.Disconnect()
	for _, s := range nodes {
		a, b := keyOf(0, 2), keyOf(1, 2)
		for _, args := range [][]string{{"MSET", a, s.name, b, s.name}, {"APPEND", a, "!"}, {"APPEND", b, "!"}} {
			c := s.newCall(args...)
			c.Client = client
			s.submit(c)
		}
		require.Equal(t, "*2\r\n"+bulk(s.name+"!")+bulk(s.name+"!"), s.do("MGET", a, b))
	}
}

func TestRemovedNodeKeepsServingClients(t *testing.T) {
	t.Parallel()
	nodes := []*testNode{startTestNode(t, "n1"), startTestNode(t, "n2"), startTestNode(t, "n3"), startTestNode(t, "n4")}
	m := testMap(nodes, 8, 3)
	m.Initial = assignReplicas(nodes[:3], 8, 3)
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	require.Equal(t, "+OK\r\n", nodes[3].do("SET", "k", "v"))

	m = m.Clone()
	m.Epoch, m.Revision, m.Members = 2, 2, m.Members[:3]
	publish(t, m, nodes[:3]...)
	for i := range 20 {
		require.Equal(t, "+OK\r\n", nodes[3].do("SET", fmt.Sprintf("key-%d", i), "v"))
	}
	require.Equal(t, bulk("v"), nodes[3].do("GET", "k"))
}
