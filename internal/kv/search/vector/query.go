package vector

import (
	"math"
	"slices"
)

// Query is a vector that is prepared for comparison with many others. It is safe for concurrent use.
type Query struct {
	space    Space
	elements []float64
	scaled   scaled
	// levels is the direction in integers, padded with zeros to a multiple of kernelWidth.
	levels []int16
	header header
}

// NewQuery prepares a copy of v, which must have come from Decode or Round.
func (s Space) NewQuery(v []float64) *Query {
	s.mustFit(v)
	q := &Query{space: s, elements: slices.Clone(v), levels: make([]int16, (len(v)+kernelWidth-1)/kernelWidth*kernelWidth)}
	q.scaled = scale(q.elements)
	direction := make([]float32, len(v))
	rotate(direction, q.scaled)
	q.header = quantize(q.levels, direction, queryFactor(direction), q.scaled.norm())
	return q
}

// Distance defines the distance to v, which must have come from Decode or Round. The result is the same on every architecture.
// It is rounded to float32 unless the elements are Float64. It is never NaN, but it overflows to an infinity.
func (q *Query) Distance(v []float64) float64 {
	q.space.mustFit(v)
	var distance float64
	switch q.space.Metric {
	case L2:
		distance = squaredDistance(q.elements, v)
	case InnerProduct:
		distance = 1 - q.innerProduct(v)
	case Cosine:
		distance = 1 - q.cosine(v)
	}
	if q.space.Element != Float64 {
		return float64(float32(distance))
	}
	return distance
}

func (q *Query) innerProduct(v []float64) float64 {
	if product := innerProduct(q.elements, v); finite(product) {
		return product
	}
	// Terms that overflow may still cancel.
	other := scale(v)
	return float64(math.Ldexp(innerProduct(q.scaled.elements, other.elements), q.scaled.exponent+other.exponent))
}

func (q *Query) cosine(v []float64) float64 {
	other := scale(v)
	if q.scaled.squares == 0 || other.squares == 0 {
		return 0
	}
	// With one square root instead of two, the result for equal vectors is exactly 1.
	cosine := innerProduct(q.scaled.elements, other.elements) / math.Sqrt(q.scaled.squares*other.squares)
	return min(max(cosine, -1), 1)
}

// queryFactor returns the largest factor for a query's direction with which the levels fit into 16 bits, and their inner product with
// any code into 32 bits. The second limit applies only above 500 dimensions, and leaves at least four times the resolution of a code.
func queryFactor(direction []float32) float64 {
	var sum float64
	for _, x := range direction {
		sum += math.Abs(float64(x))
	}
	// Rounding adds less than 1 to each level.
	budget := float64(math.MaxInt32/codeLevels - len(direction))
	return min(math.MaxInt16/largestMagnitude(direction), budget/sum)
}
