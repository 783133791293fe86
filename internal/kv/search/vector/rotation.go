package vector

import "math"

const (
	// rotationBlock is the number of elements that are mixed with each other.
	rotationBlock = 64
	// rotationSigns selects the elements of a block that are negated first. Otherwise, the transform would concentrate a constant or
	// periodic block in one element. The bits are those of a bent function, for which every such pattern of signs stays flat.
	rotationSigns = 0x8777_7888_7888_7888
)

// rotate sets dst to the unit vector of v, or to zero, and applies a fixed orthogonal transform, which preserves angles.
//
// Embeddings often have a few elements that are far larger than the rest, and these would leave the rest only a few levels of a code.
// A Walsh-Hadamard transform spreads each of them over a block, at an eighth of its size.
func rotate(dst []float32, v scaled) {
	var factor float64
	if v.squares > 0 {
		factor = 1 / math.Sqrt(v.squares)
	}
	dst = dst[:len(v.elements)]
	for i, x := range v.elements {
		dst[i] = float32(x * factor)
	}
	if len(dst) < rotationBlock {
		return
	}
	for start := 0; start < len(dst); start += rotationBlock {
		// The last block may overlap the previous one.
		rotateBlock((*[rotationBlock]float32)(dst[min(start, len(dst)-rotationBlock):]))
	}
}

func rotateBlock(b *[rotationBlock]float32) {
	signs := uint64(rotationSigns)
	for i, x := range b {
		b[i] = math.Float32frombits(math.Float32bits(x)^uint32(signs)<<31) * 0.125
		signs >>= 1
	}
	for i := 0; i <= 56; i += 8 {
		b[i], b[i+1], b[i+2], b[i+3], b[i+4], b[i+5], b[i+6], b[i+7] = hadamard8(b[i], b[i+1], b[i+2], b[i+3], b[i+4], b[i+5], b[i+6], b[i+7])
	}
	for i := range 8 {
		b[i], b[i+8], b[i+16], b[i+24], b[i+32], b[i+40], b[i+48], b[i+56] =
			hadamard8(b[i], b[i+8], b[i+16], b[i+24], b[i+32], b[i+40], b[i+48], b[i+56])
	}
}

func hadamard8(a, b, c, d, e, f, g, h float32) (_, _, _, _, _, _, _, _ float32) {
	a, b, c, d, e, f, g, h = a+b, a-b, c+d, c-d, e+f, e-f, g+h, g-h
	a, b, c, d, e, f, g, h = a+c, b+d, a-c, b-d, e+g, f+h, e-g, f-h
	return a + e, b + f, c + g, d + h, a - e, b - f, c - g, d - h
}
