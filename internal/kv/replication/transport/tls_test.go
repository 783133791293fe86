package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
)

var shop = pki.Name{Cluster: "demo", Namespace: "shop"}

// certHolder is a pki.Source whose certificate a test can replace.
type certHolder struct{ atomic.Pointer[pki.Identity] }

func (h *certHolder) Identity() *pki.Identity { return h.Load() }

// renew issues a certificate with the given lifetime. A negative lifetime yields an expired one.
func (h *certHolder) renew(t *testing.T, a *pki.Authority, lifetime time.Duration) {
	cert, key, err := a.Issue(pki.RoleNode, shop, lifetime, time.Now())
	require.NoError(t, err)
	ca, _, err := a.PEM()
	require.NoError(t, err)
	i, err := pki.ReadIdentity(cert, key, ca)
	require.NoError(t, err)
	h.Store(i)
}

func newCertHolder(t *testing.T) (*certHolder, *pki.Authority) {
	a, err := pki.NewAuthority("test", time.Now())
	require.NoError(t, err)
	h := &certHolder{}
	h.renew(t, a, time.Hour)
	return h, a
}

// useTLS sets the certificate that the node uses from its next start; nil disables TLS.
func (n *testNode) useTLS(h *certHolder) {
	n.config.TLS, n.identity = nil, h
	if h != nil {
		n.config.TLS = func() *tls.Config { return pki.ClientConfig(h, shop) }
	}
}

// TestRollingTLSEnableAndDisable treats a node without a certificate like a version without TLS support, whose port is
// a plain HTTP server.
func TestRollingTLSEnableAndDisable(t *testing.T) {
	checkLeaks(t)
	identity, _ := newCertHolder(t)
	a, b := pair(t)
	turn := func(n *testNode, h *certHolder, plain int) {
		n.useTLS(h)
		n.restart()
		connectAll(a, b)
		a.waitLinked(b)
		b.waitLinked(a)
		require.Eventually(t, func() bool { return a.Stats().Plain == plain && b.Stats().Plain == plain }, waitTimeout, time.Millisecond)
	}
	turn(a, identity, 2)
	turn(b, identity, 0)
	a.Send(b.id, []Message{heartbeat(1), appendMessage(2, 3, 100_000)})
	b.waitFor("messages", func() bool { return len(b.raft) == 2 })
	b.onSnapshot(func(_ context.Context, _ cluster.NodeID, _ SnapshotHeader, r io.Reader) error {
		_, err := io.Copy(io.Discard, r)
		return err
	})
	require.NoError(t, a.SendSnapshot(t.Context(), b.id, testHeader, bytes.NewReader(make([]byte, 1<<20))))
	turn(b, nil, 2)
	turn(a, nil, 2)
}

func TestRequireTLSClosesPlaintextConnections(t *testing.T) {
	checkLeaks(t)
	identity, _ := newCertHolder(t)
	var required atomic.Bool
	a, b := newTestNode(t, 1, func(c *Config) { c.RequireTLS = required.Load }), newTestNode(t, 2)
	a.useTLS(identity)
	a.restart()
	connectAll(a, b)
	a.waitLinked(b)
	required.Store(true)
	connectAll(a, b) // as publishing a new map does
	a.waitFor("the end", func() bool { return len(a.unreachable) > 0 })
	failures := a.Stats().Peers[b.id].DialFailures
	require.Eventually(t, func() bool { return a.Stats().Peers[b.id].DialFailures > failures+2 }, waitTimeout, time.Millisecond)
	require.False(t, a.Linked(b.id))

	b.useTLS(identity)
	b.restart()
	connectAll(a, b)
	a.waitLinked(b)
}

// TestCertificateExpiryKeepsConnections matters because the operator may be down for a long time.
func TestCertificateExpiryKeepsConnections(t *testing.T) {
	checkLeaks(t)
	identity, authority := newCertHolder(t)
	cut := newBlackholeDialer()
	a, b := newTestNode(t, 1, func(c *Config) { c.Dial = cut.dial }), newTestNode(t, 2)
	for _, n := range []*testNode{a, b} {
		n.useTLS(identity)
		n.restart()
	}
	connectAll(a, b)
	a.waitLinked(b)
	identity.renew(t, authority, -time.Minute)
	a.Send(b.id, []Message{heartbeat(1)})
	b.waitFor("a message", func() bool { return len(b.raft) == 1 })

	cut.closeAll()
	require.Eventually(t, func() bool { return a.Stats().Peers[b.id].DialFailures > 0 }, waitTimeout, time.Millisecond)
	require.False(t, a.Linked(b.id), "no new connection with an expired certificate, and no plaintext fallback")
	identity.renew(t, authority, time.Hour)
	a.waitLinked(b)
	require.Zero(t, a.Stats().Plain)
}

// resetConn is a connection that the other end resets before sending anything.
type resetConn struct{ net.Conn }

func (resetConn) Read([]byte) (int, error) { return 0, syscall.ECONNRESET }

// TestPlaintextConnectionUpgradesToTLS covers a starting peer that is mistaken for one without TLS.
func TestPlaintextConnectionUpgradesToTLS(t *testing.T) {
	checkLeaks(t)
	identity, _ := newCertHolder(t)
	var dials atomic.Int32
	a, b := newTestNode(t, 1, func(c *Config) {
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err == nil && dials.Add(1) == 1 {
				conn = resetConn{conn}
			}
			return conn, err
		}
	}), newTestNode(t, 2)
	for _, n := range []*testNode{a, b} {
		n.useTLS(identity)
		n.restart()
	}
	a.SetPeers(map[cluster.NodeID]string{b.id: b.address()})
	a.waitFor("a connection", func() bool { return len(a.connected) == 1 })
	require.Equal(t, 1, a.Stats().Plain)
	b.SetPeers(map[cluster.NodeID]string{a.id: a.address()})
	require.Eventually(t, func() bool { return a.Linked(b.id) && a.Stats().Plain == 0 }, waitTimeout, time.Millisecond)
}
