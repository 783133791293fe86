package coordinator_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestAScaleOutWarnsOnceOfCommandsThatWillSpanPartitions(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 1, VirtualNodes: 32})
	var warnings []string
	w.logf = func(format string, args ...any) {
		if line := fmt.Sprintf(format, args...); strings.Contains(line, coordinator.EventCrossPartitionTraffic) {
			warnings = append(warnings, line)
		}
	}
	w.setSpec(3, makeSlots(3)...)
	w.c.SetMultiSlotTraffic(w.spec.MemberSlots[0].Name, &cluster.MultiSlotTraffic{
		Commands: 10_000, Spanning: []uint64{800, 200, 1800, 200, 100}, // four partitions take two rounds of splits
		Prefixes: []cluster.PrefixCount{{Prefix: []byte("queues:"), Commands: 3000}, {Prefix: []byte("alice:"), Commands: 5}},
	})
	w.runUntilConverged(100)
	require.Empty(t, warnings)
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(500)
	require.Equal(t, []string{"* CrossPartitionTraffic: with 4 partitions, 10% of recent commands would span partitions; " +
		`such commands take several times longer (top key prefixes: "queues:"): ` + coordinator.TrafficRemedy}, warnings)
}

func TestTrafficForecastIgnoresSmallEffects(t *testing.T) {
	for name, test := range map[string]struct {
		traffic       cluster.MultiSlotTraffic
		before, after int
	}{
		"few commands":        {cluster.MultiSlotTraffic{Commands: 99, Spanning: []uint64{99}}, 1, 16},
		"a small share":       {cluster.MultiSlotTraffic{Commands: 1e6, Spanning: []uint64{9000}}, 1, 16},
		"they span already":   {cluster.MultiSlotTraffic{Commands: 1000, Spanning: []uint64{500}, Undeclared: 500}, 16, 32},
		"the slots are close": {cluster.MultiSlotTraffic{Commands: 1000, Spanning: []uint64{0, 0, 0, 0, 1000}}, 1, 16},
		"no split":            {cluster.MultiSlotTraffic{Commands: 1000, Undeclared: 1000}, 1, 1},
	} {
		require.Nil(t, coordinator.ForecastTraffic([]*cluster.NodeStatus{nil, {}, {MultiSlot: &test.traffic}}, test.before, test.after), name)
	}
}
