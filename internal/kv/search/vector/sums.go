package vector

import "math"

// Replicas on different architectures must report the same distances, so the order of the additions in this file is part of the result.
// Each product is converted explicitly, which forbids the compiler to fuse it with an addition ("Floating-point operators" in the Go
// specification). Four partial sums keep the processor from waiting for each addition.

func innerProduct(a, b []float64) float64 {
	var s0, s1, s2, s3 float64
	b = b[:len(a)]
	i := 0
	for ; i < len(a)-3; i += 4 {
		s0 += float64(a[i] * b[i])
		s1 += float64(a[i+1] * b[i+1])
		s2 += float64(a[i+2] * b[i+2])
		s3 += float64(a[i+3] * b[i+3])
	}
	for ; i < len(a); i++ {
		s0 += float64(a[i] * b[i])
	}
	return (s0 + s1) + (s2 + s3)
}

func squaredDistance(a, b []float64) float64 {
	var s0, s1, s2, s3 float64
	b = b[:len(a)]
	i := 0
	for ; i < len(a)-3; i += 4 {
		d0, d1, d2, d3 := a[i]-b[i], a[i+1]-b[i+1], a[i+2]-b[i+2], a[i+3]-b[i+3]
		s0 += float64(d0 * d0)
		s1 += float64(d1 * d1)
		s2 += float64(d2 * d2)
		s3 += float64(d3 * d3)
	}
	for ; i < len(a); i++ {
		d := a[i] - b[i]
		s0 += float64(d * d)
	}
	return (s0 + s1) + (s2 + s3)
}

// scaled is a vector in the form elements × 2^exponent. Unless it is zero, its squared norm can be multiplied by that value of another
// scaled vector without overflow or underflow.
type scaled struct {
	elements []float64
	exponent int
	squares  float64 // the squared norm of elements
}

// scale copies v only if its norm is extreme, which requires Float64 elements.
func scale(v []float64) scaled {
	squares := innerProduct(v, v)
	if squares >= 0x1p-500 && squares <= 0x1p500 {
		return scaled{elements: v, squares: squares}
	}
	var largest float64
	for _, x := range v {
		largest = max(largest, math.Abs(x))
	}
	if largest == 0 {
		return scaled{elements: v}
	}
	_, exponent := math.Frexp(largest)
	elements := make([]float64, len(v))
	for i, x := range v {
		elements[i] = math.Ldexp(x, -exponent)
	}
	return scaled{elements: elements, exponent: exponent, squares: innerProduct(elements, elements)}
}

// norm returns the Euclidean length, which may overflow to infinity.
func (s scaled) norm() float64 { return math.Ldexp(math.Sqrt(s.squares), s.exponent) }
