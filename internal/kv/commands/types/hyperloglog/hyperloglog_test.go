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
		var s, again sketch
		for range set {
			s[r.IntN(registers)] = byte(1 + r.IntN(maxSparseRank))
		}
		for _, allowSparse := range []bool{true, false} {
			value := s.appendTo(nil, allowSparse)
			require.True(t, isHLL(value))
			require.Equal(t, allowSparse && set < registers, value[4] == sparse)
			require.True(t, again.decode(value))
			require.Equal(t, s, again)
		}
	}
}

// FuzzRead checks that an arbitrary value is either rejected or survives a round trip.
func FuzzRead(f *testing.F) {
	f.Add([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f\xff"))
	f.Add([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f"))
	f.Fuzz(func(t *testing.T, value []byte) {
		var s, again sketch
		if !isHLL(value) || !s.decode(value) {
			return
		}
		require.True(t, again.decode(s.appendTo(nil, true)))
		require.Equal(t, s, again)
	})
}
