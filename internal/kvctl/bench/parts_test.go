package bench

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

func wellFormed(t *testing.T, svg string) {
	t.Helper()
	require.NotContains(t, svg, "NaN")
	require.NotContains(t, svg, "Inf")
	for decoder := xml.NewDecoder(strings.NewReader(svg)); ; {
		_, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
	}
}

func TestZipfRankFrequencies(t *testing.T) {
	const n, draws, theta = 1000, 200_000, 0.9
	z := newZipf(n, theta)
	counts := make([]int, n)
	for i := range draws {
		rank := z.rank((float64(i) + 0.5) / draws)
		require.Less(t, rank, uint64(n))
		counts[rank]++
	}
	zeta := 0.0
	for i := range n {
		zeta += 1 / math.Pow(float64(i+1), theta)
	}
	for _, rank := range []int{0, 1} {
		require.InEpsilon(t, draws/math.Pow(float64(rank+1), theta)/zeta, counts[rank], 0.01)
	}
	// The paper's approximation is accurate to a few percent for sums of ranks.
	first, want := 0, 0.0
	for rank := range 100 {
		first += counts[rank]
		want += draws / math.Pow(float64(rank+1), theta) / zeta
	}
	require.InEpsilon(t, want, first, 0.06)
	require.Zero(t, newZipf(1, theta).rank(0.99))
}

func TestEveryDistributionStaysWithinTheKeys(t *testing.T) {
	for _, way := range []Distribution{Uniform, Zipf, Sequential} {
		c := newKeyChooser(&Options{Keys: 100, Distribution: way, Skew: 0.99})
		random := rand.New(rand.NewPCG(0, 1))
		seen := map[string]int{}
		for range 5000 {
			seen[string(loadgen.AppendKey(nil, "p:", keyDigits, int(c.number(random))))]++
		}
		most := 0
		for key, n := range seen {
			require.Regexp(t, `^p:0{10}\d\d$`, key)
			most = max(most, n)
		}
		require.LessOrEqual(t, len(seen), 100)
		switch way {
		case Uniform:
			require.Less(t, most, 100)
		case Zipf:
			require.Greater(t, most, 500)
		case Sequential:
			require.Equal(t, 50, most)
		}
	}
}
