package store

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

func TestScoresRoundTrip(t *testing.T) {
	for _, test := range []struct {
		scores []float64
		short  bool
	}{
		{[]float64{-7, 0, 1, 100_000, 1_700_000_000_000}, true},
		{[]float64{1 - 1<<53, 0, 1, 1<<53 - 1}, true},
		{[]float64{1, 2.5}, false},
		{[]float64{1, 1 << 53}, false},
		{[]float64{math.Inf(-1), 0, math.Inf(1)}, false},
	} {
		var c Collection
		for _, score := range test.scores {
			c.Packed = tree.AppendElement(c.Packed, append(tree.AppendScore(nil, score), "member"...))
		}
		c.TypeFlags = 2
		s := New(1)
		s.Put([]byte("z"), SortedSet, &c, 0)
		it, _ := s.Get([]byte("z"))
		got := it.Collection()
		require.Equal(t, c.Packed, got.Packed)
		require.EqualValues(t, 2, got.TypeFlags)
		require.False(t, got.IsLarge())
		require.Equal(t, test.short, s.Bytes() < int64(ItemBytes([]byte("z"), it)-8), "%v", test.scores)
		require.Equal(t, s.Bytes(), s.SizeOf([]byte("z"), it)-8)
	}
}

// TestNegativeZeroScoreIsPreserved covers a score that no accessor writes but that a snapshot may contain.
func TestNegativeZeroScoreIsPreserved(t *testing.T) {
	element := []byte{127, 255, 255, 255, 255, 255, 255, 255, 'm'}
	require.True(t, tree.Score(element) == 0 && math.Signbit(tree.Score(element)))
	value := append([]byte{0}, tree.AppendElement(nil, element)...)
	require.Equal(t, value, withLongScores(nil, appendShort(nil, value)))
}
