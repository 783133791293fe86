package kvnode

import (
	"testing"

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
