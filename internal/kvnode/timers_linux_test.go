package kvnode

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheProgramStartsItselfOnceAtMost(t *testing.T) {
	starts := 0
	start := func(_ string, _, environment []string) error {
		starts++
		require.True(t, slices.Contains(environment, startedAgain+"=1"))
		return nil
	}
	require.NoError(t, relaxTimers(start))
	require.LessOrEqual(t, starts, 1, "none under a real-time policy")
	t.Setenv(startedAgain, "1") // as in the re-executed process, whatever its slack
	before := starts
	require.NoError(t, relaxTimers(start))
	require.Equal(t, before, starts)
}
