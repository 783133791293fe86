package lua

import (
	"math"
	"math/big"
	"sync"
)

// angleBits is enough precision to reduce the largest float modulo pi/2 with 100 significant bits left.
const angleBits = 1300

// bigHalfPi returns pi/2 = 2 (4 arctan 1/5 - arctan 1/239), by Machin's formula.
var bigHalfPi = sync.OnceValue(func() *big.Float {
	unit := new(big.Int).Lsh(big.NewInt(1), angleBits+64)
	arctan := func(inverse int64) *big.Int {
		total := new(big.Int)
		power := new(big.Int).Div(unit, big.NewInt(inverse))
		for i := int64(1); power.Sign() != 0; i += 2 {
			term := new(big.Int).Div(power, big.NewInt(i))
			if i%4 == 1 {
				total.Add(total, term)
			} else {
				total.Sub(total, term)
			}
			power.Div(power, big.NewInt(inverse*inverse))
		}
		return total
	}
	a := arctan(5)
	a.Lsh(a, 2).Sub(a, arctan(239)).Lsh(a, 1)
	f := new(big.Float).SetPrec(angleBits).SetInt(a)
	return f.SetMantExp(f, -(angleBits + 64))
})

// quadrant reduces x to an angle between -pi/4 and pi/4, and returns it with the number of quarter turns removed,
// modulo 4.
func quadrant(x float64) (doubleDouble, int) {
	if math.Abs(x) < math.Pi/4 {
		return doubleDouble{x, 0}, 0
	}
	angle := new(big.Float).SetPrec(angleBits).SetFloat64(x)
	quarters := new(big.Float).SetPrec(angleBits).Quo(angle, bigHalfPi())
	half := big.NewFloat(math.Copysign(0.5, x))
	whole, _ := quarters.Add(quarters, half).Int(nil)
	turned := new(big.Float).SetPrec(angleBits).SetInt(whole)
	angle.Sub(angle, turned.Mul(turned, bigHalfPi()))
	high, _ := angle.Float64()
	low, _ := angle.Sub(angle, new(big.Float).SetFloat64(high)).Float64()
	return doubleDouble{high, low}, int(new(big.Int).And(whole, big.NewInt(3)).Int64())
}

// series returns the sine or the cosine of a small angle.
func series(x doubleDouble, isSine bool) doubleDouble {
	square := x.mul(x)
	t := one
	last := 28.0
	if isSine {
		last = 29
	}
	for i := last; i >= 2; i -= 2 {
		t = one.sub(t.mul(square).div(doubleDouble{i * (i - 1), 0}))
	}
	if isSine {
		return t.mul(x)
	}
	return t
}

// sineOf returns the sine of x + more*pi/2.
func sineOf(x float64, more int) doubleDouble {
	angle, quarters := quadrant(x)
	quarters += more
	r := series(angle, quarters%2 == 0)
	if quarters&2 != 0 {
		return doubleDouble{-r.high, -r.low}
	}
	return r
}

func isNonFinite(x float64) bool { return math.IsNaN(x) || math.IsInf(x, 0) }

func sin(x float64) float64 {
	if isNonFinite(x) {
		return math.NaN()
	}
	if x == 0 {
		return x
	}
	return sineOf(x, 0).high
}

func cos(x float64) float64 {
	if isNonFinite(x) {
		return math.NaN()
	}
	return sineOf(x, 1).high
}

func tan(x float64) float64 {
	if isNonFinite(x) {
		return math.NaN()
	}
	if x == 0 {
		return x
	}
	return sineOf(x, 0).div(sineOf(x, 1)).high
}

// atanPositive returns the arctangent of a positive number.
func atanPositive(x doubleDouble) doubleDouble {
	if x.high > 1 {
		return halfPi.sub(atanPositive(one.div(x)))
	}
	const halvings = 3
	for range halvings {
		x = x.div(one.add(one.add(x.mul(x)).sqrt()))
	}
	square := x.mul(x)
	t := doubleDouble{}
	for i := 37.0; i >= 1; i -= 2 {
		t = one.div(doubleDouble{i, 0}).sub(t.mul(square))
	}
	return t.mul(x).scaled(1 << halvings)
}

func atan(x float64) float64 {
	switch {
	case x == 0 || math.IsNaN(x):
		return x
	case math.IsInf(x, 0):
		return math.Copysign(halfPi.high, x)
	}
	return math.Copysign(atanPositive(doubleDouble{math.Abs(x), 0}).high, x)
}

func atan2(y, x float64) float64 {
	if x == 0 || y == 0 || isNonFinite(x) || isNonFinite(y) {
		return math.Atan2(y, x) // special cases with constant results
	}
	// Only the ratio matters, so scale both values to avoid overflow and underflow.
	_, e := math.Frexp(x)
	_, f := math.Frexp(y)
	if f-e > 1000 {
		return math.Copysign(halfPi.high, y)
	}
	shift := -max(e, f)
	r := doubleDouble{math.Ldexp(math.Abs(y), shift), 0}
	d := doubleDouble{math.Ldexp(math.Abs(x), shift), 0}
	angle := doubleDouble{}
	if d.high == 0 {
		angle = halfPi
	} else if r.high != 0 {
		angle = atanPositive(r.div(d))
	}
	if x < 0 {
		angle = pi.sub(angle)
	}
	return math.Copysign(angle.high, y)
}

func asin(x float64) float64 {
	switch {
	case math.Abs(x) > 1 || math.IsNaN(x):
		return math.NaN()
	case x == 0:
		return x
	case math.Abs(x) == 1:
		return math.Copysign(halfPi.high, x)
	}
	a := math.Abs(x)
	side := twoSum(1, -a).mul(twoSum(1, a)).sqrt()
	return math.Copysign(atanPositive(doubleDouble{a, 0}.div(side)).high, x)
}

func acos(x float64) float64 {
	switch {
	case math.Abs(x) > 1 || math.IsNaN(x):
		return math.NaN()
	case x == 1:
		return 0
	case x == -1:
		return pi.high
	}
	half := atanPositive(twoSum(1, -x).div(twoSum(1, x)).sqrt())
	return half.scaled(2).high
}
