package backups

import (
	"context"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Each case lists the memory in use at successive checks.
func TestSnapshotSetIsReleasedUnderMemoryPressure(t *testing.T) {
	for _, c := range []struct {
		name        string
		used        []uint64 // the first value is at snapshot time; the limit is 1000
		wantAborted bool
	}{
		{"nothing changes", []uint64{990, 990, 990}, false},
		{"enough space", []uint64{500, 600, 700}, false},
		{"was full before", []uint64{1000, 1000, 1000}, false},
		{"growing fast", []uint64{500, 700, 850}, true},
		{"full", []uint64{900, 1000, 1000}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newSnapshots()
			now := b.rt.Clock.Monotonic()
			b.expire(now, capacity.Usage{Live: int64(c.used[0]), Limit: 1000}, false)
			_, err := b.begin("cut", now, c.used[0])
			require.NoError(t, err)
			for _, used := range c.used[1:] {
				b.expire(now, capacity.Usage{Live: 400, Garbage: int64(used) - 400, Limit: 1000}, false)
			}
			u, err := b.UploadStatus(context.Background(), "cut")
			require.NoError(t, err)
			if !c.wantAborted {
				require.Nil(t, u.Problem)
				return
			}
			require.NotNil(t, u.Problem)
			require.Equal(t, cluster.BackupInsufficientCapacity, u.Problem.Reason)
			_, err = b.ResumeWrites(context.Background(), "cut")
			require.ErrorIs(t, err, errReleasedWhilePaused, "success would promise consistent snapshots")
		})
	}
}

func TestSnapshotSetOfAFullCacheIsKept(t *testing.T) {
	b := newSnapshots()
	c, err := b.begin("set", 1, 990)
	require.NoError(t, err)
	for _, garbage := range []int64{10, 20, 30} {
		b.expire(1, capacity.Usage{Live: 980, Garbage: garbage, Evictable: 900, Limit: 1000}, false)
	}
	require.Nil(t, c.upload.problem)
}

func TestSnapshotSetIsKeptRightAfterABulkLoad(t *testing.T) {
	b := newSnapshots()
	b.expire(1, capacity.Usage{Live: 100, Limit: 1000}, false)
	c, err := b.begin("set", 1, 800)
	require.NoError(t, err)
	b.expire(1, capacity.Usage{Live: 801, Limit: 1000}, false)
	require.Nil(t, c.upload.problem)
}

func TestRoomForSnapshotsGrowsWithEachAbort(t *testing.T) {
	ledger := capacity.New("a", 1000)
	headroom := snapshotHeadroom{memory: ledger}
	resize := func(bytes int64) {
		ledger.Update(capacity.Replica{Member: true, Live: bytes}, capacity.Garbage{})
		ledger.SetEviction(0, capacity.Eviction{Enabled: true, Bytes: bytes})
	}
	require.False(t, headroom.grow(), "nothing can be evicted")
	resize(960)
	require.True(t, headroom.prepare(0), "the first attempt evicts nothing")
	for _, want := range []int64{120, 240, 480} {
		resize(960)
		require.True(t, headroom.grow())
		require.False(t, headroom.prepare(0))
		resize(1001 - want)
		require.False(t, headroom.prepare(0))
		resize(1000 - want)
		require.True(t, headroom.prepare(0))
		headroom.handOver()
	}
	require.False(t, headroom.grow())

	resize(960)
	require.False(t, headroom.prepare(0))
	require.True(t, headroom.prepare(int64(evictionTimeout)+1))
	headroom.expire(int64(evictionTimeout)+roomTTL+2, false)
	require.True(t, headroom.prepare(0))
	require.True(t, ledger.HoldsAreFree())
}

func TestAbandonedSnapshotSetsExpire(t *testing.T) {
	b := newSnapshots()
	now := b.rt.Clock.Monotonic()
	for _, name := range []string{"a", "b", "c"} {
		_, err := b.begin(name, now, 0)
		require.NoError(t, err)
	}
	_, err := b.begin("d", now, 0)
	require.ErrorIs(t, err, cluster.ErrConflict)
	later := now + manager.SnapshotIdleTimeout.Nanoseconds() + 1
	_, err = b.find("b", later)
	require.NoError(t, err)
	b.expire(later, capacity.Usage{}, false)
	require.Len(t, b.open, 1)
	_, err = b.UploadStatus(context.Background(), "a")
	require.ErrorIs(t, err, cluster.ErrNotFound)
}

type stoppedClock struct{ replica.Clock }

func (stoppedClock) Monotonic() int64 { return 1 }

func newSnapshots() *Snapshots {
	return NewSnapshots(Config{
		Runtime: &service.Runtime{Clock: stoppedClock{}, Logger: slog.New(slog.DiscardHandler)}, Memory: capacity.New("a", 1000),
	})
}
