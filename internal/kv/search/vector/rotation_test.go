package vector

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

func rotated(v []float64) []float32 {
	direction := make([]float32, len(v))
	rotate(direction, scale(v))
	return direction
}

func TestRotationPreservesAngles(t *testing.T) {
	random := seeds.Rand(t)
	for _, dimensions := range []int{5, 63, 64, 65, 127, 128, 130, 784} {
		vectors := embeddings(random, dimensions, 2)
		a, b := rotated(vectors[0]), rotated(vectors[1])
		var product float64
		for i := range a {
			product += float64(a[i]) * float64(b[i])
		}
		require.InDelta(t, innerProduct(vectors[0], vectors[1]), product, 1e-6, "%d dimensions", dimensions)
	}
}

func TestRotationSpreadsAnOutlierAndKeepsAConstantVectorFlat(t *testing.T) {
	outlier := make([]float64, 1024)
	outlier[300] = 5
	require.Equal(t, 1.0/16, largestMagnitude(rotated(outlier)))
	require.Equal(t, 1.0/32, largestMagnitude(rotated(slices.Repeat([]float64{5}, 1024))))
}
