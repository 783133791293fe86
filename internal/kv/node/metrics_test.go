package node

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// sumOf returns the sum of a gauge or counter over the nodes.
func sumOf(t *testing.T, name string, nodes ...*testNode) (sum float64) {
	for _, s := range nodes {
		registry := prometheus.NewPedanticRegistry()
		require.NoError(t, registry.Register(s.node.Collector()))
		families, err := registry.Gather()
		require.NoError(t, err)
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "ringkv_"+name {
					sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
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

func TestTransactionMetrics(t *testing.T) {
	t.Parallel()
	s, key := startClusterWithStoppedClock(t, 1, 2)[0], keyOf(1, 2)
	holder, held := s.requestLock(key, 20)
	held.Wait()
	c := s.newCall("MSET", keyOf(0, 2), "1", key, "1")
	s.node.Submit([]*command.Call{c})
	retries := func() float64 { return sumOf(t, "cross_partition_retries_total", s) }
	require.Eventually(t, func() bool { return retries() > 0 }, testTimeout, time.Millisecond)
	write := s.newCall("INCR", key)
	s.node.Submit([]*command.Call{write})
	s.awaitParked(key)
	s.advance(time.Second)
	s.route(holder.Release()[0])
	require.Equal(t, "+OK\r\n", string(c.Wait()))
	write.Wait()
	require.EqualValues(t, 1, sumOf(t, "multi_slot_commands_total", s))
	require.EqualValues(t, 1, sumOf(t, "cross_partition_transactions_total", s))
	require.GreaterOrEqual(t, sumOf(t, "lock_waits_total", s), 1.0)
	require.GreaterOrEqual(t, sumOf(t, "lock_wait_seconds_total", s), 1.0)
	status, err := s.node.Status(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, status.MultiSlot.SpanningCommands(2))
}
