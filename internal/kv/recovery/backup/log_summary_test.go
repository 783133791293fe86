package backup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachSummaryHasANameOfItsOwn(t *testing.T) {
	t.Parallel()
	ctx, b := t.Context(), newMemBucket()
	later := history{b, clusterA, period{at(day), notEnded}}
	require.NoError(t, PutJSON(ctx, b, clusterA+"/log-summary.json", storedSummary{Format: summaryFormat, Through: "2026-01-01T00"}))
	require.NoError(t, (&summary{through: "2026-02-01T00"}).save(ctx, later, clusterA))
	for _, hour := range []string{"2026-01-01T01", "2026-01-01T02"} {
		s, err := loadSummary(ctx, b, clusterA)
		require.NoError(t, err)
		require.NotEmpty(t, s.through)
		require.Less(t, s.through, hour)
		s.through = hour
		require.NoError(t, s.save(ctx, b, clusterA))
	}
	names, err := listNames(ctx, b, clusterA+"/")
	require.NoError(t, err)
	prefix, _ := summaryNames(later, clusterA)
	require.Equal(t, []string{prefix + "2026-02-01T00.json", clusterA + "/log-summaries/first/2026-01-01T02.json"}, names)
}
