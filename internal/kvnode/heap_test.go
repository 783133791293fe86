package kvnode

import (
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestGCPercentBoundsGarbage(t *testing.T) {
	for _, c := range []struct{ live, garbage uint64 }{
		{16 << 20, 16 << 20},
		{64 << 20, 16 << 20},
		{128 << 20, 16 << 20},
		{1 << 30, 128 << 20},
		{64 << 30, 8 << 30},
	} {
		got := c.live / 100 * uint64(gcPercent(c.live))
		require.InEpsilon(t, c.garbage, got, 0.1, "with %d MiB", c.live>>20)
	}
	require.Equal(t, 400, gcPercent(0), "GC is infrequent on an empty node")
}

func TestMemoryIsReleasedAfterLoadEnds(t *testing.T) {
	var l idleDetector
	require.False(t, l.shouldRelease(minGarbage*4, 0), "under load")
	require.True(t, l.shouldRelease(minGarbage*4+1000, 0))
	require.False(t, l.shouldRelease(minGarbage*4+2000, 0), "memory was just released")
	for i := range uint64(100) { // an idle node keeps allocating a little
		if l.shouldRelease(minGarbage*4+2000+i<<19, 0) {
			require.Greater(t, i, uint64(30))
			return
		}
	}
	require.Fail(t, "memory was never released again")
}

func TestMemoryIsNotReleasedDuringWrites(t *testing.T) {
	var l idleDetector
	const samples = 100
	for i := range uint64(samples) {
		require.False(t, l.shouldRelease(i*quietBytes/2, i*quietWrites), "look %d", i)
	}
	require.True(t, l.shouldRelease(samples*quietBytes/2, (samples-1)*quietWrites), "the writes have stopped")
}

func TestOnlyTieringSetsAHeapGoal(t *testing.T) {
	require.EqualValues(t, 144<<20, heapGoal(true, 96<<20))
	require.EqualValues(t, int64(math.MaxInt64), heapGoal(false, 96<<20))
}

func TestHeapAboveItsGoalHasRoomToAllocate(t *testing.T) {
	const mib = 1 << 20
	require.Positive(t, heapOverhead())
	for _, overhead := range []int64{0, 21 * mib, 100 * mib} {
		const live = 63 * mib
		collectsAt := (goalFloor(live, overhead) - overhead) / 100 * 97 // as in the runtime's pacer
		require.Greater(t, collectsAt, int64(live+4*mib))
	}
}

func TestHeapLimitLeavesRoomForTheExecutable(t *testing.T) {
	const mib = 1 << 20
	const small, large = 128 * mib / 10 * 9, 1024 * mib / 10 * 9
	require.InDelta(t, 128*mib-programBytes, heapLimit(small, 50*mib), mib)
	require.EqualValues(t, 95*mib+minHeapSlack, heapLimit(small, 95*mib))
	require.EqualValues(t, small, heapLimit(small, 110*mib))
	require.EqualValues(t, large, heapLimit(large, 50*mib))
	require.EqualValues(t, int64(math.MaxInt64), heapLimit(math.MaxInt64, 50*mib), "no limit")
}

func TestEachCollectionCanBeAwaited(t *testing.T) {
	collected := make(chan struct{}, 1)
	for range 3 {
		signalAfterGC(collected)
		require.Eventually(t, func() bool {
			runtime.GC()
			return len(collected) == 1
		}, time.Minute, time.Millisecond)
		<-collected
	}
}
