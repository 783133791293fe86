package backup

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// incompleteRetention is how long an incomplete backup is kept, since it may still be in progress.
const incompleteRetention = 24 * time.Hour

// Expired returns the backups that the retention settings allow to be deleted. backups must be sorted newest first, as
// List returns them. The newest restorable backup never expires, and one that is dated in the future does not replace it.
func Expired(backups []cluster.Backup, settings cluster.Backups, now time.Time) []cluster.Backup {
	var old []cluster.Backup
	complete := 0 // number of newer restorable backups
	for _, b := range backups {
		age := now.Sub(time.UnixMilli(int64(b.Taken)))
		switch {
		case b.Incomplete:
			if age > incompleteRetention {
				old = append(old, b)
			}
		case settings.KeepDays > 0 && age > time.Duration(settings.KeepDays)*24*time.Hour && complete >= max(1, settings.KeepAtLeast):
			old = append(old, b)
		case b.Damage == "" && !isFuture(b.Taken, now):
			complete++
		}
	}
	return old
}

// retentionClock gives the time by which backups expire. A node whose clock is ahead must not delete them early, so the clock of the
// backup location has to agree. It is safe for concurrent use.
type retentionClock struct {
	mu sync.Mutex
	// At the monotonic time seenAt, the location's time was at least modified.
	modified, seenAt time.Time
}

// now returns the node's time, or the location's if that is much earlier. It reads the latter from the owner record, which is rewritten
// all the time. Counting on from there lets backups expire even in a full location, which accepts no writes.
func (c *retentionClock) now(ctx context.Context, b bucket.Bucket, clusterID string, nodeTime time.Time) (time.Time, error) {
	var modified time.Time
	err := b.List(ctx, ownerName(clusterID), func(o bucket.Object) error {
		modified = o.Modified
		return nil
	})
	if err != nil || modified.IsZero() {
		return nodeTime, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !modified.Equal(c.modified) {
		c.modified, c.seenAt = modified, time.Now()
	}
	if located := c.modified.Add(time.Since(c.seenAt)); isFuture(cluster.MillisOf(nodeTime), located) {
		return located, nil
	}
	return nodeTime, nil
}
