package target_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestSurvivorsOfALargeClusterAreScattered(t *testing.T) {
	o := targettest.Observe(6, 64, 3)
	require.False(t, o.HasScatteredSurvivors())
	sets, _ := o.Record.Map.Placement.Sets()
	for _, set := range sets {
		for _, id := range set[:2] {
			targettest.SetDown(o, o.Record.Map.Member(cluster.NodeID(id)).Name)
		}
	}
	require.True(t, o.HasScatteredSurvivors())
}
