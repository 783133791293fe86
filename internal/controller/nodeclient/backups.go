package nodeclient

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Intervals for requests about backups.
const (
	// BackupPollInterval is how often the nodes are asked for their backup status.
	BackupPollInterval = 30 * time.Second
	// BackupFastPollInterval applies instead while a backup is running or awaited.
	BackupFastPollInterval = 3 * time.Second
	// BackupRetryInterval is the delay before retrying a failed backup search or request.
	BackupRetryInterval = 30 * time.Second
)

// BackupStatus returns the backup status of the nodes. A cached response is reused for up to maxAge.
func (n *Nodes) BackupStatus(ctx context.Context, maxAge time.Duration) (*cluster.BackupsStatus, error) {
	now := n.pool.clock()
	if status, ok, err := n.backups.get(now, maxAge); ok {
		return status, err
	}
	status, err := CallAny(ctx, n.Client(), func(ctx context.Context, node cluster.BackupAdmin) (*cluster.BackupsStatus, error) {
		return node.BackupsStatus(ctx)
	})
	if !errors.Is(err, ErrBusy) && ctx.Err() == nil {
		n.backups.set(now, status, err)
	}
	return status, err
}

// BackupRunning reports whether the last backup status showed a backup in progress.
func (n *Nodes) BackupRunning() bool {
	n.backups.mu.Lock()
	defer n.backups.mu.Unlock()
	return n.backups.status != nil && n.backups.status.Running != nil
}

// InvalidateBackupStatus forces the next call of BackupStatus to query the nodes.
func (n *Nodes) InvalidateBackupStatus() {
	n.backups.mu.Lock()
	defer n.backups.mu.Unlock()
	n.backups.invalidatedAt = n.pool.clock()
}

// MarkScanStale records that a backup could not be deleted after the given scan of the location.
func (n *Nodes) MarkScanStale(scannedAt cluster.Millis) {
	n.backups.mu.Lock()
	defer n.backups.mu.Unlock()
	n.backups.staleScan = scannedAt
}

// IsScanStale reports whether the location has not been scanned since a deletion failed. Nodes that cannot read the
// location keep reporting their last scan.
func (n *Nodes) IsScanStale(scannedAt cluster.Millis) bool {
	n.backups.mu.Lock()
	defer n.backups.mu.Unlock()
	return scannedAt == n.backups.staleScan
}

// IsRestorable reports whether a backup is complete and undamaged.
func IsRestorable(b *cluster.Backup) bool { return !b.Incomplete && b.Damage == "" }

// backupStatusCache caches the backup status last reported by the nodes.
type backupStatusCache struct {
	mu        sync.Mutex
	status    *cluster.BackupsStatus // nil if the request failed
	err       error
	fetchedAt time.Time
	// invalidatedAt is the time of the last change. Responses to earlier requests are stale.
	invalidatedAt time.Time
	// staleScan is the time of the last scan of the location before a backup could not be deleted.
	staleScan cluster.Millis
}

// get returns the cached response and reports whether it is valid and younger than maxAge.
func (c *backupStatusCache) get(now time.Time, maxAge time.Duration) (status *cluster.BackupsStatus, ok bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status, !c.fetchedAt.IsZero() && now.Sub(c.fetchedAt) < maxAge && !c.fetchedAt.Before(c.invalidatedAt), c.err
}

func (c *backupStatusCache) set(asked time.Time, status *cluster.BackupsStatus, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !asked.Before(c.invalidatedAt) && !asked.Before(c.fetchedAt) {
		c.status, c.err, c.fetchedAt = status, err, asked
	}
}
