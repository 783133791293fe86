package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
	"github.com/ringkv/ringkv/test/ports"
)

const testCluster = "0123456789abcdef"

// waitTimeout is how long a test waits for an expected event.
const waitTimeout = time.Minute

// steadyTiming reconnects quickly and tolerates a loaded machine.
var steadyTiming = Timing{
	RetryMin: 5 * time.Millisecond, RetryMax: 100 * time.Millisecond,
	HeartbeatInterval: 50 * time.Millisecond, IdleTimeout: 10 * time.Second, HandshakeTimeout: 10 * time.Second,
}

// shortIdleTimeout is the idle timeout set by withShortTimeouts.
const shortIdleTimeout = 500 * time.Millisecond

func withShortTimeouts(c *Config) {
	c.Timing.IdleTimeout, c.Timing.HandshakeTimeout = shortIdleTimeout, shortIdleTimeout
}

func nodeID(i int) cluster.NodeID { return cluster.NodeID(fmt.Sprintf("%08x%032x", i, i)) }

// testNode is a Transport with its listener and a recording Handler.
type testNode struct {
	*Transport
	t        *testing.T
	id       cluster.NodeID
	config   Config
	identity *certHolder // nil: without TLS
	listener net.Listener
	server   *http.Server
	served   sync.WaitGroup

	mu          sync.Mutex
	changed     chan struct{} // closed and replaced at every call
	raft        []Message
	requests    []*ForwardRequest
	replies     []*ForwardReply
	leading     []cluster.Leadership
	connected   []cluster.NodeID
	unreachable []cluster.NodeID

	forward  func(from cluster.NodeID, r *ForwardRequest)
	snapshot func(ctx context.Context, from cluster.NodeID, h SnapshotHeader, body io.Reader) error
}

// newTestNode starts node i without peers. The test must have called checkLeaks.
func newTestNode(t *testing.T, i int, change ...func(*Config)) *testNode {
	n := &testNode{t: t, id: nodeID(i), changed: make(chan struct{})}
	n.config = Config{
		Self: n.id, ClusterID: func() string { return testCluster }, Handler: n, Timing: steadyTiming,
		Logger: slog.New(slog.NewTextHandler(testWriter{t}, nil)),
	}
	for _, f := range change {
		f(&n.config)
	}
	n.start(reserveAddress(t))
	t.Cleanup(n.close)
	return n
}

// reserveAddress returns an address that no other test gets while a node restarts.
func reserveAddress(t *testing.T) string {
	reserved, err := ports.Reserve()
	require.NoError(t, err)
	t.Cleanup(reserved.Release)
	return reserved.Address
}

func (n *testNode) start(address string) {
	var err error
	n.listener, err = net.Listen("tcp", address)
	require.NoError(n.t, err)
	n.Transport = New(n.config)
	n.server = &http.Server{Handler: n.Handler(), ReadHeaderTimeout: 5 * time.Second}
	port := n.listener
	if n.identity != nil {
		port = Listen(port, pki.ServerConfig(n.identity), n.config.Logger)
	}
	n.served.Go(func() { _ = n.server.Serve(port) })
}

func (n *testNode) close() {
	n.Close()
	n.server.Close()
	n.served.Wait()
}

// restart closes the node and starts it at the same address with a new session.
func (n *testNode) restart() {
	address := n.address()
	n.close()
	n.start(address)
}

func (n *testNode) address() string { return n.listener.Addr().String() }

// connectAll makes all nodes peers of each other.
func connectAll(nodes ...*testNode) {
	all := map[cluster.NodeID]string{}
	for _, n := range nodes {
		all[n.id] = n.address()
	}
	for _, n := range nodes {
		n.SetPeers(all)
	}
}

// pair returns two nodes that are linked.
func pair(t *testing.T, change ...func(*Config)) (a, b *testNode) {
	a, b = newTestNode(t, 1, change...), newTestNode(t, 2, change...)
	connectAll(a, b)
	a.waitLinked(b)
	b.waitLinked(a)
	return a, b
}

func (n *testNode) waitLinked(to *testNode) {
	n.t.Helper()
	require.Eventually(n.t, func() bool { return n.Stats().Peers[to.id].Linked }, waitTimeout, time.Millisecond)
}

// waitFor waits until condition, which is called with n.mu held, returns true.
func (n *testNode) waitFor(what string, condition func() bool) {
	n.t.Helper()
	deadline := time.After(waitTimeout)
	for {
		n.mu.Lock()
		ok, changed := condition(), n.changed
		n.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			n.t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// check calls f with n.mu held, to inspect what the handler has recorded.
func (n *testNode) check(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *testNode) record(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
}

func (n *testNode) Raft(_ cluster.NodeID, msgs []Message) {
	n.record(func() { n.raft = append(n.raft, msgs...) })
}

func (n *testNode) Forward(from cluster.NodeID, r *ForwardRequest) {
	var f func(cluster.NodeID, *ForwardRequest)
	n.record(func() { n.requests, f = append(n.requests, r), n.forward })
	if f != nil {
		f(from, r)
	}
}

func (n *testNode) ForwardReply(_ cluster.NodeID, r *ForwardReply) {
	n.record(func() { n.replies = append(n.replies, r) })
}

func (n *testNode) Leaderships(_ cluster.NodeID, leaderships []cluster.Leadership) {
	n.record(func() { n.leading = append(n.leading, leaderships...) })
}

func (n *testNode) Connected(to cluster.NodeID) {
	n.record(func() { n.connected = append(n.connected, to) })
}

func (n *testNode) Unreachable(to cluster.NodeID) {
	n.record(func() { n.unreachable = append(n.unreachable, to) })
}

func (n *testNode) Snapshot(ctx context.Context, from cluster.NodeID, h SnapshotHeader, body io.Reader) error {
	n.mu.Lock()
	f := n.snapshot
	n.mu.Unlock()
	if f == nil {
		return errors.New("no snapshots here")
	}
	return f(ctx, from, h, body)
}

// onForward sets the request handler.
func (n *testNode) onForward(f func(from cluster.NodeID, r *ForwardRequest)) {
	n.record(func() { n.forward = f })
}

// onSnapshot sets the snapshot handler.
func (n *testNode) onSnapshot(f func(ctx context.Context, from cluster.NodeID, h SnapshotHeader, body io.Reader) error) {
	n.record(func() { n.snapshot = f })
}

// testWriter logs through the test.
type testWriter struct{ t *testing.T }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Log(strings.TrimSpace(string(b)))
	return len(b), nil
}

// checkLeaks fails the test if goroutines of this package outlive it.
func checkLeaks(t *testing.T) {
	t.Helper()
	t.Cleanup(func() { // runs after the cleanups that are registered later
		var left []string
		for end := time.Now().Add(waitTimeout); ; time.Sleep(time.Millisecond) {
			if left = ourGoroutines(); len(left) == 0 {
				return
			}
			if time.Now().After(end) {
				break
			}
		}
		t.Errorf("%d goroutines leaked:\n%s", len(left), strings.Join(left, "\n\n"))
	})
}

// ourGoroutines returns the stacks of goroutines in this package or in an HTTP client or server, excluding the test
// functions.
func ourGoroutines() []string {
	buf := make([]byte, 1<<20)
	stacks := strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n")
	return slices.DeleteFunc(stacks, func(s string) bool {
		ours := strings.Contains(s, "kv/transport.") || strings.Contains(s, "net/http.")
		return !ours || strings.Contains(s, "testing.tRunner") || strings.Contains(s, "testing.(*F)")
	})
}

// heartbeat returns a small message identified by i.
func heartbeat(i int) Message {
	return Message{Partition: uint32(i % 64), SentAt: int64(i), Raft: &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), To: new(uint64(2)), From: new(uint64(1)), Term: new(uint64(7)), Commit: new(uint64(i)),
	}}
}

// appendMessage returns a MsgApp with the given number and size of entries.
func appendMessage(i, entries, size int) Message {
	m := Message{Partition: uint32(i % 64), Raft: &raftpb.Message{
		Type: raftpb.MsgApp.Enum(), To: new(uint64(2)), From: new(uint64(1)), Term: new(uint64(7)),
		LogTerm: new(uint64(6)), Index: new(uint64(i)), Commit: new(uint64(i)),
	}}
	for j := range entries {
		m.Raft.Entries = append(m.Raft.Entries, &raftpb.Entry{
			Term: new(uint64(7)), Index: new(uint64(i + j + 1)), Type: raftpb.EntryNormal.Enum(), Data: make([]byte, size),
		})
	}
	return m
}

func splitAddress(t *testing.T, address string) (host, port string) {
	host, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	return host, port
}
