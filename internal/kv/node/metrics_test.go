package node

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

// sumOf returns the sum of a gauge over the nodes.
func sumOf(t *testing.T, name string, nodes ...*testNode) (sum float64) {
	for _, s := range nodes {
		registry := prometheus.NewPedanticRegistry()
		require.NoError(t, registry.Register(s.node.Collector()))
		families, err := registry.Gather()
		require.NoError(t, err)
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "ringkv_"+name {
					sum += m.GetGauge().GetValue()
				}
			}
		}
	}
	return sum
}

func TestUnderReplicationMetrics(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 3)
	becomes := func(name string, want float64, nodes ...*testNode) {
		t.Helper()
		require.Eventually(t, func() bool { return sumOf(t, name, nodes...) == want }, testTimeout, 10*time.Millisecond, name)
	}
	becomes("underreplicated_partitions", 0, nodes...)
	nodes[2].stopAndWaitForPeers(nodes[:2]...)
	becomes("underreplicated_partitions", 4, nodes[:2]...)
	for range 10 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", "k", "v"))
	}
	require.Eventually(t, func() bool { return sumOf(t, "replication_lag_entries", nodes[:2]...) >= 10 }, testTimeout, 10*time.Millisecond)
	nodes[2].start()
	becomes("underreplicated_partitions", 0, nodes...)
	becomes("replication_lag_entries", 0, nodes...)
}
