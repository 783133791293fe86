package store

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGarbageIsNotLiveAndIsFreedWithoutWrites(t *testing.T) {
	const keys = 10_000
	s := filledStore(keys, 1000)
	live := s.Usage().Live
	snapshot := s.Snapshot()
	for i := 0; i < keys; i += 5 {
		s.Set(benchKey(nil, i), make([]byte, 1000), 0)
	}
	u := s.Usage()
	require.True(t, u.Frozen)
	require.InEpsilon(t, live, u.Live, 0.03)
	require.Greater(t, u.Garbage, int64(keys/5*1000+keys*8), "garbage includes the old records and the copied index")
	snapshot.Release()

	require.False(t, s.Usage().Compactable, "one sixth garbage is below the default compaction threshold")
	s.LimitGarbage(maxDivisor)
	for s.Usage().Compactable {
		s.Compact(1 << 20)
	}
	require.Less(t, s.Usage().Garbage, live/30)
	require.Less(t, s.MemoryBytes(), live+live/15)
}

func TestWritesKeepGarbageWithinItsLimit(t *testing.T) {
	const keys, divisor = 4000, 20
	s := filledStore(keys, 1000)
	s.LimitGarbage(divisor)
	random := rand.New(rand.NewPCG(1, 2))
	for range 3 * keys {
		s.Set(benchKey(nil, random.IntN(keys)), make([]byte, 900+random.IntN(200)), 0)
		u := s.Usage()
		require.Less(t, u.Garbage, u.Live/(divisor/2))
	}
}
