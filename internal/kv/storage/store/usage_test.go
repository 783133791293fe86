package store

import (
	"math/rand/v2"
	"slices"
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

func TestMediumValuesFillTheirChunks(t *testing.T) {
	for _, size := range []int{9000, 17_000, 22_000, 33_000, 44_000} {
		const total = 32 << 20
		s := filledStore(total/size, size)
		require.Less(t, s.Usage().Live, int64(total*100/88), "values of %d bytes", size)
	}
}

// Memory that the allocator adds but the store does not count would drive a full node into continuous garbage collection.
func TestChunksAreCountedAsAllocated(t *testing.T) {
	for _, size := range []int{100, 4200, 7000, 9000, 15_000, 17_000, 29_000, 33_000, 70_000} {
		s, allocated := filledStore(4<<20/size, size), 0
		for _, c := range s.arena.chunks {
			allocated += cap(slices.Grow([]byte(nil), cap(c.data)))
		}
		require.EqualValues(t, allocated, s.arena.allocated, "values of %d bytes", size)
	}
}
