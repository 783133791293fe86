package command_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// TestSampleIndexesIsUniform is a chi-squared test whose bounds hold for 99.99% of uniform samples.
func TestSampleIndexesIsUniform(t *testing.T) {
	const n, tries, highest = 20, 20_000, 53
	random := rand.New(rand.NewPCG(1, 2)).Uint64
	for _, count := range []int{1, 4, 10, 19, 20} {
		hits := make([]int, n)
		for range tries {
			chosen := command.SampleIndexes(count, n, random)
			require.Len(t, chosen, count)
			for i, at := range chosen {
				hits[at]++
				require.True(t, i == 0 || chosen[i-1] < at)
			}
		}
		squares, expected := 0.0, float64(tries*count)/n
		for _, k := range hits {
			squares += (float64(k) - expected) * (float64(k) - expected) / expected
		}
		require.Less(t, squares, float64(highest))
	}
	require.Empty(t, command.SampleIndexes(0, 0, random))
}
