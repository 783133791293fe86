package bench

import (
	"math"
	"math/rand/v2"
	"sync/atomic"
)

// keyDigits is the length of the number in a key's name.
const keyDigits = 12

// keyChooser chooses keys. It is safe for concurrent use.
type keyChooser struct {
	keys         uint64
	distribution Distribution
	zipf         *zipf         // nil for the other distributions
	next         atomic.Uint64 // counter for Sequential
}

func newKeyChooser(o *Options) *keyChooser {
	c := &keyChooser{keys: uint64(o.Keys), distribution: o.Distribution}
	if o.Distribution == Zipf {
		c.zipf = newZipf(c.keys, o.Skew)
	}
	return c
}

// number returns the zero-based index of the next key.
func (c *keyChooser) number(random *rand.Rand) uint64 {
	switch c.distribution {
	case Sequential:
		return (c.next.Add(1) - 1) % c.keys
	case Zipf:
		// Hash the rank to spread the hot keys over the key space.
		return scatter(c.zipf.rank(random.Float64())) % c.keys
	default:
		return random.Uint64N(c.keys)
	}
}

// scatter is the finalizer of splitmix64 (Steele, Lea, Flood, 2014).
func scatter(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// zipf draws zero-based ranks, rank r with a probability proportional to 1/(r+1)^theta (J. Gray et al., "Quickly
// Generating Billion-Record Synthetic Databases", SIGMOD 1994, section 3.2). It is immutable.
type zipf struct {
	n           uint64
	alpha, eta  float64
	zetaN, half float64
}

// newZipf takes O(n) time.
func newZipf(n uint64, theta float64) *zipf {
	z := &zipf{n: n, alpha: 1 / (1 - theta), half: math.Pow(0.5, theta)}
	for i := uint64(1); i <= n; i++ {
		z.zetaN += 1 / math.Pow(float64(i), theta)
	}
	zeta2 := 1 + z.half
	z.eta = (1 - math.Pow(2/float64(n), 1-theta)) / (1 - zeta2/z.zetaN)
	return z
}

// rank maps u in [0, 1) to a rank in [0, n).
func (z *zipf) rank(u float64) uint64 {
	at := u * z.zetaN
	switch {
	case at < 1 || z.n == 1:
		return 0
	case at < 1+z.half || z.n == 2:
		return 1
	}
	return min(uint64(float64(z.n)*math.Pow(z.eta*u-z.eta+1, z.alpha)), z.n-1)
}
