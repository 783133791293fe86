package vector

import (
	"encoding/binary"
	"math"
	"slices"
)

// A code approximates the direction of a rotated vector by integers, called levels. It consists of one signed byte per dimension and
// then a header. Codes may differ between architectures and versions, so they must not be stored or sent.
const (
	codeLevels = 127
	// headerSize is at least kernelWidth-1, so that a kernel can read past the last level without leaving the code.
	headerSize = 16
	// stackDimensions is the size up to which AppendCode needs no memory from the heap.
	stackDimensions = 4096
	// angleSlack, in radians, covers the rounding in rotate: at most 15 float32 operations in a row, each with a relative error of 2^-24.
	// It also covers the rounding of the angle itself.
	angleSlack = 3e-6
)

// header relates levels to their original vector.
type header struct {
	norm    float64 // of the original
	inverse float32 // 1 divided by the norm of the levels, or 0 for a zero vector
	angle   float32 // an upper bound on the angle between the levels and the rotated original, in radians
}

// CodeSize returns the number of bytes in one code.
func (s Space) CodeSize() int { return s.Dimensions + headerSize }

// AppendCode appends the code of v, which must have come from Decode or Round. A code is valid only within this process.
func (s Space) AppendCode(dst []byte, v []float64) []byte {
	s.mustFit(v)
	direction := slices.Grow(make([]float32, 0, stackDimensions), len(v))[:len(v)]
	original := scale(v)
	rotate(direction, original)
	start := len(dst)
	dst = slices.Grow(dst, s.CodeSize())[:start+len(v)]
	h := quantize(dst[start:], direction, codeLevels/largestMagnitude(direction), original.norm())
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(h.norm))
	dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(h.inverse))
	return binary.LittleEndian.AppendUint32(dst, math.Float32bits(h.angle))
}

func readHeader(b *[headerSize]byte) header {
	return header{
		norm:    math.Float64frombits(binary.LittleEndian.Uint64(b[:])),
		inverse: math.Float32frombits(binary.LittleEndian.Uint32(b[8:])),
		angle:   math.Float32frombits(binary.LittleEndian.Uint32(b[12:])),
	}
}

// quantize sets levels to direction × factor, rounded. The direction is a unit vector or zero. For zero, the factor is infinite.
func quantize[T byte | int16](levels []T, direction []float32, factor, norm float64) header {
	if math.IsInf(factor, 0) {
		clear(levels)
		return header{}
	}
	// Adding this number rounds to an integer, and leaves its two's complement in the low bits.
	const shift = 0x1.8p52
	var squares, errorSquares float64
	levels = levels[:len(direction)]
	for i, x := range direction {
		exact := float64(x) * factor
		shifted := exact + shift
		levels[i] = T(math.Float64bits(shifted))
		level := shifted - shift
		squares += level * level
		errorSquares += (exact - level) * (exact - level)
	}
	// The levels are within the error of a vector of length factor, so the ratio bounds the sine. It is below 0.72, because each
	// error is at most 0.5 and factor is at least codeLevels.
	angle := math.Asin(math.Sqrt(errorSquares)/factor) + angleSlack
	return header{norm: norm, inverse: float32(1 / math.Sqrt(squares)), angle: float32(angle)}
}

func largestMagnitude(v []float32) float64 {
	// Without their signs, floats are ordered like their bits, and integers are faster to compare.
	var largest uint32
	for _, x := range v {
		largest = max(largest, math.Float32bits(x)<<1)
	}
	return float64(math.Float32frombits(largest >> 1))
}
