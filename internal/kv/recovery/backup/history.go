package backup

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// A cluster whose volumes are rolled back writes other entries at indexes, and even in terms, that it has archived before. It first
// creates the empty object CLUSTERID/rollbacks/TIME. These times divide its backups and log objects into histories, and a backup is
// extended only by the log of its own history.

const (
	rollbackLayout = "2006-01-02-150405.000"
	notEnded       = cluster.Millis(math.MaxInt64)
)

func rollbackDir(clusterID string) string { return clusterID + "/rollbacks/" }

// RecordRollback ends a cluster's history at a time.
func RecordRollback(ctx context.Context, b bucket.Bucket, clusterID string, at cluster.Millis) error {
	return b.Put(ctx, rollbackDir(clusterID)+TimeOf(at).UTC().Format(rollbackLayout), strings.NewReader(""))
}

// LastRollback returns the time after which a cluster's newest history began, or 0 if it has only one.
func LastRollback(ctx context.Context, b bucket.Bucket, clusterID string) (cluster.Millis, error) {
	h, err := historyAt(ctx, b, clusterID, notEnded)
	return h.after, err
}

// period is the times that belong to a history.
type period struct{ after, through cluster.Millis }

func (p period) contains(t cluster.Millis) bool {
	return (p.after == 0 || p.after < t) && t <= p.through
}

func (p period) hasEnded() bool { return p.through != notEnded }

func (p period) describeEnd() string {
	return "the cluster was rolled back to earlier data at about " + FormatTime(p.through) + ", and its log since then needs a later backup"
}

// history is a view of a backup location that has only the log objects of one period.
type history struct {
	bucket.Bucket
	clusterID string
	period
}

// loadHistories returns a cluster's histories, oldest first. There is at least one.
func loadHistories(ctx context.Context, b bucket.Bucket, clusterID string) (all []history, _ error) {
	ends := []cluster.Millis{notEnded}
	err := b.List(ctx, rollbackDir(clusterID), func(o bucket.Object) error {
		if t, err := time.Parse(rollbackLayout, strings.TrimPrefix(o.Name, rollbackDir(clusterID))); err == nil {
			ends = append(ends, cluster.MillisOf(t))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(ends)
	after := cluster.Millis(0)
	for _, end := range ends {
		all, after = append(all, history{b, clusterID, period{after, end}}), end
	}
	return all, nil
}

// historyAt returns the history that a time belongs to.
func historyAt(ctx context.Context, b bucket.Bucket, clusterID string, t cluster.Millis) (history, error) {
	all, err := loadHistories(ctx, b, clusterID)
	if err != nil {
		return history{}, err
	}
	return all[slices.IndexFunc(all, func(h history) bool { return h.contains(t) })], nil
}

// HistoryOf returns a view of the location without the log of the histories that do not continue a backup.
func HistoryOf(ctx context.Context, b bucket.Bucket, m *Manifest) (bucket.Bucket, error) {
	return historyAt(ctx, b, m.ClusterID, m.Taken)
}

// isOfLaterHistory reports whether b is a history that has ended before an object was written. The view includes such an object if the
// record of the rollback is lost, or is newer than the view.
func isOfLaterHistory(b bucket.Bucket, origin LogOrigin) bool {
	h, ok := b.(history)
	return ok && origin.Rollback > h.after
}

// List implements bucket.Bucket.
func (h history) List(ctx context.Context, prefix string, each func(bucket.Object) error) error {
	isLog := strings.HasPrefix(prefix, LogDir(h.clusterID))
	return h.Bucket.List(ctx, prefix, func(o bucket.Object) error {
		if isLog && !h.contains(timeInName(o.Name)) {
			return nil
		}
		return each(o)
	})
}

// ListDirs implements bucket.Bucket.
func (h history) ListDirs(ctx context.Context, prefix string) ([]string, error) {
	dirs, err := h.Bucket.ListDirs(ctx, prefix)
	if prefix == LogDir(h.clusterID) {
		dirs = h.ownHours(dirs)
	}
	return dirs, err
}

func (p period) ownHours(hours []string) []string {
	return slices.DeleteFunc(slices.Clone(hours), func(hour string) bool {
		return hour < hourOf(p.after) || p.hasEnded() && hour > hourOf(p.through)
	})
}
