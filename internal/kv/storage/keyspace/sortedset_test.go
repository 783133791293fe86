package keyspace

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestSortedSetCountBeforeName(t *testing.T) {
	for _, n := range []int{0, 1, 20, 2000} { // empty, packed, in trees
		for _, step := range []float64{0, 0.5} { // one score, or scores in the order of the names
			s := OpenSortedSet(store.New(1), []byte("k"), store.Item{})
			for i := range n {
				s.Put(fmt.Appendf(nil, "%04d", i), float64(i)*step)
			}
			for _, i := range []int{0, n / 3, n - 1} {
				name := fmt.Appendf(nil, "%04d", max(i, 0))
				require.Equal(t, max(i, 0), s.CountBeforeName(name, false))
				require.Equal(t, min(i+1, n), s.CountBeforeName(name, true))
				require.Equal(t, min(i+1, n), s.CountBeforeName(append(name, 0), false))
			}
		}
	}
}

func TestSortedSetUpdate(t *testing.T) {
	s := OpenSortedSet(store.New(1), []byte("k"), store.Item{})
	for i := range 1000 {
		member := fmt.Appendf(nil, "member%d", i%250)
		changed := s.Update(member, func(old float64, exists bool) (float64, bool) {
			require.Equal(t, i >= 250, exists)
			require.InDelta(t, float64(i/250), old, 0)
			return old + 1, true
		})
		require.True(t, changed)
	}
	require.Equal(t, 250, s.CountBelowScore(4, true))
	require.Zero(t, s.CountBelowScore(4, false))
	require.False(t, s.Update([]byte("new"), func(float64, bool) (float64, bool) { return 1, false }))
	require.False(t, s.Update([]byte("member1"), func(float64, bool) (float64, bool) { return 4, true }), "the score is unchanged")
	require.Equal(t, 250, s.Len())
}
