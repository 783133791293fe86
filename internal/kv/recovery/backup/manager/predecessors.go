package manager

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// expiryRound holds what decides which backups of predecessors expire.
type expiryRound struct {
	settings     cluster.Backups
	newest       cluster.Millis
	newestIntact int
	hour         int64
}

// maybeExpirePredecessors starts deleting the expired backups of the clusters that this one has replaced, if there may be any. Their
// log can be large, so that happens in the background.
func (am *activeManager) maybeExpirePredecessors() {
	am.mu.Lock()
	defer am.mu.Unlock()
	r := &backup.Replacement{RestoredFrom: am.restoredFrom, Settings: am.settings, Backups: slices.Clone(am.backups)}
	if len(r.Expiring(am.others, am.now())) == 0 {
		return
	}
	// KeepAtLeast can retain old backups for a long time, which must not cost a listing every minute.
	round := expiryRound{r.Settings, r.Backups[0].Taken, backup.NewestIntact(r.Backups), am.now().Truncate(othersInterval).Unix()}
	if round == am.lastExpiryRound || am.expiringPredecessors.Swap(true) {
		return
	}
	am.lastExpiryRound = round
	am.tasks.Go(func() {
		defer am.expiringPredecessors.Store(false)
		location, err := am.open()
		if err == nil {
			err = am.expirePredecessors(location, r)
		}
		if err != nil && am.ctx.Err() == nil {
			am.manager.opts.Logger.Warn("failed to delete the old backups of a replaced cluster; will retry", "error", err)
		}
	})
}

func (am *activeManager) expirePredecessors(location bucket.Bucket, r *backup.Replacement) error {
	others, err := backup.Sources(am.ctx, location, am.clusterID) // one of them may have started again since the last listing
	if err != nil {
		return err
	}
	now, err := am.retentionTime(am.ctx)
	if err != nil {
		return err
	}
	deleted, err := r.Expire(am.ctx, location, r.Expiring(others, now), now)
	if deleted > 0 {
		am.manager.opts.Logger.Info("old backups of replaced clusters deleted", "count", deleted)
	}
	if err == nil && deleted > 0 {
		others, err = backup.Sources(am.ctx, location, am.clusterID)
	}
	if err == nil {
		am.mu.Lock()
		defer am.mu.Unlock()
		am.others = others
	}
	return err
}
