package server_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/server"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestClusterWorksWhileNoNameResolves(t *testing.T) {
	t.Parallel()
	a, b := nodetest.NewNode(t, "a"), nodetest.NewNode(t, "b")
	a.Start()
	b.Start()
	m := nodetest.NewMap([]*nodetest.Node{a, b}, 1, 2)
	for i := range m.Members { // a malformed name fails without a DNS query
		m.Members[i].PeerAddress = strings.Replace(m.Members[i].PeerAddress, "127.0.0.1", "stale..invalid", 1)
	}
	nodetest.Publish(t, m, a, b)
	unreachable := func() []cluster.UnreachablePeer {
		status, err := a.Node.Status(t.Context())
		require.NoError(t, err)
		return status.Unreachable
	}
	fixture.WaitFor(t, "the cause to be reported", func() bool { return strings.Contains(unreachable()[0].Error, "stale..invalid") })
	require.Equal(t, b.Node.ID(), unreachable()[0].Node)

	hint := func(clusterID, ip string) error {
		peers := []cluster.AddressHint{{Node: b.Node.ID(), IP: ip}}
		return a.Node.HintAddresses(t.Context(), cluster.HintAddresses{ClusterID: clusterID, Peers: peers})
	}
	require.ErrorIs(t, hint("another", "127.0.0.1"), cluster.ErrWrongCluster)
	require.ErrorIs(t, hint(m.ClusterID, "localhost"), cluster.ErrInvalid)
	require.NoError(t, hint(m.ClusterID, "127.0.0.1"))
	nodetest.WaitReady(t, a, b)
	require.Equal(t, "+OK\r\n", a.Do("SET", "k", "v"))
	require.Empty(t, unreachable())

	peer := server.PeerDialer(a.Node, &a.Options).Dial(m.ClusterID, m.Member(b.Node.ID()))
	defer peer.Close()
	_, err := peer.LedPartitions(t.Context())
	require.NoError(t, err, "backups and the console reach the peer too")
}
