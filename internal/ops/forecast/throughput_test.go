package forecast

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// measuredRatio returns the mean of the published ratios of some workloads on a number of nodes to those on three.
func measuredRatio(t *testing.T, nodes int, works ...string) (mean float64) {
	text, err := os.ReadFile("../../../docs/performance/results.json")
	require.NoError(t, err)
	var results struct {
		Comparisons []struct {
			Work         string
			Ours, Theirs []float64
		}
	}
	require.NoError(t, json.Unmarshal(text, &results))
	median := func(rounds []float64) float64 { return slices.Sorted(slices.Values(rounds))[len(rounds)/2] }
	for _, c := range results.Comparisons {
		if slices.ContainsFunc(works, func(work string) bool { return c.Work == fmt.Sprintf("%s, %d nodes", work, nodes) }) {
			mean += median(c.Ours) / median(c.Theirs) / float64(len(works))
		}
	}
	return mean
}

func TestPredictedThroughputMatchesTheBenchmark(t *testing.T) {
	for nodes, better := range map[int]int{4: 6, 5: 6, 6: 0, 9: 0} {
		o := targettest.Observe(3, 1, 3)
		o.Record.Map.BatchFormat, o.Desired.Partitions = formats.Latest, 0
		for i := range o.Nodes {
			o.Nodes[i].Status.BatchFormat = formats.Latest
		}
		f, err := Compute(&targettest.Target{Observation: o}, o, Change{Nodes: nodes})
		require.NoError(t, err)
		assert.InEpsilon(t, measuredRatio(t, nodes, "SET", "GET"), f.Throughput.OneSlot, 0.25, "%d nodes", nodes)
		assert.InEpsilon(t, measuredRatio(t, nodes, "Pipelined SET", "MGET", "MSET"), f.Throughput.ManySlots, 0.25, "%d nodes", nodes)
		assert.Equal(t, better, f.Throughput.BetterNodes)
	}
}
