package discovery

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// network carries the requests of node a. A node that is not in it is connected, but never replies.
type network map[cluster.NodeID]*peer.Mux

func (network) Linked(cluster.NodeID) bool { return true }

func (n network) SendForward(to cluster.NodeID, req *transport.ForwardRequest) error {
	if mux := n[to]; mux != nil {
		mux.DispatchRequest("a", req)
	}
	return nil
}

func (n network) SendForwardReply(to cluster.NodeID, reply *transport.ForwardReply) {
	n[to].DispatchReply("b", reply)
}

func TestHostIsKnownEverywhereUntilItExpires(t *testing.T) {
	nodes, now := network{}, int64(0)
	start := func(id cluster.NodeID) *Service {
		nodes[id] = peer.NewMux(nodes, 1)
		return New(nodes[id], func() int64 { return now })
	}
	a, b := start("a"), start("b")
	a.mux.SetPeers([]cluster.NodeID{"b", "hung"})
	host := netip.MustParseAddr("2001:db8::1")

	a.Add(host)
	require.True(t, a.Has(host))
	require.True(t, b.Has(host))
	require.False(t, b.Has(host.Next()))
	require.Zero(t, a.mux.Pending(a))

	for other, i := host, 0; i < maxHosts; i++ {
		other = other.Next()
		b.remember(other)
	}
	require.Len(t, b.expiries, maxHosts)
	now += lifetime.Nanoseconds()
	require.False(t, b.Has(host))
	b.Tick(now)
	require.Empty(t, b.expiries)
}
