package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// triangle is three linked nodes. The connections that a dials to b pass through link.
type triangle struct {
	a, b, relay *testNode
	link        *blackholeDialer
}

func newTriangle(t *testing.T) *triangle {
	quick := func(c *Config) { c.Timing.MoveAfter, c.Timing.ReturnAfter = 150*time.Millisecond, 50*time.Millisecond }
	n := &triangle{b: newTestNode(t, 2, quick), relay: newTestNode(t, 3, quick), link: newBlackholeDialer()}
	far := n.b.address()
	n.a = newTestNode(t, 1, quick, func(c *Config) {
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == far {
				return n.link.dial(ctx, network, address)
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	return n
}

func (n *triangle) connect() {
	connectAll(n.a, n.b, n.relay)
	n.a.waitLinked(n.b)
	n.a.waitLinked(n.relay)
	n.relay.waitLinked(n.b)
}

// waitForRelay waits until a reaches b through the given node, or directly for "".
func (n *triangle) waitForRelay(id cluster.NodeID) {
	n.a.t.Helper()
	require.Eventually(n.a.t, func() bool { return n.a.Stats().Peers[n.b.id].Relay == id }, waitTimeout, time.Millisecond)
}

var errLinkDown = errors.New("the link is down")

// breakLink drops data in the given directions until the returned function is called.
func (n *triangle) breakLink(sending, receiving bool) (repair func()) {
	n.link.refuseDials(errLinkDown)
	n.link.setDrop(sending, receiving)
	return func() {
		n.link.setDrop(false, false)
		n.link.refuseDials(nil)
	}
}

// sendNumbered has a send requests of many sizes to b, one of them larger than the backlog, until stop returns their number.
func (n *triangle) sendNumbered() (stop func() int) {
	var isStopped atomic.Bool
	count := make(chan int)
	go func() {
		sent := 0
		for ; !isStopped.Load(); time.Sleep(time.Millisecond) {
			req := request(sent)
			req.Args = append(req.Args, numberedValue(sent))
			if n.a.SendForward(n.b.id, req) == nil {
				sent++
			}
		}
		count <- sent
	}()
	return func() int {
		isStopped.Store(true)
		return <-count
	}
}

func numberedValue(i int) []byte {
	if i == 50 {
		return bytes.Repeat([]byte{50}, 2*maxBacklogBytes)
	}
	return bytes.Repeat([]byte{byte(i)}, i*i%(2*chunkBytes))
}

// survivesFaults breaks and repairs the link in each direction under load, and checks that the stream has lost and repeated nothing.
func (n *triangle) survivesFaults(t *testing.T) {
	n.connect()
	stop := n.sendNumbered()
	for _, drops := range [][2]bool{{true, false}, {false, true}, {true, true}} {
		repair := n.breakLink(drops[0], drops[1])
		n.waitForRelay(n.relay.id)
		require.Error(t, n.a.Stats().Peers[n.b.id].DialError)
		repair()
		n.waitForRelay("")
	}
	require.True(t, n.a.Stats().Peers[n.b.id].IsFlapping)
	sent := stop()
	n.b.waitFor("all requests", func() bool { return len(n.b.requests) >= sent })
	n.b.check(func() {
		require.Len(t, n.b.requests, sent)
		for i, req := range n.b.requests {
			require.EqualValues(t, i, req.ID)
			require.True(t, bytes.Equal(numberedValue(i), req.Args[1]), "request %d", i)
		}
		require.Empty(t, n.b.unreachable)
	})
	n.a.check(func() { require.Empty(t, n.a.unreachable) })
	require.Eventually(t, func() bool { return len(n.relay.tunnels) == 0 }, waitTimeout, time.Millisecond)
}

func TestStreamMovesToARelayAndBackWithoutLoss(t *testing.T) {
	checkLeaks(t)
	newTriangle(t).survivesFaults(t)
}

func TestStreamWithTLSMovesToARelayAndBackWithoutLoss(t *testing.T) {
	checkLeaks(t)
	identity, _ := newCertHolder(t)
	n := newTriangle(t)
	for _, node := range []*testNode{n.a, n.b, n.relay} {
		node.useTLS(identity)
		node.config.RequireTLS = func() bool { return true }
		node.restart()
	}
	n.survivesFaults(t)
}

func TestPeerBehindABrokenLinkIsReachedThroughARelay(t *testing.T) {
	checkLeaks(t)
	n := newTriangle(t)
	repair := n.breakLink(true, true)
	n.connect()
	stats := n.a.Stats().Peers[n.b.id]
	require.Equal(t, n.relay.id, stats.Relay)
	require.ErrorIs(t, stats.DialError, errLinkDown)
	require.NotContains(t, n.b.encodeHints(n.relay.id), n.a.id, "the source address is the relay's")

	n.b.onSnapshot(func(_ context.Context, _ cluster.NodeID, _ SnapshotHeader, r io.Reader) error {
		_, err := io.Copy(io.Discard, r)
		return err
	})
	require.NoError(t, n.a.SendSnapshot(t.Context(), n.b.id, testHeader, bytes.NewReader(make([]byte, 1<<20))))

	repair()
	n.waitForRelay("")
	require.EqualValues(t, 1, n.a.Stats().Peers[n.b.id].Connects)
}

func TestRelayedStreamEndsWithItsPeer(t *testing.T) {
	checkLeaks(t)
	n := newTriangle(t)
	n.breakLink(true, true)
	n.connect()
	n.b.close()
	n.a.waitFor("the break", func() bool { return len(n.a.unreachable) == 1 })
}

func TestStreamThatOnlyThePeerSawEndIsReplacedWithoutATimeout(t *testing.T) {
	checkLeaks(t)
	n := newTriangle(t)
	n.a.config.Timing.IdleTimeout, n.a.config.Timing.HandshakeTimeout = time.Hour, time.Hour
	n.a.restart()
	n.connect()
	n.link.setDrop(true, true) // so a direct dial gets no answer
	from := n.b.peer(n.a.id)
	from.mu.Lock()
	from.in.close()
	from.mu.Unlock()
	n.waitForRelay(n.relay.id)
}

func TestStreamToABusyPeerStaysDirect(t *testing.T) {
	checkLeaks(t)
	n := newTriangle(t)
	n.connect()
	n.link.refuseDials(errLinkDown) // so that a move would last
	n.b.onForward(func(cluster.NodeID, *ForwardRequest) { time.Sleep(4 * n.a.config.Timing.MoveAfter) })
	require.NoError(t, n.a.SendForward(n.b.id, request(1)))
	require.NoError(t, n.a.SendForward(n.b.id, request(2)))
	n.b.waitFor("both requests", func() bool { return len(n.b.requests) == 2 })
	require.Empty(t, n.a.Stats().Peers[n.b.id].Relay)
}

func TestRelayConnectsOnlyMembersToMembers(t *testing.T) {
	checkLeaks(t)
	n := newTriangle(t)
	n.connect()
	unlisted := newTestNode(t, 9)
	for name, c := range map[string]struct {
		from *testNode
		to   string
		want int
	}{
		"from a node that is not listed": {unlisted, string(n.b.id), http.StatusServiceUnavailable},
		"to a node that is not listed":   {n.a, string(unlisted.id), http.StatusBadGateway},
		"to an address":                  {n.a, unlisted.address(), http.StatusBadGateway},
		"to itself":                      {n.a, string(n.relay.id), http.StatusBadGateway},
	} {
		through := route{target: n.relay.address(), relay: newPeer(c.from.Transport, n.relay.id)}
		_, err := c.from.connectPlain(t.Context(), cluster.NodeID(c.to), through)
		refused, ok := errors.AsType[*refusal](err)
		require.True(t, ok, "%s: %v", name, err)
		require.Equal(t, c.want, refused.status, name)
	}
}

func TestSparePathCannotSkipBytesOrJoinAnotherStream(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t)
	p, direct := a.peer(b.id), route{target: b.address()}
	_, err := p.dial(t.Context(), direct, streamPath, http.Header{headerContinues: {"12345"}})
	require.ErrorContains(t, err, "the stream has ended")

	spare, err := p.dial(t.Context(), direct, streamPath, http.Header{headerContinues: {p.outPath().attempt}})
	require.NoError(t, err)
	defer spare.conn.Close()
	_, err = spare.conn.Write([]byte{0, 0, 0, 0, 1, 0, 0, 0})
	require.NoError(t, err)
	require.Eventually(t, func() bool { return b.Stats().Peers[a.id].Malformed == 1 }, waitTimeout, time.Millisecond)
}
