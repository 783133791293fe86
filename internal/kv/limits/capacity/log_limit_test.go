package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogLimit(t *testing.T) {
	var l LogLimit
	require.False(t, l.Reached(100*mib))

	s := LogState{Written: 10 * mib, Appended: 11 * mib, Headroom: 2 * mib, Segment: 4 * mib, Truncatable: true, Fits: true}
	l.Update(0, s)
	require.False(t, l.Reached(12*mib-1))
	require.True(t, l.Reached(12*mib), "queued bytes count against the headroom")

	s.Written, s.Appended, s.Headroom, s.Snapshotting = 12*mib, 12*mib, 0, true
	l.Update(60*second, s)
	require.True(t, l.Reached(12*mib), "the limit holds for as long as a snapshot is running")

	s.Snapshotting = false
	l.Update(60*second+logStall-1, s)
	require.True(t, l.Reached(12*mib))
	l.Update(60*second+logStall, s)
	require.False(t, l.Reached(13*mib-1), "the snapshot may be waiting for another entry")
	require.True(t, l.Reached(13*mib))

	s.Truncatable = false
	l.Update(70*second, s)
	require.False(t, l.Reached(16*mib-1), "the newest segment cannot be freed")
	require.True(t, l.Reached(16*mib))

	s.Truncatable, s.Fits = true, false
	l.Update(70*second, s)
	require.False(t, l.Reached(100*mib), "the limit is lifted if no snapshot fits, so that deletes can run")
}
