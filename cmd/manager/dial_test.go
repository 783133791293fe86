package main

import (
	"context"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/pki"
)

// fakeNode implements only Status, which reports the given address.
type fakeNode struct {
	unreachableNode
	address string
}

func (n fakeNode) Status(context.Context) (*cluster.NodeStatus, error) {
	return &cluster.NodeStatus{Node: "n", PeerAddress: n.address}, nil
}

func serve(t *testing.T, n fakeNode) (address string) {
	t.Helper()
	server := httptest.NewServer(admin.NewHandler(n))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://")
}

var (
	owner          = types.NamespacedName{Namespace: "shop", Name: "demo"}
	plaintextPeers = &nodeclient.Peers{Plain: true} // a cluster without peer TLS
)

func TestDialVerifiesNodeHostname(t *testing.T) {
	for name, c := range map[string]struct {
		wantText string
		want     string // part of the error; empty for none
	}{
		"itself":               {"demo-1.demo-nodes.shop.svc:7000", ""},
		"another pod":          {"demo-2.demo-nodes.shop.svc:7000", "is named"},
		"in another namespace": {"demo-1.demo-nodes.test.svc:7000", "is named"},
		"nothing":              {"", "is named"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDialer()
			address := serve(t, fakeNode{address: c.wantText})
			status, err := d.dial(owner, plaintextPeers, coordinator.MemberSlot{Name: "demo-1", PeerAddress: address}).Status(t.Context())
			if c.want == "" {
				require.NoError(t, err)
				require.Equal(t, cluster.NodeID("n"), status.Node)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestDialWithoutAddressFailsAllCalls(t *testing.T) {
	a := newDialer().dial(owner, plaintextPeers, coordinator.MemberSlot{Name: "demo-1"})
	for _, err := range []error{
		func() error { _, err := a.Status(t.Context()); return err }(),
		a.PublishMap(t.Context(), nil),
		a.CreateReplica(t.Context(), cluster.CreateReplica{}),
		a.ChangeConfig(t.Context(), cluster.ChangeConfig{}),
		a.TransferLeader(t.Context(), cluster.TransferLeader{}),
		a.RemoveReplica(t.Context(), cluster.RemoveReplica{}),
		a.ForceSoleVoter(t.Context(), cluster.SoleVoter{}),
		a.Drain(t.Context()),
	} {
		require.ErrorIs(t, err, errNoAddress)
	}
}

func TestDialerReusesAndClosesIdleClients(t *testing.T) {
	d := newDialer()
	slot := coordinator.MemberSlot{Name: "demo-1", PeerAddress: net.JoinHostPort("127.0.0.1", "1")}
	d.dial(owner, plaintextPeers, slot)
	key := poolKey{owner: owner, address: slot.PeerAddress, plain: true}
	first := d.clients[key]
	d.dial(owner, plaintextPeers, slot)
	require.Same(t, first, d.clients[key])
	d.closeIdle(first.used)
	require.Len(t, d.clients, 1, "a recently used client stays open")
	d.closeIdle(first.used.Add(time.Nanosecond))
	require.Empty(t, d.clients)
}

// newIdentity issues an identity for a cluster in namespace "shop".
func newIdentity(t *testing.T, a *pki.Authority, role pki.Role, name string) *pki.Identity {
	t.Helper()
	ca, _, err := a.PEM()
	require.NoError(t, err)
	cert, key, err := a.Issue(role, pki.Name{Cluster: name, Namespace: "shop"}, time.Hour, time.Now())
	require.NoError(t, err)
	i, err := pki.ReadIdentity(cert, key, ca)
	require.NoError(t, err)
	return i
}

func TestDialAuthenticatesNodes(t *testing.T) {
	authority, err := pki.NewAuthority("test", time.Now())
	require.NoError(t, err)
	fake := fakeNode{address: "demo-1.demo-nodes.shop.svc:7000"}
	serveAs := func(name string) string {
		server := httptest.NewUnstartedServer(admin.NewHandler(fake))
		server.TLS = pki.ServerConfig(newIdentity(t, authority, pki.RoleNode, name))
		server.StartTLS()
		t.Cleanup(server.Close)
		return strings.TrimPrefix(server.URL, "https://")
	}
	operator := newIdentity(t, authority, pki.RoleOperator, "demo")
	own, other, plain := serveAs("demo"), serveAs("other"), serve(t, fake)
	for name, c := range map[string]struct {
		peers   nodeclient.Peers
		address string
		want    string // part of the error; empty for none
	}{
		"a node":                               {nodeclient.Peers{Identity: operator}, own, ""},
		"another cluster's, same authority":    {nodeclient.Peers{Identity: operator, Plain: true}, other, "node.demo.shop.ringkv.internal"},
		"plaintext when TLS is required":       {nodeclient.Peers{Identity: operator}, plain, "TLS"},
		"plaintext while TLS is being enabled": {nodeclient.Peers{Identity: operator, Plain: true}, plain, ""},
		"no certificate when one is required":  {nodeclient.Peers{}, own, "no certificate"},
		"plaintext on a cluster without TLS":   {nodeclient.Peers{Plain: true}, plain, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.peers.Name = pki.Name{Cluster: "demo", Namespace: "shop"}
			_, err := newDialer().dial(owner, &c.peers, coordinator.MemberSlot{Name: "demo-1", PeerAddress: c.address}).Status(t.Context())
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}
