package backup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestEachSummaryHasANameOfItsOwn(t *testing.T) {
	t.Parallel()
	const clusterA = "a"
	ctx := t.Context()
	b, err := OpenLocation(cluster.BackupLocation{URL: "file://" + t.TempDir()}, "")
	require.NoError(t, err)
	later := history{b, clusterA, period{cluster.MillisOf(time.Date(2026, 12, 20, 3, 0, 0, 0, time.UTC)), notEnded}}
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
	names, err := ListNames(ctx, b, clusterA+"/")
	require.NoError(t, err)
	prefix, _ := summaryNames(later, clusterA)
	require.Equal(t, []string{prefix + "2026-02-01T00.json", clusterA + "/log-summaries/first/2026-01-01T02.json"}, names)
}
