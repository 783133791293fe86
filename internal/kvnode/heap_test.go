package kvnode

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGarbageIsAFewMegabytesOrASmallPartOfTheData(t *testing.T) {
	for _, c := range []struct{ live, garbage uint64 }{
		{16 << 20, 16 << 20},
		{64 << 20, 16 << 20},
		{128 << 20, 16 << 20},
		{1 << 30, 128 << 20},
		{64 << 30, 8 << 30},
	} {
		got := c.live / 100 * uint64(garbagePercent(c.live))
		require.InEpsilon(t, c.garbage, got, 0.1, "with %d MiB", c.live>>20)
	}
	require.Equal(t, 400, garbagePercent(0), "a node without data collects seldom enough")
}

func TestWhatALoadLeavesGoesBackOnceItHasEnded(t *testing.T) {
	var l leftovers
	require.False(t, l.due(leastGarbage*4, 0), "under load")
	require.True(t, l.due(leastGarbage*4+1000, 0))
	require.False(t, l.due(leastGarbage*4+2000, 0), "it has just gone")
	for i := range uint64(100) { // an idle node keeps allocating a little
		if l.due(leastGarbage*4+2000+i<<19, 0) {
			require.Greater(t, i, uint64(30))
			return
		}
	}
	require.Fail(t, "never again")
}

func TestNothingIsGivenBackAtOnceWhileWritesGoOn(t *testing.T) {
	var l leftovers
	const looks = 100
	for i := range uint64(looks) {
		require.False(t, l.due(i*quietBytes/2, i*quietWrites), "look %d", i)
	}
	require.True(t, l.due(looks*quietBytes/2, (looks-1)*quietWrites), "they have ended")
}
