package node

import (
	"context"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Each case lists the memory in use at successive checks.
func TestSnapshotSetIsReleasedUnderMemoryPressure(t *testing.T) {
	for _, c := range []struct {
		name  string
		used  []uint64 // the first value is at snapshot time; the limit is 1000
		given bool
	}{
		{"nothing changes", []uint64{990, 990, 990}, false},
		{"there is room", []uint64{500, 600, 700}, false},
		{"it has been full before", []uint64{1000, 1000, 1000}, false},
		{"it grows fast", []uint64{500, 700, 850}, true},
		{"it is full now", []uint64{900, 1000, 1000}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &Node{clock: systemClock{}, logger: slog.New(slog.DiscardHandler), snapshotSets: snapshotSets{open: map[string]*snapshotSet{}}}
			now := n.clock.Monotonic()
			n.expireSnapshotSets(now, capacity.Usage{Live: int64(c.used[0]), Limit: 1000}, false)
			_, err := n.snapshotSets.begin("cut", now, c.used[0])
			require.NoError(t, err)
			for _, used := range c.used[1:] {
				n.expireSnapshotSets(now, capacity.Usage{Live: 400, Garbage: int64(used) - 400, Limit: 1000}, false)
			}
			u, err := n.UploadStatus(context.Background(), "cut")
			require.NoError(t, err)
			if !c.given {
				require.Nil(t, u.Problem)
				return
			}
			require.NotNil(t, u.Problem)
			require.Equal(t, cluster.BackupInsufficientCapacity, u.Problem.Reason)
		})
	}
}

func TestAbandonedSnapshotSetsExpire(t *testing.T) {
	n := &Node{clock: systemClock{}, logger: slog.New(slog.DiscardHandler), snapshotSets: snapshotSets{open: map[string]*snapshotSet{}}}
	now := n.clock.Monotonic()
	for _, name := range []string{"a", "b", "c"} {
		_, err := n.snapshotSets.begin(name, now, 0)
		require.NoError(t, err)
	}
	_, err := n.snapshotSets.begin("d", now, 0)
	require.ErrorIs(t, err, cluster.ErrConflict)
	later := now + backup.SnapshotIdleTimeout.Nanoseconds() + 1
	_, err = n.snapshotSets.find("b", later)
	require.NoError(t, err)
	n.expireSnapshotSets(later, capacity.Usage{}, false)
	require.Len(t, n.snapshotSets.open, 1)
	_, err = n.UploadStatus(context.Background(), "a")
	require.ErrorIs(t, err, cluster.ErrNotFound)
}
