package router_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/test/nodetest"
)

func TestNodesAgreeOnTheTopology(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 16, Replicas: 3})
	require.Eventually(t, func() bool {
		a, b, c := nodes[0].Node.Topology(), nodes[1].Node.Topology(), nodes[2].Node.Topology()
		return a.Epoch == b.Epoch && b.Epoch == c.Epoch && slices.Equal(a.Ranges, b.Ranges) && slices.Equal(b.Ranges, c.Ranges)
	}, nodetest.Timeout, 10*time.Millisecond)
	first := nodes[0].Node.Topology()
	for _, s := range nodes {
		got := s.Node.Topology()
		router.RequireFullCoverage(t, got)
		require.Equal(t, first.Nodes, got.Nodes)
		require.Equal(t, s.Node.ID(), got.Nodes[got.Self].ID)
	}
}
