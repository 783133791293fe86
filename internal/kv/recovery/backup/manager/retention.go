package manager

import (
	"context"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// removeExpired deletes expired backups.
func (am *activeManager) removeExpired(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, expiryTimeout)
	defer cancel()
	if len(am.expiredAt(am.now())) == 0 {
		return
	}
	now, err := am.retentionTime(ctx)
	if err != nil {
		am.manager.opts.Logger.Warn("failed to read the time of the backup location; will retry", "error", err)
		return
	}
	for _, b := range am.expiredAt(now) {
		if err := am.delete(ctx, b.Name); err != nil {
			am.manager.opts.Logger.Warn("failed to delete an old backup; will retry", "name", b.Name, "error", err)
			return
		}
		am.manager.opts.Logger.Info("old backup deleted", "name", b.Name, "taken", backup.TimeOf(b.Taken).UTC(), "incomplete", b.Incomplete)
	}
}

// expiredAt returns the backups that may be deleted at a time.
func (am *activeManager) expiredAt(now time.Time) []cluster.Backup {
	am.mu.Lock()
	defer am.mu.Unlock()
	return slices.DeleteFunc(backup.Expired(am.backups, am.settings, now), func(b cluster.Backup) bool {
		return am.running != nil && b.Name == am.running.Name
	})
}

// retentionTime returns the time by which backups expire.
func (am *activeManager) retentionTime(ctx context.Context) (time.Time, error) {
	location, err := am.open()
	if err != nil {
		return time.Time{}, err
	}
	am.mu.Lock()
	backups := am.backups
	am.mu.Unlock()
	return am.retention.Now(ctx, location, am.clusterID, backups, am.now())
}

// discardFuture implements cluster.StartBackup.DiscardFuture.
func (am *activeManager) discardFuture(ctx context.Context, location bucket.Bucket) error {
	backups, err := backup.NewCatalog(location, am.clusterID).DescribeAll(ctx)
	if err != nil {
		return err
	}
	for _, b := range backups {
		if backup.IsFuture(b.Taken, am.now()) {
			if err := am.delete(ctx, b.Name); err != nil {
				return err
			}
			am.manager.opts.Logger.Info("deleted a backup that was dated in the future", "name", b.Name, "taken", backup.TimeOf(b.Taken).UTC())
		}
	}
	return backup.RedateLog(ctx, location, am.clusterID, am.now())
}
