package kvnode

import (
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRelaxTimersReexecsAtMostOnce(t *testing.T) {
	defer func(was int32) { parentDeathSignal = was }(parentDeathSignal)
	parentDeathSignal = int32(syscall.SIGCONT) // harmless
	starts := 0
	start := func(_ string, _, environment []string) error {
		starts++
		require.True(t, slices.Contains(environment, reexecEnv+"=1"))
		require.Equal(t, parentDeathSignal, threadParentDeathSignal(), "the node must still die with its supervisor")
		return nil
	}
	require.NoError(t, relaxTimers(start))
	require.LessOrEqual(t, starts, 1, "at most one re-exec, and none under a real-time policy")
	t.Setenv(reexecEnv, "1") // as in the re-executed process, whatever its slack
	before := starts
	require.NoError(t, relaxTimers(start))
	require.Equal(t, before, starts)
}
