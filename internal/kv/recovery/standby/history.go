package standby

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/tasks"
)

// A former primary leaves its backup location in a state from which a reader of the archived log can continue with the next timeline:
// the log is complete up to the fork, and a historyObject says where it continues.

func historyObject(clusterID string, timeline uint64) string {
	return fmt.Sprintf("%s/standby/timeline-%d.json", clusterID, timeline)
}

// recordHistory stores the timeline that has replaced the cluster's own, if the cluster archives its log. Unlike the timelineObject,
// that is never overwritten, and does not need the new primary to have access to the location.
func (s *session) recordHistory(t *Timeline) {
	settings := s.host.Map().Settings.Backups
	if settings.LogSeconds == 0 || t.Previous != s.clusterID {
		return
	}
	put := func() error {
		b, err := new(lazyBucket).open(s.opts.Access.OpenBackups, settings.Location)
		if b == nil {
			return err
		}
		ctx, cancel := retry.WithIdleTimeout(s.ctx, bucketTimeout)
		defer cancel()
		return putHistory(ctx, b, t)
	}
	for put() != nil { // the backup manager reports problems with the location
		if tasks.Sleep(s.ctx, stuckDelay) != nil {
			return
		}
	}
}

// putHistory stores a timeline in its historyObject, unless the other cluster has done so.
func putHistory(ctx context.Context, b bucket.Bucket, t *Timeline) error {
	name := historyObject(t.Previous, t.Number)
	err := backup.PutJSON(ctx, b, name, t)
	if err == nil {
		return nil
	}
	if stored, _ := getMessage[Timeline](ctx, b, name); stored != nil && !t.supersedes(stored) {
		return nil // an immutable bucket has it already
	}
	return err
}

// putTimeline tells a former primary of its successor. An immutable bucket accepts only the first timelineObject of a cluster, so the
// later ones go into their historyObject.
func putTimeline(ctx context.Context, b bucket.Bucket, t *Timeline) error {
	err := backup.PutJSON(ctx, b, t.Previous+timelineObject, t)
	if err == nil {
		return nil
	}
	switch stored, _ := getMessage[Timeline](ctx, b, t.Previous+timelineObject); {
	case stored == nil:
		return err
	case stored.Number < t.Number:
		return putHistory(ctx, b, t)
	case stored.Number == t.Number && stored.Primary == t.Primary && stored.Failover == t.Failover:
		return nil
	}
	return err
}

// lastTimeline returns the latest timeline that has replaced a cluster's according to its backup location, or nil.
func lastTimeline(ctx context.Context, b bucket.Bucket, clusterID string) (*Timeline, error) {
	last, err := getMessage[Timeline](ctx, b, clusterID+timelineObject)
	if last == nil {
		return nil, err
	}
	prefix, newest := clusterID+"/standby/timeline-", last.Number
	err = b.List(ctx, prefix, func(o bucket.Object) error {
		number, _ := strconv.ParseUint(strings.TrimSuffix(strings.TrimPrefix(o.Name, prefix), ".json"), 10, 64) // 0 for other names
		newest = max(newest, number)
		return nil
	})
	if err != nil || newest == last.Number {
		return last, err
	}
	return getMessage[Timeline](ctx, b, historyObject(clusterID, newest))
}

// archiveRest waits until the leaders have archived their logs. A bucket that fails must not keep the new primary without a standby,
// so it gives up after a while. A reader of the log then finds a gap.
func (s *session) archiveRest(ctx context.Context, start *Point) {
	if s.host.Map().Settings.Backups.LogSeconds == 0 || s.view().failover {
		return
	}
	timeout := bucketTimeout
	if s.maxLoss() > 0 { // the new primary accepts no writes meanwhile
		timeout = probeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	partitions := start.slotMap().InOrder()
	err := s.eachNode(func(member *cluster.Member, node Peer) (err error) {
		if slices.ContainsFunc(partitions, func(p uint32) bool { return s.host.Leader(p) == member.ID }) {
			_, err = call[struct{}](ctx, node, callFlushArchive, nil)
		}
		return err
	})
	if err != nil {
		s.opts.Logger.Warn("the last writes before the switchover may be missing from the archived log", "error", err)
	}
}

// TimelineOf returns the number of the timeline in which a backup was taken, given its store of partition 0. own reports whether
// the cluster's archived log belongs to that timeline. It does not if the cluster was replaced after it had started the backup.
func TimelineOf(st *store.Store) (number uint64, own bool, err error) {
	r, err := parseRecord(standbysteps.RecordOf(st), "")
	return r.Timeline.Number, r.role() == cluster.Primary || r.Phase == phaseHandedOver, err
}

// Successor returns the timeline that has replaced a cluster's, according to its backup location, or nil. If that is no longer
// known, it returns a later one.
func Successor(ctx context.Context, b bucket.Bucket, clusterID string, timeline uint64) (*Timeline, error) {
	own := &Timeline{Number: timeline, Primary: clusterID}
	for _, name := range []string{historyObject(clusterID, timeline+1), clusterID + timelineObject} {
		t, err := getMessage[Timeline](ctx, b, name)
		if err != nil || t != nil && t.Fork.isValid() && t.Start.isValid() && t.supersedes(own) {
			return t, err
		}
	}
	return nil, nil
}
