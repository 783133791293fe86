package vector

import "math"

const (
	// cosineSlack covers the two float32 inverses of norms (2^-24 each), and the float64 rounding here and in Distance (below 1e-10).
	cosineSlack = 1.3e-7
	// squareSlack, relative to the squared sum of both norms, covers the rounding of the norms and of the L2 distance.
	squareSlack = 1e-10
	// maxNorm is the largest norm for which neither Bounds nor Distance can overflow.
	maxNorm = 0x1p500
	// underflowSlack covers the terms of an L2 distance that underflow.
	underflowSlack = 0x1p-1000
	// prefetchRows is how far ahead of the scan the codes are requested from memory.
	prefetchRows = 4
)

// Bounds sets lower[i] and upper[i] so that they enclose the Distance to the original of code number rows[i]. The codes are consecutive
// results of AppendCode in the query's space. A bound may be infinite, but is never NaN. Bounds does not allocate.
//
// The bounds are relative to the norms, so they cannot separate vectors whose differences are below about 1% of their length.
func (q *Query) Bounds(codes []byte, rows []uint32, lower, upper []float64) {
	size := q.space.CodeSize()
	lower, upper = lower[:len(rows)], upper[:len(rows)]
	for i, row := range rows {
		code := codes[int(row)*size:][:size:size]
		next := &codes[int(rows[min(i+prefetchRows, len(rows)-1)])*size]
		product := dot(code[:len(q.levels)], q.levels, next)
		h := readHeader((*[headerSize]byte)(code[q.space.Dimensions:]))

		// Angles obey the triangle inequality, so the angle between the originals is within delta of the angle θ between the levels.
		// By Taylor's theorem, their cosines then differ by at most delta × sin θ + delta²/2. That is smallest for near neighbors.
		cosine := float64(product) * float64(h.inverse) * float64(q.header.inverse)
		delta := float64(h.angle) + float64(q.header.angle)
		sine := math.Sqrt(1 + 2*cosineSlack - cosine*cosine)
		radius := delta*(sine+delta/2) + cosineSlack
		least, most := cosine-radius, cosine+radius

		var low, high float64
		switch a, b := h.norm, q.header.norm; {
		case q.space.Metric == Cosine:
			low, high = 1-most, 1-least
		case a > maxNorm || b > maxNorm:
			low, high = math.Inf(-1), math.Inf(1)
		case q.space.Metric == InnerProduct:
			// Underflow needs no slack here, because it vanishes in the subtraction from 1.
			low, high = 1-a*b*most, 1-a*b*least
		default:
			squares, slack := a*a+b*b, (a+b)*(a+b)*squareSlack+underflowSlack
			low, high = squares-2*a*b*most-slack, squares-2*a*b*least+slack
		}
		if q.space.Element != Float64 {
			// Rounding is monotonic, so it preserves the order of the bounds and the distance.
			low, high = float64(float32(low)), float64(float32(high))
		}
		lower[i], upper[i] = low, high
	}
}
