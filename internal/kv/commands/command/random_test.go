package command_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// TestContextRandomIsUniform draws the first number of many batches, as a series of single SPOPs does. The
// chi-squared bound holds for 99.99% of uniform samples.
func TestContextRandomIsUniform(t *testing.T) {
	const n, batches, highest = 20, 20_000, 53
	var one, other command.Context
	hits := make([]int, n)
	for i := range batches {
		b := batch.Batch{Proposer: 7, Seq: uint64(i), Now: 1_700_000_000_000 + int64(i/10)}
		one.Begin(&b)
		other.Begin(&b)
		number := one.Random()
		require.Equal(t, number, other.Random(), "all replicas must draw the same number")
		require.NotEqual(t, number, one.Random())
		hits[command.UniformInt(number, n)]++
	}
	squares, expected := 0.0, float64(batches)/n
	for _, k := range hits {
		squares += (float64(k) - expected) * (float64(k) - expected) / expected
	}
	require.Less(t, squares, float64(highest))
}
