package aggregate

import (
	"math"
	"math/big"
)

// exactSum adds numbers without rounding, so that their order does not matter.
//
// An expansion must not overflow, not even in passing. Huge numbers therefore have their own, which is scaled down.
type exactSum struct {
	ordinary  expansion
	huge      expansion // divided by hugeScale
	nonFinite float64   // the sum of the infinities and NaNs
}

const (
	// hugeNumber leaves room for more terms than can be counted.
	hugeNumber = 0x1p900
	hugeScale  = 0x1p200
	// exactBits is enough precision for any sum: 2,098 bits from the least to the greatest float64, and carries.
	exactBits = 2400
)

func (s *exactSum) add(x float64) {
	switch size := math.Abs(x); {
	case size < hugeNumber:
		s.ordinary.add(x)
	case size <= math.MaxFloat64:
		s.huge.add(x / hugeScale)
	default:
		s.nonFinite += x
	}
}

// round returns the float64 that is nearest to the sum.
func (s *exactSum) round() (sum float64) {
	if s.nonFinite != 0 {
		return s.nonFinite
	}
	if len(s.huge) == 0 && len(s.ordinary) <= 2 { // one addition rounds correctly
		for _, x := range s.ordinary {
			sum += x
		}
		return sum
	}
	exact := new(big.Float).SetPrec(exactBits)
	for _, x := range s.huge {
		exact.Add(exact, big.NewFloat(x))
	}
	exact.Mul(exact, big.NewFloat(hugeScale))
	for _, x := range s.ordinary {
		exact.Add(exact, big.NewFloat(x))
	}
	sum, _ = exact.Float64()
	return sum
}

func (s *exactSum) size() int64 { return 8 * int64(cap(s.ordinary)+cap(s.huge)) }

func (s *exactSum) appendTo(dst []byte) []byte {
	for _, e := range []expansion{s.ordinary, s.huge} {
		dst = appendCount(dst, len(e))
		for _, x := range e {
			dst = appendFloat(dst, x)
		}
	}
	return appendFloat(dst, s.nonFinite)
}

func (s *exactSum) merge(d *decoder) {
	for range d.items {
		s.add(d.float())
	}
	for range d.items {
		if x := d.float(); d.check(math.Abs(x) < hugeNumber) {
			s.huge.add(x)
		}
	}
	s.add(d.float())
}

// expansion is a number written as the sum of terms whose bits do not overlap, smallest first. It rarely has more than three.
// See Shewchuk, "Adaptive Precision Floating-Point Arithmetic and Fast Robust Geometric Predicates", sections 2.3 and 2.4.
type expansion []float64

func (e *expansion) add(x float64) {
	kept := (*e)[:0]
	for _, term := range *e {
		sum := x + term
		share := sum - x
		if roundoff := (x - (sum - share)) + (term - share); roundoff != 0 {
			kept = append(kept, roundoff)
		}
		x = sum
	}
	*e = append(kept, x)
}
