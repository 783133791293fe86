package lua

import "math"

// doubleDouble is an extended-precision number represented as the sum of two floats (Dekker, 1971). Functions such as
// exp compute with it and round once at the end, so like the best C libraries they are almost always correctly rounded.
//
// Results are identical on every CPU: the code uses only operations with exactly specified results, and each product is
// explicitly converted to float64, which stops the compiler from fusing it with an addition.
type doubleDouble struct{ high, low float64 }

func twoSum(a, b float64) doubleDouble {
	s := a + b
	t := s - a
	return doubleDouble{s, (a - (s - t)) + (b - t)}
}

func twoProduct(a, b float64) doubleDouble {
	p := float64(a * b)
	return doubleDouble{p, math.FMA(a, b, -p)}
}

func (x doubleDouble) add(y doubleDouble) doubleDouble {
	s := twoSum(x.high, y.high)
	t := twoSum(x.low, y.low)
	s = twoSum(s.high, s.low+t.high)
	return twoSum(s.high, s.low+t.low)
}

func (x doubleDouble) sub(y doubleDouble) doubleDouble { return x.add(doubleDouble{-y.high, -y.low}) }

func (x doubleDouble) mul(y doubleDouble) doubleDouble {
	p := twoProduct(x.high, y.high)
	return twoSum(p.high, p.low+float64(float64(x.high*y.low)+float64(x.low*y.high)))
}

func (x doubleDouble) div(y doubleDouble) doubleDouble {
	a := x.high / y.high
	rest := x.sub(y.mul(doubleDouble{a, 0}))
	b := rest.high / y.high
	rest = rest.sub(y.mul(doubleDouble{b, 0}))
	return twoSum(a, b).add(doubleDouble{rest.high / y.high, 0})
}

func (x doubleDouble) sqrt() doubleDouble {
	if x.high <= 0 {
		return doubleDouble{math.Sqrt(x.high), 0}
	}
	r := math.Sqrt(x.high)
	rest := x.sub(twoProduct(r, r))
	return twoSum(r, rest.high/(2*r))
}

// scaled multiplies x by a power of 2, which is exact.
func (x doubleDouble) scaled(by float64) doubleDouble {
	return doubleDouble{float64(x.high * by), float64(x.low * by)}
}

var (
	one    = doubleDouble{1, 0}
	ln2    = doubleDouble{0.6931471805599453, 2.3190468138462996e-17}
	ln10   = doubleDouble{2.302585092994046, -2.1707562233822494e-16}
	halfPi = doubleDouble{1.5707963267948966, 6.123233995736766e-17}
	pi     = doubleDouble{3.141592653589793, 1.2246467991473532e-16}
)

// expOf returns e^x as r * 2^n. x must be between -800 and 800.
func expOf(x doubleDouble) (r doubleDouble, n int) {
	k := math.Round(x.high / ln2.high)
	x = x.sub(ln2.mul(doubleDouble{k, 0}))
	const halvings = 9
	x = x.scaled(1.0 / (1 << halvings))
	// Compute t = e^x - 1 by its Taylor series, then undo the halvings by squaring: (1+t)^2 - 1 = 2t + t^2.
	t := doubleDouble{}
	for i := 10.0; i >= 1; i-- {
		t = x.div(doubleDouble{i, 0}).mul(one.add(t))
	}
	for range halvings {
		t = t.scaled(2).add(t.mul(t))
	}
	return one.add(t), int(k)
}

// nearOne returns a positive, finite number as m * 2^e, with m between the square roots of 1/2 and 2.
func nearOne(f float64) (m float64, e int) {
	m, e = math.Frexp(f)
	if m < math.Sqrt2/2 {
		return m * 2, e - 1
	}
	return m, e
}

// logOf returns the natural logarithm of a positive, finite number.
func logOf(f float64) doubleDouble {
	m, e := nearOne(f)
	// log m = 2 (s + s^3/3 + s^5/5 ...), with s = (m-1)/(m+1)
	s := twoSum(m, -1).div(twoSum(m, 1))
	square := s.mul(s)
	t := doubleDouble{}
	for i := 45.0; i >= 1; i -= 2 {
		t = t.mul(square).add(one.div(doubleDouble{i, 0}))
	}
	return s.mul(t).scaled(2).add(ln2.mul(doubleDouble{float64(e), 0}))
}

func exp(x float64) float64 {
	switch {
	case math.IsNaN(x) || math.IsInf(x, 1):
		return x
	case x > 710:
		return math.Inf(1)
	case x < -746:
		return 0
	}
	r, n := estimateExp(doubleDouble{x, 0})
	if _, ok := r.rounded(estimateError); !ok {
		r, n = expOf(doubleDouble{x, 0})
	}
	return math.Ldexp(r.high, n)
}

func log(x float64) float64 {
	if special, ok := logSpecial(x); ok {
		return special
	}
	if result, ok := estimateLog(x).rounded(estimateError); ok {
		return result
	}
	return logOf(x).high
}

func log10(x float64) float64 {
	if special, ok := logSpecial(x); ok {
		return special
	}
	if result, ok := estimateLog(x).div(ln10).rounded(estimateError); ok {
		return result
	}
	return logOf(x).div(ln10).high
}

func logSpecial(x float64) (float64, bool) {
	switch {
	case x == 0:
		return math.Inf(-1), true
	case x < 0:
		return math.NaN(), true
	case math.IsNaN(x) || math.IsInf(x, 1):
		return x, true
	}
	return 0, false
}

func pow(x, y float64) float64 {
	switch {
	case y == 2:
		return x * x
	case y == 0 || x == 1 || x == 0 || math.IsNaN(x) || math.IsNaN(y) || math.IsInf(x, 0) || math.IsInf(y, 0):
		return math.Pow(x, y) // special cases, which involve no rounding
	}
	negative := false
	if x < 0 {
		if y != math.Trunc(y) {
			return math.NaN()
		}
		negative = math.Mod(y, 2) != 0
	}
	if negative {
		return -positivePower(-x, y)
	}
	return positivePower(math.Abs(x), y)
}

func positivePower(x, y float64) float64 {
	e := estimateLog(x).mul(doubleDouble{y, 0})
	if math.Abs(e.high) < 700 {
		r, n := estimateExp(e)
		if result, ok := r.rounded(estimateError * (1 + math.Abs(e.high))); ok { // the absolute error of e is a relative one of r
			return math.Ldexp(result, n)
		}
	}
	e = logOf(x).mul(doubleDouble{y, 0})
	switch {
	case e.high > 710:
		return math.Inf(1)
	case e.high > -746:
		r, n := expOf(e)
		return math.Ldexp(r.high, n)
	}
	return 0
}

func sinh(x float64) float64 {
	if math.Abs(x) < 1e-16 || math.IsNaN(x) || math.IsInf(x, 0) {
		return x
	}
	if math.Abs(x) > 709 {
		return math.Copysign(exp(math.Abs(x)-ln2.high), x)
	}
	r, n := expOf(doubleDouble{x, 0})
	e := r.scaled(math.Ldexp(1, n-1))
	return e.sub(doubleDouble{0.25, 0}.div(e)).high
}

func cosh(x float64) float64 {
	if x = math.Abs(x); x > 709 || math.IsNaN(x) {
		return exp(x - ln2.high)
	}
	r, n := expOf(doubleDouble{x, 0})
	e := r.scaled(math.Ldexp(1, n-1))
	return e.add(doubleDouble{0.25, 0}.div(e)).high
}

func tanh(x float64) float64 {
	switch {
	case math.Abs(x) < 1e-16 || math.IsNaN(x):
		return x
	case math.Abs(x) > 22:
		return math.Copysign(1, x)
	}
	r, n := expOf(doubleDouble{2 * x, 0})
	e := r.scaled(math.Ldexp(1, n))
	return e.sub(one).div(e.add(one)).high
}
