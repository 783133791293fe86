package hyperloglog

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEstimateAccuracy(t *testing.T) {
	var s sketch
	require.Zero(t, s.estimate())
	seen := 0
	for _, n := range []int{1, 10, 1000, 100_000, 1_000_000} {
		for ; seen < n; seen++ {
			i, rank := rankOf(strconv.AppendInt(nil, int64(seen), 10))
			s[i] = max(s[i], rank)
		}
		require.InEpsilon(t, n, s.estimate(), 0.03)
	}
}

func TestEncodingRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, set := range []int{0, 1, 5, 500, registers} {
		var s sketch
		for range set {
			s[r.IntN(registers)] = byte(1 + r.IntN(maxSparseRank))
		}
		for _, allowSparse := range []bool{true, false} {
			value := s.appendTo(nil, allowSparse)
			require.True(t, isHLL(value))
			require.Equal(t, allowSparse && set < registers, value[4] == sparse)
			var again sketch
			require.True(t, again.merge(value))
			require.Equal(t, s, again)
		}
	}
}

func TestWordsAgreeWithSingleRegisters(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	var merged, other, want sketch
	var histogram [rankBits + 2]int
	for i := range merged {
		merged[i], other[i] = byte(r.IntN(1<<registerBits)), byte(r.IntN(1<<registerBits))
		want[i] = max(merged[i], other[i])
		histogram[min(want[i], rankBits+1)]++
	}
	value := other.appendTo(nil, false)
	for i, rank := range other {
		require.Equal(t, rank, rankAt(value[headerBytes:], i))
	}
	require.True(t, merged.merge(value))
	require.Equal(t, want, merged)
	require.Equal(t, histogram, merged.histogram())
}

func TestEstimateIsRememberedForItsValueOnly(t *testing.T) {
	var s sketch
	for n := range 2 * len(recentEstimates) {
		s[n] = 1
		value := s.appendTo(nil, false)
		for range 2 {
			estimate, ok := estimateOf(value)
			require.True(t, ok)
			require.Equal(t, s.estimate(), estimate)
		}
	}
}

// FuzzRead checks that an arbitrary value is either rejected or survives a round trip.
func FuzzRead(f *testing.F) {
	f.Add([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f\xff"))
	f.Add([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f"))
	f.Fuzz(func(t *testing.T, value []byte) {
		var s, again sketch
		if !isHLL(value) || !s.merge(value) {
			return
		}
		require.True(t, again.merge(s.appendTo(nil, true)))
		require.Equal(t, s, again)
	})
}
