package vector

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

func allRows(count int) []uint32 {
	rows := make([]uint32, count)
	for i := range rows {
		rows[i] = uint32(i)
	}
	return rows
}

func encode(space Space, vectors [][]float64) (codes []byte) {
	for _, v := range vectors {
		codes = space.AppendCode(codes, v)
	}
	return slices.Clip(codes)
}

// checkBounds compares every vector with every other one and with itself.
func checkBounds(t *testing.T, space Space, vectors [][]float64) {
	codes, rows := encode(space, vectors), allRows(len(vectors))
	lower, upper := make([]float64, len(rows)), make([]float64, len(rows))
	for _, query := range vectors {
		q := space.NewQuery(query)
		q.Bounds(codes, rows, lower, upper)
		for i, v := range vectors {
			if distance := q.Distance(v); !(lower[i] <= distance && distance <= upper[i]) {
				shown := min(len(v), 8)
				t.Fatalf("%v: %v is not in [%v, %v] for vectors that start with %v and %v",
					space, distance, lower[i], upper[i], query[:shown], v[:shown])
			}
		}
	}
}

// awkward returns a vector, followed by vectors at the angles and lengths where the bounds have the least room.
func awkward(t *testing.T, random *rand.Rand, space Space) [][]float64 {
	fractionBits, minExponent, largest := space.Element.format()
	_, maxExponent := math.Frexp(largest)
	minExponent -= fractionBits
	exponents := []int{0, 0, 0, minExponent + 3, minExponent / 2, maxExponent / 2, maxExponent - 1,
		minExponent + random.IntN(maxExponent-minExponent)}
	shapes := []func(i int) float64{
		func(int) float64 { return random.NormFloat64() },
		func(int) float64 { return 1 },
		func(int) float64 { return 1 + random.Float64()/1e6 },
		func(int) float64 { return float64(random.IntN(3) - 1) },
		func(int) float64 { return math.Ldexp(random.NormFloat64(), -random.IntN(60)) },
		func(i int) float64 { return max(0.499/codeLevels, float64(1-i)) }, // all rounding errors have one sign
		func(i int) float64 { return float64(min(i, 1)) },                  // parallel to those errors
		func(i int) float64 { return max(0, float64(1-i)) },
		func(int) float64 { return 0 },
	}
	shape, exponent := shapes[random.IntN(len(shapes))], exponents[random.IntN(len(exponents))]
	vectors := make([][]float64, 4)
	for i := range space.Dimensions {
		x := math.Ldexp(shape(i), exponent)
		for j, x := range []float64{x, -x, x * 0.7, x * (1 + random.NormFloat64()/1000)} {
			vectors[j] = append(vectors[j], min(max(x, -largest), largest))
		}
	}
	for _, v := range vectors {
		require.NoError(t, space.Round(v))
	}
	return vectors
}

func TestBoundsEncloseTheDistance(t *testing.T) {
	random := seeds.Rand(t)
	for range long.Pick(1, 200) {
		// The range includes every length of a kernel's tail, with and without a rotation.
		for dimensions := 1; dimensions <= rotationBlock+kernelWidth; dimensions++ {
			for _, element := range elements {
				var vectors [][]float64
				for range 3 + 16/dimensions {
					vectors = append(vectors, awkward(t, random, Space{Dimensions: dimensions, Element: element})...)
				}
				for _, metric := range metrics {
					checkBounds(t, Space{dimensions, element, metric}, vectors)
				}
			}
		}
	}
}

func TestBoundsEncloseTheDistanceInManyDimensions(t *testing.T) {
	random := seeds.Rand(t)
	for _, dimensions := range []int{784, stackDimensions + 1, MaxDimensions} {
		space := Space{Dimensions: dimensions, Element: Float64}
		// After the rotation, all elements of a constant vector have the same magnitude, which gives the largest integer product.
		vectors := [][]float64{slices.Repeat([]float64{1}, dimensions), embeddings(random, dimensions, 1)[0], awkward(t, random, space)[0]}
		for _, space.Metric = range metrics {
			checkBounds(t, space, vectors)
		}
	}
}

// embeddings returns unit vectors that share a mean direction with three outliers, as the output of many language models does.
func embeddings(random *rand.Rand, dimensions, count int) [][]float64 {
	mean := make([]float64, dimensions)
	for i := range mean {
		mean[i] = random.NormFloat64()
	}
	for _, size := range []float64{1.2, -0.5, 0.4} {
		mean[random.IntN(dimensions)] = size * math.Sqrt(float64(dimensions))
	}
	vectors := make([][]float64, count)
	for i := range vectors {
		v := make([]float64, dimensions)
		for j := range v {
			v[j] = mean[j] + random.NormFloat64()
		}
		norm := scale(v).norm()
		for j := range v {
			v[j] = float64(float32(v[j] / norm))
		}
		vectors[i] = v
	}
	return vectors
}

func TestBoundsStayNarrowDespiteOutliers(t *testing.T) {
	vectors := embeddings(seeds.Rand(t), 768, 20)
	lower, upper := make([]float64, len(vectors)), make([]float64, len(vectors))
	for metric, limit := range map[Metric]float64{L2: 0.04, InnerProduct: 0.02, Cosine: 0.02} {
		space := Space{768, Float32, metric}
		space.NewQuery(vectors[0]).Bounds(encode(space, vectors), allRows(len(vectors)), lower, upper)
		for i := range vectors {
			require.Less(t, upper[i]-lower[i], limit, metric)
		}
		require.Less(t, upper[0]-lower[0], limit/20, "%s: the bounds narrow as the angle shrinks", metric)
	}
}

func TestBoundsReadOnlyTheGivenRowsAndDoNotAllocate(t *testing.T) {
	space := Space{100, Float32, Cosine}
	vectors := embeddings(seeds.Rand(t), space.Dimensions, 10)
	codes, q := encode(space, vectors), space.NewQuery(vectors[0])
	require.Len(t, codes, 10*space.CodeSize())
	allLower, allUpper := make([]float64, 10), make([]float64, 10)
	q.Bounds(codes, allRows(10), allLower, allUpper)

	rows, lower, upper := []uint32{2, 9}, make([]float64, 3), make([]float64, 3)
	require.Zero(t, testing.AllocsPerRun(1, func() {
		q.Bounds(nil, nil, nil, nil)
		q.Bounds(codes, rows, lower, upper)
	}))
	require.Equal(t, []float64{allLower[2], allLower[9], 0}, lower)
	require.Equal(t, []float64{allUpper[2], allUpper[9], 0}, upper)
	require.Panics(t, func() { q.Bounds(codes, []uint32{10}, lower, upper) })
}
