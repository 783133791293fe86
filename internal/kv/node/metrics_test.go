package node

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

// sumOf returns the sum of a gauge over the nodes.
func sumOf(t *testing.T, name string, seats ...*seat) (sum float64) {
	for _, s := range seats {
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

func TestMetricsCountPartitionsThatLackACopy(t *testing.T) {
	t.Parallel()
	seats := startCluster(t, 3, 4, 3)
	becomes := func(name string, want float64, seats ...*seat) {
		t.Helper()
		require.Eventually(t, func() bool { return sumOf(t, name, seats...) == want }, patience, 10*time.Millisecond, name)
	}
	becomes("underreplicated_partitions", 0, seats...)
	seats[2].stopNoticed(seats[:2]...)
	becomes("underreplicated_partitions", 4, seats[:2]...)
	for range 10 {
		require.Equal(t, "+OK\r\n", seats[0].do("SET", "k", "v"))
	}
	require.Eventually(t, func() bool { return sumOf(t, "replication_lag_entries", seats[:2]...) >= 10 }, patience, 10*time.Millisecond)
	seats[2].start()
	becomes("underreplicated_partitions", 0, seats...)
	becomes("replication_lag_entries", 0, seats...)
}
