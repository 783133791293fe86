package backups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

const (
	// refreshInterval is how often a node checks what other nodes have shipped.
	refreshInterval = time.Minute
	// maxRefreshWait is how long that may delay a round. It takes many requests, so with a slow bucket a later round gets the result.
	maxRefreshWait = 500 * time.Millisecond
)

// refresh is a call of backup.LastArchived. Its results may be read once done is set.
type refresh struct {
	rollback cluster.Millis
	done     atomic.Bool
	shipped  map[uint32]backup.LogPart
	err      error
}

// isRefreshDue reports whether it is time for refreshShipped. The nodes of a standby have nothing to archive.
func (a *Archiver) isRefreshDue() bool {
	if a.rt.Clock.Monotonic()-a.lastRefresh < refreshInterval.Nanoseconds() {
		return false
	}
	own, _ := a.replicaPositions()
	return len(own) > 0
}

// refreshShipped reads the archived position of each partition, and allows the local log to discard entries up to it.
func (a *Archiver) refreshShipped(ctx context.Context, clusterID string) error {
	if a.refresh == nil {
		if err := a.refreshRollback(ctx, clusterID); err != nil {
			return err
		}
		a.refresh = a.startRefresh(ctx, clusterID)
	}
	r := a.refresh
	if !r.done.Load() {
		return nil
	}
	if a.refresh = nil; r.err != nil || r.rollback != a.rollback {
		return r.err
	}
	a.peersActive = false
	for partition, p := range r.shipped {
		a.peersActive = a.peersActive || p.Size > 0
		if known := a.shipped[partition]; p.Term > known.Term || p.Term == known.Term && p.Last > known.Last {
			a.shipped[partition] = p
			a.log.Group(partition).MarkArchived(p.Last)
		}
	}
	a.lastRefresh = a.rt.Clock.Monotonic()
	return nil
}

// startRefresh waits for up to maxRefreshWait. It completes the first refresh, which tells the node where to continue.
func (a *Archiver) startRefresh(ctx context.Context, clusterID string) *refresh {
	r, b := &refresh{rollback: a.rollback}, a.bucket
	run := func(ctx context.Context) {
		r.shipped, r.err = backup.LastArchived(ctx, b, clusterID, r.rollback, time.UnixMilli(a.rt.Time.WallMillis()))
		r.done.Store(true)
	}
	if a.lastRefresh == 0 {
		run(ctx)
		return r
	}
	a.rt.Background(func() {
		ctx, stop := a.rt.Context()
		defer stop()
		ctx, cancel := context.WithTimeout(ctx, shipTimeout)
		defer cancel()
		run(ctx)
	})
	for range maxRefreshWait / a.rt.Timing.Tick {
		if a.rt.Sleep(ctx, a.rt.Timing.Tick) != nil || r.done.Load() {
			break
		}
	}
	return r
}
