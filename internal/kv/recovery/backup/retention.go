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
		case b.Damage == "" && !IsFuture(b.Taken, now):
			complete++
		}
	}
	return old
}

// RetentionClock gives the time by which backups expire. A node whose clock is ahead must not delete them early, so the clock of the
// backup location has to agree. It is safe for concurrent use.
type RetentionClock struct {
	mu sync.Mutex
	// At the monotonic time seenAt, the location's time was at least modified.
	modified, seenAt time.Time
}

// Now returns the node's time, or the location's if that is much earlier. It reads the latter from the objects that were written last.
// Counting on from there lets backups expire even in a full location, which accepts no writes. backups must be sorted newest first.
func (c *RetentionClock) Now(
	ctx context.Context, b bucket.Bucket, clusterID string, backups []cluster.Backup, nodeTime time.Time,
) (time.Time, error) {
	modified, err := lastModified(ctx, b, clusterID, backups)
	if err != nil || modified.IsZero() {
		return nodeTime, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seenAt.IsZero() || modified.After(c.modified.Add(time.Since(c.seenAt))) {
		c.modified, c.seenAt = modified, time.Now()
	}
	located := c.modified.Add(time.Since(c.seenAt))
	if IsFuture(cluster.MillisOf(nodeTime), located) {
		return located, nil
	}
	return nodeTime, nil
}

// lastModified returns when the newest backup or the last hour of the log was last written to, by the location's clock. A log that cannot
// be read only makes that earlier.
func lastModified(ctx context.Context, b bucket.Bucket, clusterID string, backups []cluster.Backup) (modified time.Time, err error) {
	note := func(o bucket.Object) error {
		if o.Modified.After(modified) {
			modified = o.Modified
		}
		return nil
	}
	if len(backups) == 0 {
		return modified, nil
	}
	hours, _ := b.ListDirs(ctx, LogDir(clusterID))
	if len(hours) > 0 {
		_ = b.List(ctx, LogDir(clusterID)+hours[len(hours)-1]+"/", note)
	}
	err = b.List(ctx, Dir(clusterID, backups[0].Name), note)
	return modified, err
}
