package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestHungDiskHoldsBackRestartsAndScaling(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)

	w.c.SetDisk("n1", cluster.DiskStatus{Condition: cluster.DiskStalled, SickMillis: 5000, StalledMillis: 5000})
	health := w.pass().Health
	require.True(t, health.AllAvailable())
	require.Equal(t, map[string]int{"n1": health.Partitions}, health.Lacking, "its replicas look in sync, because nothing is written")

	w.setSpec(3, makeSlots(6)...)
	w.c.SetUnreachable("n3", "n1")
	for range 20 {
		r := w.pass()
		require.Empty(t, r.Health.BrokenLinks, "the network is not the cause")
		for _, done := range r.Done {
			require.False(t, done.Step.Map != nil && done.Step.MemberSlot == "n1", "it could not store the map")
		}
	}
	w.c.SetUnreachable("n3")
	w.c.SetDisk("n1", cluster.DiskStatus{})
	w.runUntilConverged(500)
}
