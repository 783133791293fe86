package coordinator_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func TestLayoutFollowsTheSpec(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 4, VirtualNodes: 32})
	w.c.Format = formats.LayoutChanges
	var events []string
	w.logf = func(format string, args ...any) {
		if line := fmt.Sprintf(format, args...); strings.Contains(line, "DatabasesChanged") {
			events = append(events, line)
		}
	}
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	w.spec.Databases = ring.Whole
	w.restart()
	require.True(t, w.pass().Converged, "without ChangeDatabases, the layout is only for a new cluster")

	w.spec.ChangeDatabases, w.spec.Settings.Sync = true, cluster.SyncInterval
	w.restart()
	for range 5 {
		w.pass()
	}
	require.Contains(t, w.pass().Blocked[0].Message, "stays Spread, because with sync: Interval")
	w.spec.Settings.Sync = cluster.SyncAlways
	var log strings.Builder
	w.logger = slog.New(slog.NewTextHandler(&log, nil))
	w.restart()
	w.c.RefuseLayout("it needs 2 GiB")
	for range 5 {
		w.pass()
	}
	refused := w.pass()
	require.Equal(t, 1, strings.Count(log.String(), "change the database layout to Whole"), "the repetitions are not logged")
	require.Equal(t, "changing the database layout from Spread to Whole", refused.Progress.Layout)
	require.False(t, refused.Converged)
	require.Equal(t, coordinator.ReasonDatabasesUnchanged, refused.Blocked[0].Reason)
	require.Contains(t, refused.Blocked[0].Message, "stays Spread, and no data was changed: it needs 2 GiB")
	w.c.RefuseLayout("")
	for _, w.spec.Databases = range []ring.Layout{ring.Whole, ring.Spread} {
		w.restart()
		w.pass()
		w.restart() // before the map has recorded the change
		w.runUntilConverged(20)
	}
	require.Equal(t, []string{
		"* DatabasesChanged: the database layout is now Whole: database 0 is in one partition",
		"* DatabasesChanged: the database layout is now Spread: database 0 is spread over all partitions",
	}, events)
}
