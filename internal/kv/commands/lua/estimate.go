package lua

import "math"

// expOf and logOf take about a microsecond for 100 correct bits. Nearly always, 63 bits tell how the result rounds, and tables give those
// in a thirtieth of the time. The others are needed only near the middle between two floats (Ziv, 1991). Either way the result is the same,
// as the replay of stored logs requires.

// estimateError bounds the relative error of estimateExp and estimateLog, with a margin of about three bits.
const estimateError = 0x1p-63

// tableSize is the number of points per octave from which the estimates start.
const tableSize = 128

// The mantissas of estimateLog are between these multiples of 1/tableSize.
const firstMantissa, lastMantissa = 90, 182

// powersOfTwo has 2^(i/tableSize).
var powersOfTwo = func() (table [tableSize]doubleDouble) {
	for i := range table {
		r, n := expOf(ln2.mul(doubleDouble{float64(i) / tableSize, 0}))
		table[i] = r.scaled(math.Ldexp(1, n))
	}
	return table
}()

// reciprocal is about 1/m for the mantissas near m, with the exact logarithm of its inverse.
type reciprocal struct {
	value      float64
	inverseLog doubleDouble
}

var reciprocals = func() (table [lastMantissa + 1]reciprocal) {
	for i := firstMantissa; i <= lastMantissa; i++ {
		value := tableSize / float64(i)
		table[i] = reciprocal{value, logOf(value).scaled(-1)}
	}
	return table
}()

// rounded returns the float that is nearest to x. ok is false if another number within the relative error would round differently.
func (x doubleDouble) rounded(relativeError float64) (_ float64, ok bool) {
	margin := float64(relativeError * x.high)
	return x.high, x.high+(x.low+margin) == x.high+(x.low-margin)
}

// estimateExp is like expOf.
func estimateExp(x doubleDouble) (r doubleDouble, n int) {
	k := math.RoundToEven(float64(x.high * (tableSize / math.Ln2)))
	whole := twoProduct(k/tableSize, ln2.high)
	rest := twoSum(x.high-whole.high, x.low-whole.low-float64(k/tableSize*ln2.low)) // less than 2^-8
	z := rest.high
	series := horner(z, 1.0/2, 1.0/6, 1.0/24, 1.0/120, 1.0/720)
	tail := rest.low + float64(z*rest.low) + float64(float64(z*z)*series) // e^rest is 1 + z + tail
	power := powersOfTwo[int(k)&(tableSize-1)]
	linear := twoProduct(power.high, z)
	sum := twoSum(power.high, linear.high)
	small := linear.low + power.low + float64(power.low*z) + float64(power.high*tail)
	return twoSum(sum.high, sum.low+small), int(math.Floor(k / tableSize))
}

// estimateLog is like logOf.
func estimateLog(f float64) doubleDouble {
	m, e := nearOne(f)
	start := &reciprocals[int(float64(m*tableSize)+0.5)]
	product := twoProduct(m, start.value)
	rest := twoSum(product.high-1, product.low) // less than 2^-7, and log m is start.inverseLog + log(1 + rest)
	z := rest.high
	square := twoProduct(z, z)
	series := horner(z, 1.0/3, -1.0/4, 1.0/5, -1.0/6, 1.0/7, -1.0/8, 1.0/9, -1.0/10)
	tail := rest.low - float64(z*rest.low) - square.low/2 + float64(float64(square.high*z)*series)
	sum := twoSum(z, -square.high/2)
	sum.low += tail
	return ln2.mul(doubleDouble{float64(e), 0}).add(start.inverseLog).add(sum)
}

// horner evaluates the polynomial with the given coefficients, from the constant one on.
func horner(x float64, coefficients ...float64) (y float64) {
	for i := len(coefficients) - 1; i >= 0; i-- {
		y = float64(y*x) + coefficients[i]
	}
	return y
}
