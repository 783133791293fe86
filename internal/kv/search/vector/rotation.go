package vector

import "math"

const (
	// rotationBlock is the number of elements that are mixed with each other.
	rotationBlock = 64
	// rotationSigns selects the elements of a block that are negated first. Otherwise, the transform would concentrate a constant
	// block in one element. The bits are the values of a bent function, so a constant block becomes elements of equal magnitude.
	rotationSigns = 0x8777_7888_7888_7888
)

// rotate sets dst to the unit vector of v, or to zero, and applies a fixed orthogonal transform, which preserves angles.
//
// Embeddings often have a few elements that are far larger than the rest, and these would leave the rest only a few levels of a code.
// Walsh-Hadamard transforms spread each of them over as many as 256 elements, at a sixteenth of its size.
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
	mixQuarters(dst)
}

// mixQuarters applies a transform of size 4 across the quarters of v. It leaves up to three last elements as they are.
func mixQuarters(v []float32) {
	n := len(v) / 4
	first, second, third, fourth := v[:n], v[n:][:n], v[2*n:][:n], v[3*n:][:n]
	for i := range first {
		// The negation has the same purpose as rotationSigns.
		a, b, c, d := first[i]/2, second[i]/2, third[i]/2, -fourth[i]/2
		a, b, c, d = a+b, a-b, c+d, c-d
		first[i], second[i], third[i], fourth[i] = a+c, b+d, a-c, b-d
	}
}

// rotateBlock applies a transform of size 64 as two rounds of size 8.
func rotateBlock(block *[rotationBlock]float32) {
	signs := uint64(rotationSigns)
	var between [rotationBlock]float32
	for i, x := range block {
		block[i] = math.Float32frombits(math.Float32bits(x)^uint32(signs)<<31) * 0.125
		signs >>= 1
	}
	transformRows(&between, block)
	transformRows(block, &between)
}

// transformRows treats src as a matrix of 8 × 8, and writes the transform of each row into a column of dst.
func transformRows(dst, src *[rotationBlock]float32) {
	for i := range 8 {
		r := (*[8]float32)(src[8*i:])
		a, b, c, d, e, f, g, h := r[0]+r[1], r[0]-r[1], r[2]+r[3], r[2]-r[3], r[4]+r[5], r[4]-r[5], r[6]+r[7], r[6]-r[7]
		a, b, c, d, e, f, g, h = a+c, b+d, a-c, b-d, e+g, f+h, e-g, f-h
		dst[i], dst[i+8], dst[i+16], dst[i+24] = a+e, b+f, c+g, d+h
		dst[i+32], dst[i+40], dst[i+48], dst[i+56] = a-e, b-f, c-g, d-h
	}
}
