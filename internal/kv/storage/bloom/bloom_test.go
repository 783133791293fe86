package bloom

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// expectedRate computes the rate of false positives of a full layer, for a Poisson distribution of the items.
func expectedRate(l Layer) (rate float64) {
	mean := float64(l.capacity) / float64(l.blocks)
	for items := 1.0; items < 2*mean+100; items++ {
		logFactorial, _ := math.Lgamma(items + 1)
		filled := 1 - math.Pow(1-1/float64(l.segmentBits), items)
		rate += math.Exp(items*math.Log(mean)-mean-logFactorial) * math.Pow(filled, float64(l.hashes))
	}
	return rate
}

// Sampling cannot verify low rates or filters of the largest size.
func TestAllLayersTogetherStayWithinTheRateAndTheLimits(t *testing.T) {
	for _, rate := range []float64{0.99, 0x1p-4, 0.01, 0x1p-20, 0x1p-35, MinRate} {
		for _, s := range []Shape{{5_000_000, 0, 0}, {1, 2, 0}, {20_000, 1, 0}, {100, MaxExpansion, 0}} {
			s.Precision = PrecisionFor(rate)
			require.True(t, s.IsValid())
			l, sum := s.First(), 0.0
			for more := true; more; more = s.Next(&l) {
				sum += expectedRate(l)
				require.LessOrEqual(t, l.BlockBytes(), MaxBlockBytes)
			}
			require.Less(t, sum, rate, "%+v", s)
			require.True(t, l.Total.Bytes <= MaxBytes && l.Total.Layers <= MaxLayers, "%+v", l)
		}
	}
}

func TestDecodeRejectsMalformedFilters(t *testing.T) {
	shape := Shape{Capacity: 1000, Expansion: 2, Precision: 7}
	first, head := shape.First(), Head{shape, 2}.Append(nil)
	block := func(number byte) []byte {
		return append([]byte{0, 0, 0, number}, make([]byte, first.BlockBytes()-numberBytes)...)
	}
	h, blocks, err := Decode(slices.Concat(head, block(0), block(1)))
	require.NoError(t, err)
	require.Equal(t, []any{Head{shape, 2}, [][]byte{block(0), block(1)}}, []any{h, blocks})

	for name, encoded := range map[string][]byte{
		"short head":        head[:HeadBytes-1],
		"unknown version":   append([]byte{version + 1}, head[1:]...),
		"no capacity":       Head{Shape{0, 2, 7}, 0}.Append(nil),
		"too large":         Head{Shape{100_000_000, 2, 7}, 0}.Append(nil),
		"no precision":      Head{Shape{1, 0, 0}, 0}.Append(nil),
		"too many items":    Head{Shape{1, 0, 7}, 2}.Append(nil),
		"short number":      slices.Concat(head, block(0)[:2]),
		"short block":       slices.Concat(head, block(0)[:100]),
		"repeated block":    slices.Concat(head, block(1), block(1)),
		"block of no layer": slices.Concat(head, block(2)),
	} {
		_, _, err := Decode(encoded)
		require.ErrorIs(t, err, ErrMalformed, name)
	}
}
