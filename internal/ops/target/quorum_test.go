package target_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestSurvivorsOfALargeClusterAreScattered(t *testing.T) {
	o := targettest.Observe(6, 64, 3)
	require.False(t, o.HasScatteredSurvivors())
	targettest.SetDown(o, "n1")
	targettest.SetDown(o, "n2")
	require.True(t, o.HasScatteredSurvivors())
}
