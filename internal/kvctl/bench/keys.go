package bench

import (
	"math"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
)

// keyChooser chooses the keys of one connection.
type keyChooser struct {
	random       *rand.Rand
	keys         uint64
	prefix       string
	next         *atomic.Uint64 // counter for Sequential, shared by all connections
	zipf         *zipf          // nil for the other distributions
	distribution Distribution
}

// newKeyChooser returns the chooser for connection i. All connections share next and z, which is expensive to build.
func newKeyChooser(o *Options, z *zipf, next *atomic.Uint64, i int) *keyChooser {
	return &keyChooser{
		random: rand.New(rand.NewPCG(o.Seed, uint64(i)+1)),
		keys:   uint64(o.Keys), prefix: o.Prefix, distribution: o.Distribution, zipf: z, next: next,
	}
}

// number returns the zero-based index of the next key.
func (c *keyChooser) number() uint64 {
	switch c.distribution {
	case Sequential:
		return (c.next.Add(1) - 1) % c.keys
	case Zipf:
		// Hash the rank to spread the hot keys over the key space.
		return scatter(c.zipf.rank(c.random.Float64())) % c.keys
	default:
		return c.random.Uint64N(c.keys)
	}
}

// appendKey appends the name of key n. Names are padded to a fixed length, so that all keys cost the same.
func (c *keyChooser) appendKey(dst []byte, n uint64) []byte {
	dst = append(dst, c.prefix...)
	const digits = 12
	for pad := uint64(math.Pow10(digits - 1)); pad > n && pad > 1; pad /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendUint(dst, n, 10)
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
