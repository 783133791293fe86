package manager

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// rollbackPollInterval is how often a new manager looks for a rollback, which the nodes record a few seconds after they have started.
const rollbackPollInterval = 2 * time.Second

// hasNewRollback reports whether a rollback was recorded since the last refresh. Once the regular refreshes have begun, it leaves that
// to them.
func (am *activeManager) hasNewRollback(ctx context.Context) bool {
	am.mu.Lock()
	known, archives := am.rollback, am.settings.LogSeconds > 0 && am.listProblem == nil
	am.mu.Unlock()
	if !archives || am.now().Sub(am.since) > refreshInterval || time.Since(am.lastRollbackPoll) < rollbackPollInterval {
		return false
	}
	am.lastRollbackPoll = time.Now()
	am.refreshMu.Lock()
	cat := am.catalog
	am.refreshMu.Unlock()
	if cat == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, rollbackPollInterval)
	defer cancel()
	last, err := backup.LastRollback(ctx, cat.Bucket, am.clusterID)
	return err == nil && last > known // a refresh reports errors
}
