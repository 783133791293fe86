package geo

import "math"

// Commands that store distances run on every replica and must compute identical results on any CPU. The compiler may
// fuse a multiplication and an addition into one operation that rounds only once, unless the product is explicitly
// converted. Package math does not prevent that, so this file provides its own trigonometric functions.

// mul returns a*b, rounded so that it cannot be fused with an addition.
func mul(a, b float64) float64 { return float64(a * b) }

func radians(degrees float64) float64 { return mul(degrees, math.Pi/180) }

// piLow is the difference between pi and its float64 approximation.
const piLow = 1.2246467991473532e-16

// sine returns sin(x) for x in [-pi, pi].
func sine(x float64) float64 {
	switch {
	case x < 0:
		return -sine(-x)
	case x > math.Pi/2:
		x = math.Pi - x + piLow
	}
	square, sum := mul(x, x), 1.0
	for n := 22.0; n > 0; n -= 2 { // Taylor series x - x^3/3! + x^5/5! - ..., smallest term first
		sum = 1 - mul(square, sum)/(n*(n+1))
	}
	return mul(x, sum)
}

// cosine returns cos(x) for x in [-pi/2, pi/2].
func cosine(x float64) float64 { return sine(math.Pi/2 - math.Abs(x) + piLow/2) }

// arcSine returns asin(x) for x in [0, 1].
func arcSine(x float64) float64 {
	factor := 1.0
	for x > 0.25 { // reduce with the half-angle formula
		x /= math.Sqrt(mul(2, 1+math.Sqrt(mul(1-x, 1+x))))
		factor *= 2
	}
	square, sum := mul(x, x), 1.0
	for n := 27.0; n > 0; n -= 2 { // Taylor series x + 1/2 x^3/3 + 1/2 3/4 x^5/5 + ..., in nested form
		sum = 1 + mul(mul(square, sum), n*n/((n+1)*(n+2)))
	}
	return mul(factor, mul(x, sum))
}
