package transport

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/seeds"
)

// logBuffer collects a node's log.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func logTo(l *logBuffer) func(*Config) {
	return func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(l, nil)) }
}

func inCluster(id string) func(*Config) {
	return func(c *Config) { c.ClusterID = func() string { return id } }
}

func TestWrongIdentityIsRejectedWithReason(t *testing.T) {
	for name, c := range map[string]struct {
		clusterID string         // of the node that is dialed
		expect    cluster.NodeID // the node ID that the dialer expects
		words     string
	}{
		"another cluster":        {"fedcba9876543210", nodeID(2), "this node belongs to cluster fedcba9876543210, not to"},
		"no cluster yet":         {"", nodeID(2), "this node is not part of a cluster yet"},
		"another node's address": {testCluster, nodeID(3), "expected node 00000003, but this is 00000002"},
	} {
		t.Run(name, func(t *testing.T) {
			checkLeaks(t)
			var logA, logB logBuffer
			a, b := newTestNode(t, 1, logTo(&logA)), newTestNode(t, 2, logTo(&logB), inCluster(c.clusterID))
			a.SetPeers(map[cluster.NodeID]string{c.expect: b.address()})
			a.Send(c.expect, []Message{heartbeat(1)})
			require.Eventually(t, func() bool { return b.Stats().Refused >= 3 }, waitTimeout, time.Millisecond)
			a.close()
			b.close()
			require.Empty(t, a.connected)
			require.Empty(t, b.raft)
			for _, log := range []string{logA.String(), logB.String()} {
				require.Equal(t, 1, strings.Count(log, c.words), "repeated attempts are logged once:\n%s", log)
			}
		})
	}
}

func TestNodeWithoutClusterDoesNotDial(t *testing.T) {
	checkLeaks(t)
	cut := newBlackholeDialer()
	a, b := newTestNode(t, 1, inCluster(""), func(c *Config) { c.Dial = cut.dial }), newTestNode(t, 2)
	a.SetPeers(map[cluster.NodeID]string{b.id: b.address()})
	require.Eventually(t, func() bool { return a.Stats().Peers[b.id].DialFailures >= 3 }, waitTimeout, time.Millisecond)
	a.close()
	require.Zero(t, cut.attempts)
}

func TestSelfDialIsDetected(t *testing.T) {
	checkLeaks(t)
	a := newTestNode(t, 1)
	a.SetPeers(map[cluster.NodeID]string{a.id: a.address()})
	require.Empty(t, a.Stats().Peers, "a node is not its own peer")
	require.Equal(t, http.StatusMisdirectedRequest, rawStatus(t, a, headers(map[string]string{headerFrom: string(a.id)})))
}

func TestUnlistedMemberCanConnect(t *testing.T) {
	checkLeaks(t)
	a, b := newTestNode(t, 1), newTestNode(t, 2)
	a.SetPeers(map[cluster.NodeID]string{b.id: b.address()})
	a.Send(b.id, []Message{heartbeat(1)})
	b.waitFor("the message", func() bool { return len(b.raft) == 1 })
	require.Contains(t, b.Stats().Peers, a.id)
	a.Close()
	require.Eventually(t, func() bool { return len(b.Stats().Peers) == 0 }, waitTimeout, time.Millisecond, "the peer should be removed")
}

var attempts atomic.Uint64

// headers returns the headers of a valid request from node 9 to node 1, with changes applied.
func headers(changes map[string]string) map[string]string {
	h := map[string]string{
		"Connection": "Upgrade", "Upgrade": upgradeName, headerProtocol: previousProtocolVersion, headerCluster: testCluster,
		headerFrom: string(nodeID(9)), headerTo: string(nodeID(1)), headerSession: "0011223344556677",
		headerAttempt: fmt.Sprint(attempts.Add(1)),
	}
	for k, v := range changes {
		h[k] = v
	}
	return h
}

// rawStream sends a stream request and returns the connection and the response status.
func rawStream(t *testing.T, n *testNode, h map[string]string) (net.Conn, int) {
	conn, err := net.Dial("tcp", n.address())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	request := "GET " + streamPath + " HTTP/1.1\r\nHost: test\r\n"
	for k, v := range h {
		request += k + ": " + v + "\r\n"
	}
	_, err = io.WriteString(conn, request+"\r\n")
	require.NoError(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return conn, resp.StatusCode
}

func rawStatus(t *testing.T, n *testNode, h map[string]string) int {
	_, status := rawStream(t, n, h)
	return status
}

func TestInvalidHandshakes(t *testing.T) {
	checkLeaks(t)
	a := newTestNode(t, 1)
	for name, c := range map[string]struct {
		change map[string]string
		status int
	}{
		"good":              {nil, http.StatusSwitchingProtocols},
		"two versions":      {map[string]string{headerProtocol: "2, 1"}, http.StatusSwitchingProtocols},
		"no upgrade":        {map[string]string{"Upgrade": "websocket"}, http.StatusBadRequest},
		"newer version":     {map[string]string{headerProtocol: "3"}, http.StatusUpgradeRequired},
		"no version":        {map[string]string{headerProtocol: ""}, http.StatusUpgradeRequired},
		"no node ID":        {map[string]string{headerFrom: ""}, http.StatusBadRequest},
		"malformed node ID": {map[string]string{headerFrom: strings.Repeat("Z", 40)}, http.StatusBadRequest},
		"long node ID":      {map[string]string{headerFrom: strings.Repeat("a", 400)}, http.StatusBadRequest},
		"no session":        {map[string]string{headerSession: ""}, http.StatusBadRequest},
		"no attempt":        {map[string]string{headerAttempt: ""}, http.StatusBadRequest},
		"no cluster":        {map[string]string{headerCluster: ""}, http.StatusForbidden},
		"another cluster":   {map[string]string{headerCluster: "x"}, http.StatusForbidden},
		"another node":      {map[string]string{headerTo: string(nodeID(2))}, http.StatusMisdirectedRequest},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.status, rawStatus(t, a, headers(c.change)))
		})
	}
}

func TestStreamsAreCapped(t *testing.T) {
	checkLeaks(t)
	a := newTestNode(t, 1, func(c *Config) { c.Limits.Streams, c.Timing.IdleTimeout = 3, 3*time.Second })
	for i := range 3 {
		h := headers(map[string]string{headerFrom: string(nodeID(10 + i))})
		require.Equal(t, http.StatusSwitchingProtocols, rawStatus(t, a, h))
	}
	require.Equal(t, http.StatusServiceUnavailable, rawStatus(t, a, headers(nil)))
	require.Eventually(t, func() bool { return a.Stats().Streams == 0 }, waitTimeout, time.Millisecond, "idle streams should be closed")
	require.Equal(t, http.StatusSwitchingProtocols, rawStatus(t, a, headers(nil)))
}

// TestLargestClusterCanConnect checks that no member is rejected, whether or not it is known and regardless of other
// connections.
func TestLargestClusterCanConnect(t *testing.T) {
	const largest = 500 // nodes: see spec.nodes in api/v1alpha1
	a := New(Config{Self: nodeID(0), ClusterID: func() string { return testCluster }, Logger: slog.New(slog.DiscardHandler),
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }})
	defer a.Close()
	enter := func(from, to int) {
		for i := from; i < to; i++ {
			for range 2 { // the old connection is still open when the new one arrives
				_, refused := a.admitInbound(nodeID(i))
				require.Nil(t, refused, "node %d", i)
			}
		}
	}
	enter(1, largest)
	members := map[cluster.NodeID]string{}
	for i := largest; i < 2*largest; i++ {
		members[nodeID(i)] = "127.0.0.1:1"
	}
	outsider := 2 * largest
	for ; ; outsider++ {
		if _, refused := a.admitInbound(nodeID(outsider)); refused != nil {
			break
		}
		require.Less(t, outsider, 10*largest, "the number of unlisted peers is bounded")
	}
	a.SetPeers(members)
	enter(largest, 2*largest)
}

func TestNewInboundConnectionReplacesOld(t *testing.T) {
	checkLeaks(t)
	a := newTestNode(t, 1)
	late := headers(nil)
	first, _ := rawStream(t, a, headers(nil))
	second, status := rawStream(t, a, headers(nil))
	require.Equal(t, http.StatusSwitchingProtocols, status)
	require.Equal(t, http.StatusConflict, rawStatus(t, a, late), "a delayed older attempt is rejected")
	require.NoError(t, first.SetReadDeadline(time.Now().Add(waitTimeout)))
	_, err := io.Copy(io.Discard, first)
	require.NoError(t, err, "the old connection should be closed")
	payload := encodeAll(t, []Message{heartbeat(5)})
	_, err = second.Write(sealed(frameRaft, 1, payload))
	require.NoError(t, err)
	a.waitFor("a message on the new connection", func() bool { return len(a.raft) == 1 })
}

// TestGarbageClosesOnlyItsConnection checks that invalid frames close their connection, never reach the handler and
// leave the node running.
func TestGarbageClosesOnlyItsConnection(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t)
	noise, random := make([]byte, 100_000), seeds.Rand(t)
	for i := range noise {
		noise[i] = byte(random.Uint32())
	}
	for name, bytes := range map[string][]byte{
		"noise":                              noise,
		"zeros":                              make([]byte, 1000),
		"another protocol":                   []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
		"valid frame with a garbage payload": sealed(frameRaft, 3, noise),
		"junk requests":                      sealed(frameRequests, 3, noise[:500]),
		"junk replies":                       sealed(frameReplies, 3, noise[:500]),
		"junk news":                          sealed(frameLeaderships, 1, appendBytes(nil, []byte("{"))),
		"request without a command":          sealed(frameRequests, 1, appendRequest(nil, &ForwardRequest{})),
	} {
		t.Run(name, func(t *testing.T) {
			h := headers(map[string]string{headerFrom: fmt.Sprintf("%040x", len(bytes))})
			conn, status := rawStream(t, a, h)
			require.Equal(t, http.StatusSwitchingProtocols, status)
			_, _ = conn.Write(bytes) // the node may close the connection meanwhile
			require.NoError(t, conn.SetReadDeadline(time.Now().Add(waitTimeout)))
			_, err := io.Copy(io.Discard, conn)
			require.False(t, err != nil && isTimeout(err), "the connection should be closed")
		})
	}
	a.check(func() {
		require.Empty(t, a.raft)
		require.Empty(t, a.requests)
	})
	require.EqualValues(t, 1, a.Stats().Peers[b.id].Connects)
	b.Send(a.id, []Message{heartbeat(1)})
	a.waitFor("a message from the healthy peer", func() bool { return len(a.raft) == 1 })
}

func TestPartialFrameTimesOut(t *testing.T) {
	checkLeaks(t)
	a := newTestNode(t, 1, withShortTimeouts)
	frame := sealed(frameRaft, 1, encodeAll(t, []Message{appendMessage(1, 1, 1000)}))
	start := time.Now()
	conn, _ := rawStream(t, a, headers(nil))
	_, err := conn.Write(frame[:len(frame)-1])
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, conn)
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Since(start), shortIdleTimeout)
	a.check(func() { require.Empty(t, a.raft) })
}

// TestDialerRejectsInvalidResponses covers a hostile responder.
func TestDialerRejectsInvalidResponses(t *testing.T) {
	good := "HTTP/1.1 101 x\r\nUpgrade: " + upgradeName + "\r\n" + headerProtocol + ": 1\r\n" + headerSession + ": 0011223344556677\r\n"
	for name, answer := range map[string]string{
		"nothing":         "",
		"noise":           "\x00\x01\x02\x03\r\n\r\n",
		"endless headers": "HTTP/1.1 101 x\r\n" + strings.Repeat("A: b\r\n", 1<<20),
		"another upgrade": "HTTP/1.1 101 x\r\nUpgrade: websocket\r\n\r\n",
		"another node":    good + headerFrom + ": " + string(nodeID(5)) + "\r\n\r\n",
		"endless refusal": "HTTP/1.1 500 x\r\n\r\n" + strings.Repeat("no ", 1<<20),
		"then noise":      good + headerFrom + ": " + string(nodeID(2)) + "\r\n\r\n" + strings.Repeat("x", 100),
		"then messages": good + headerFrom + ": " + string(nodeID(2)) + "\r\n\r\n" +
			string(sealed(frameRaft, 1, encodeAll(t, []Message{heartbeat(1)}))),
	} {
		t.Run(name, func(t *testing.T) {
			checkLeaks(t)
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			var serving sync.WaitGroup
			t.Cleanup(func() { listener.Close(); serving.Wait() })
			serving.Go(func() {
				for {
					conn, err := listener.Accept()
					if err != nil {
						return
					}
					serving.Go(func() {
						defer conn.Close()
						if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
							_, _ = io.WriteString(conn, answer)
						}
					})
				}
			})
			a := newTestNode(t, 1, withShortTimeouts)
			a.SetPeers(map[cluster.NodeID]string{nodeID(2): listener.Addr().String()})
			require.Eventually(t, func() bool {
				s := a.Stats().Peers[nodeID(2)]
				return s.DialFailures+s.Broken >= 3
			}, waitTimeout, time.Millisecond)
			a.check(func() { require.Empty(t, a.raft) })
		})
	}
}

// FuzzHandshake checks that arbitrary handshake headers are accepted only from a node of this cluster that expects this
// node.
func FuzzHandshake(f *testing.F) {
	good := headers(nil)
	f.Add(good[headerProtocol], good[headerCluster], good[headerFrom], good[headerTo], good[headerSession], good[headerAttempt])
	f.Add("1,2, 3", "", string(nodeID(1)), strings.Repeat("0", 40), strings.Repeat("f", 400), "-1")
	f.Add("1\x00", testCluster, strings.Repeat("\xff", 40), string(nodeID(1)), "0011223344556677", "18446744073709551616")
	transport := New(Config{Self: nodeID(1), ClusterID: func() string { return testCluster }, Logger: slog.New(slog.DiscardHandler)})
	f.Cleanup(transport.Close)
	f.Fuzz(func(t *testing.T, protocol, clusterID, from, to, session, attempt string) {
		h := http.Header{
			headerProtocol: {protocol}, headerCluster: {clusterID}, headerFrom: {from}, headerTo: {to}, headerSession: {session},
			headerAttempt: {attempt},
		}
		c, refused := transport.checkHandshake(h)
		if refused != nil {
			require.True(t, refused.status >= 400 && refused.status < 600)
			require.NotEmpty(t, refused.reason)
			require.Less(t, len(refused.reason), 1000, "untrusted input must not flood the log")
			return
		}
		require.Equal(t, []string{testCluster, string(nodeID(1))}, []string{clusterID, to})
		require.True(t, isNodeID(c.node) && c.node != nodeID(1) && isSession(c.session))
	})
}
