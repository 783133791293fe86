package standby

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestCostlyAttemptsBackOffUntilTheStandbyAdvances(t *testing.T) {
	var b backoff
	var advanced time.Time
	for _, seconds := range []time.Duration{5, 10, 20, 40, 60, 60} {
		require.Equal(t, seconds*time.Second, b.after(errNoMemoryForData, advanced))
	}
	require.Equal(t, retryDelay, b.after(errors.New("an election"), advanced))
	require.Equal(t, stuckDelay, b.after(problemf(cluster.StandbyNotConfigured, notConfigured), advanced))
	require.Equal(t, stuckDelay, b.after(errNoMemoryForData, advanced.Add(time.Second)))
}

func TestBlockedSplitIsAProblemThatNamesTheNodes(t *testing.T) {
	a := arrangement{since: time.Now().Add(-2 * silenceTimeout), missing: []string{"n2", "n3"}}
	require.False(t, a.problem().reason.IsTransient())
	require.ErrorContains(t, a.problem(), "n2, n3")
}
