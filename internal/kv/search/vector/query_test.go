package vector

import (
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDistancesHaveTheirDefinedValues(t *testing.T) {
	type v = []float64
	const huge, tiny = math.MaxFloat64, math.SmallestNonzeroFloat64
	for _, c := range []struct {
		element Element
		metric  Metric
		a, b    v
		want    float64
	}{
		{Float32, L2, v{1, 2, 3, 4, 5}, v{2, 4, 6, 8, 10}, 55},
		{Float32, InnerProduct, v{1, 2, 3, 4, 5}, v{2, 4, 6, 8, 10}, -109},
		{Float32, Cosine, v{1, 2, 3, 4, 5}, v{2, 4, 6, 8, 10}, 0},
		{Float32, Cosine, v{3, 4}, v{-6, -8}, 2},
		{Float32, Cosine, v{3, 4}, v{4, 3}, float64(float32(0.04))},
		{Float16, Cosine, v{3, 4}, v{4, 3}, float64(float32(0.04))},
		{Float64, Cosine, v{3, 4}, v{4, 3}, 0.040000000000000036},
		{Float64, Cosine, v{0.1, 0.2, 0.7}, v{0.1, 0.2, 0.7}, 0},
		{Float64, Cosine, v{0.1, 0.5}, v{0.3, 1.5}, 0}, // the computed cosine exceeds 1
		{Float32, Cosine, v{0, 0}, v{4, 3}, 1},
		{Float32, Cosine, v{0, 0}, v{0, 0}, 1},
		{Float32, L2, v{0x1p100}, v{0}, math.Inf(1)},
		{Float64, L2, v{huge}, v{-huge}, math.Inf(1)},
		{Float64, L2, v{huge, 1}, v{huge, 3}, 4},
		{Float64, InnerProduct, v{huge, huge}, v{huge, -huge}, 1},
		{Float64, InnerProduct, v{huge, huge}, v{huge, huge}, math.Inf(-1)},
		{Float64, InnerProduct, v{0x1p1023, 0x1p1023}, v{4, -3}, -0x1p1023},
		{Float64, Cosine, v{huge, huge}, v{-tiny, -tiny}, 2},
		{Float64, Cosine, v{3 * tiny, 4 * tiny}, v{4 * tiny, 3 * tiny}, 0.040000000000000036},
	} {
		space := Space{len(c.a), c.element, c.metric}
		require.Equal(t, c.want, space.NewQuery(c.a).Distance(c.b), "%v", c)
		require.Equal(t, c.want, space.NewQuery(c.b).Distance(c.a), "%v", c)
	}
}

// A fused multiplication or another order of additions changes these hashes.
func TestDistancesAreTheSameOnEveryArchitecture(t *testing.T) {
	for metric, want := range map[Metric]string{L2: "ee5e3b6b102bc616", InnerProduct: "98d13cd62d0ef3dc", Cosine: "682942c85d099e47"} {
		source, hash := rand.NewPCG(1, 2), fnv.New64a()
		for dimensions := 1; dimensions <= 100; dimensions++ {
			a, b := make([]float64, dimensions), make([]float64, dimensions)
			for i := range a {
				a[i], b[i] = float64(int64(source.Uint64())>>11)/0x1p50, float64(int64(source.Uint64())>>11)/0x1p50
			}
			fmt.Fprintln(hash, math.Float64bits(Space{dimensions, Float64, metric}.NewQuery(a).Distance(b)))
		}
		require.Equal(t, want, fmt.Sprintf("%016x", hash.Sum64()), metric)
	}
}

func TestAQueryKeepsItsOwnCopy(t *testing.T) {
	v := []float64{1, 2}
	q := Space{Dimensions: 2}.NewQuery(v)
	clear(v)
	require.Equal(t, 5.0, q.Distance(v))
}
