package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTemporaryFilesWaitForTheLogButNotForTheData(t *testing.T) {
	var v volume
	s := &v.scratch
	s.volume = &v
	s.limit.Store(10 * mib)
	s.Add(4 * mib)
	require.ErrorIs(t, s.Await(t.Context(), 7*mib), ErrNoScratchSpace)
	require.False(t, v.spaceWanted.Load())

	done := make(chan error, 1)
	go func() { done <- s.Await(t.Context(), 6*mib) }()
	require.Eventually(t, v.spaceWanted.Load, testTimeout, time.Millisecond)
	require.Empty(t, done)
	v.spare.Store(6 * mib)
	require.NoError(t, <-done)
}
