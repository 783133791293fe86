package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var (
	loopback    = netip.MustParseAddr("127.0.0.1")
	errStaleDNS = errors.New("no such host")
)

// withStaleDNS makes every address fail unless it is the loopback IP address.
func withStaleDNS(c *Config) {
	c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if !strings.HasPrefix(address, "127.0.0.1:") {
			return nil, errStaleDNS
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
}

// staleName returns an address of the node that does not resolve with withStaleDNS.
func (n *testNode) staleName() string {
	return strings.Replace(n.address(), "127.0.0.1", "pod.invalid", 1)
}

func TestRestartedPeersFindEachOtherThroughAThird(t *testing.T) {
	checkLeaks(t)
	a, b, c := newTestNode(t, 1, withStaleDNS), newTestNode(t, 2, withStaleDNS), newTestNode(t, 3, withStaleDNS)
	for _, n := range []*testNode{a, b, c} {
		n.SetPeers(map[cluster.NodeID]string{a.id: a.address(), b.id: b.staleName(), c.id: c.staleName()})
	}
	isDirect := func(link PeerStats) bool { return link.Linked && link.Relay == "" }
	areDirect := func() bool { return isDirect(b.Stats().Peers[c.id]) && isDirect(c.Stats().Peers[b.id]) }
	require.Eventually(t, areDirect, waitTimeout, time.Millisecond)
}

func TestHintConnectsPeersThatDNSDoesNot(t *testing.T) {
	checkLeaks(t)
	a, b := newTestNode(t, 1, withStaleDNS), newTestNode(t, 2, withStaleDNS)
	a.SetPeers(map[cluster.NodeID]string{b.id: b.staleName()})
	b.SetPeers(map[cluster.NodeID]string{a.id: a.staleName()})
	require.Eventually(t, func() bool { return errors.Is(a.Stats().Peers[b.id].DialError, errStaleDNS) }, waitTimeout, time.Millisecond)
	_, err := a.Dial(t.Context(), b.id, b.staleName())
	require.ErrorIs(t, err, errStaleDNS)

	a.HintAddress(b.id, loopback)
	a.waitLinked(b)
	conn, err := a.Dial(t.Context(), b.id, b.staleName())
	require.NoError(t, err)
	defer conn.Close()
	require.Equal(t, b.address(), conn.RemoteAddr().String())
	require.NoError(t, a.Stats().Peers[b.id].DialError)
}

func TestHintIsTriedOnceBeforeTheConfiguredAddress(t *testing.T) {
	for header, want := range map[string][]string{
		"":                           {"pod:7000"},
		"ID=2001:db8::1":             {"[2001:db8::1]:7000", "pod:7000"},
		"=,other=::1,,ID=192.0.2.1":  {"192.0.2.1:7000", "pod:7000"},
		"ID=host,ID=192.0.2.1:22,ID": {"pod:7000"},
	} {
		transport := New(Config{Self: nodeID(1)})
		p := transport.peerLocked(nodeID(2))
		p.address = "pod:7000" // without starting to dial
		transport.applyHints(strings.ReplaceAll(header, "ID", string(p.id)))
		require.Equal(t, want, p.takeTargets(), header)
		require.Equal(t, []string{"pod:7000"}, p.takeTargets(), header)
		transport.Close()
	}
}

func TestHandshakeOfALargeClusterHasTheLatestHints(t *testing.T) {
	transport := New(Config{Self: nodeID(0)})
	defer transport.Close()
	conn, err := net.Dial("tcp", newTestNode(t, 1).address())
	require.NoError(t, err)
	defer conn.Close()
	for i := 1; i <= 512; i++ {
		s := &inStream{since: time.Unix(int64(i), 0)}
		s.path.Store(&inPath{conn: conn})
		transport.peerLocked(nodeID(i)).in = s
	}
	hints := transport.encodeHints(nodeID(512))
	require.True(t, strings.HasPrefix(hints, string(nodeID(511))+"="), hints)
	require.Less(t, len(hints), maxHandshakeBytes/4)
}
