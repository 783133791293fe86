package lua

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// relativeError compares two numbers that are close to each other.
func relativeError(got, want doubleDouble) float64 { return math.Abs(got.sub(want).high / want.high) }

func TestEstimatesKeepTheirMargin(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	worstExp, worstLog := 0.0, 0.0
	for range 100_000 {
		x := twoProduct(math.Ldexp(random.Float64()*1400-700, -random.IntN(3)*random.IntN(30)), 1+random.Float64()/16)
		want, wantExponent := expOf(x)
		got, gotExponent := estimateExp(x)
		worstExp = max(worstExp, relativeError(got.scaled(math.Ldexp(1, gotExponent-wantExponent)), want))

		anywhere := math.Float64frombits(1 + random.Uint64N(math.Float64bits(math.MaxFloat64)))
		for _, f := range []float64{anywhere, 0.5 + 1.5*random.Float64(), 1 + math.Ldexp(random.Float64()-0.5, -random.IntN(40))} {
			worstLog = max(worstLog, relativeError(estimateLog(f), logOf(f)))
		}
	}
	require.Less(t, worstExp, estimateError/4)
	require.Less(t, worstLog, estimateError/4)
}

// Many powers of integers are exactly between two floats, such as 5^23, or near the middle, such as 10^23.
func TestPowersRoundAsWithoutEstimates(t *testing.T) {
	for x := 2.0; x < 200; x++ {
		for y := -60.0; y <= 60; y += 0.5 {
			r, n := expOf(logOf(x).mul(doubleDouble{y, 0}))
			require.Equal(t, math.Ldexp(r.high, n), pow(x, y), "%v^%v", x, y)
		}
	}
}
