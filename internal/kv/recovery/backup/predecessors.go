package backup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Replacement is a restored cluster. The clusters that it has replaced cannot expire their own backups, so it applies its retention
// settings to them.
type Replacement struct {
	RestoredFrom string
	Settings     cluster.Backups
	Backups      []cluster.Backup // newest first
}

// Expiring returns the predecessors among the other clusters in the location, or nil if none has a backup that is old enough to expire.
//
// A predecessor has the same name, stopped before this cluster's oldest backup, and is linked to it by restores. An unrelated cluster
// with that name may have the only copy of its data.
func (r *Replacement) Expiring(others []cluster.BackupSource, now time.Time) (ids []string) {
	if r.RestoredFrom == "" || r.Settings.KeepDays == 0 || r.Settings.Identity.Name == "" || len(r.Backups) == 0 {
		return nil
	}
	others = slices.DeleteFunc(slices.Clone(others), func(s cluster.BackupSource) bool {
		return s.Identity != r.Settings.Identity || lastWrite(&s) > r.Backups[len(r.Backups)-1].Taken
	})
	related, isDue := linkedByRestores(others, r.RestoredFrom), false
	for _, s := range others {
		if related[s.ClusterID] {
			ids, isDue = append(ids, s.ClusterID), isDue || TimeOf(s.Oldest).AddDate(0, 0, r.Settings.KeepDays).Before(now)
		}
	}
	if !isDue {
		return nil
	}
	return ids
}

// linkedByRestores returns the IDs of the clusters that a chain of restores among sources connects with one, in either direction.
func linkedByRestores(sources []cluster.BackupSource, clusterID string) map[string]bool {
	related := map[string]bool{clusterID: true}
	for range sources { // each pass follows at least one more link
		for _, s := range sources {
			if s.RestoredFrom != "" && (related[s.ClusterID] || related[s.RestoredFrom]) {
				related[s.ClusterID], related[s.RestoredFrom] = true, true
			}
		}
	}
	return related
}

// Expire deletes the expired backups of the given predecessors, and the data that only those need. It returns how many there were.
func (r *Replacement) Expire(ctx context.Context, b bucket.Bucket, ids []string, now time.Time) (deleted int, err error) {
	all := slices.Clone(r.Backups)
	for _, id := range ids {
		entries, err := NewCatalog(b, id).DescribeAll(ctx)
		if err != nil {
			return 0, err
		}
		all = append(all, BackupsOf(entries)...)
	}
	slices.SortStableFunc(all, newestFirst)
	expired := Expired(all, r.Settings, now)
	for _, id := range ids {
		var names []string
		var oldestKept cluster.Millis
		for _, one := range all {
			switch {
			case one.ClusterID != id:
			case slices.Contains(expired, one):
				names = append(names, one.Name)
			case !one.Incomplete:
				oldestKept = one.Taken
			}
		}
		if len(names) == 0 {
			continue
		}
		if err := deleteWithData(ctx, b, id, names, oldestKept); err != nil {
			return deleted, err
		}
		deleted += len(names)
	}
	return deleted, nil
}

// deleteWithData deletes backups of a stopped cluster, with their log and layers. oldestKept is 0 if no backup remains. The backups go
// last, because a cluster without any would not be found again after an interruption.
func deleteWithData(ctx context.Context, b bucket.Bucket, clusterID string, names []string, oldestKept cluster.Millis) error {
	hours, err := b.ListDirs(ctx, LogDir(clusterID))
	if err != nil {
		return err
	}
	if oldestKept != 0 {
		hours = slices.DeleteFunc(hours, func(hour string) bool { return hour >= firstHour(oldestKept) })
	}
	if err := (compactor{b, clusterID}).remove(ctx, hours); err != nil {
		return err
	}
	if oldestKept == 0 {
		prefixes := []string{
			summariesDir(clusterID), legacySummaryName(clusterID), ownerDir(clusterID), legacyOwnerName(clusterID), layersDir(clusterID),
			rollbackDir(clusterID), usersDir(clusterID),
		}
		var rest []string
		err := b.List(ctx, clusterID+"/", func(o bucket.Object) error {
			if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(o.Name, prefix) }) {
				rest = append(rest, o.Name)
			}
			return nil
		})
		if err == nil {
			err = DeleteAll(ctx, b, rest)
		}
		if err != nil {
			return err
		}
	}
	for _, name := range slices.Backward(names) {
		if err := Delete(ctx, b, clusterID, name); err != nil {
			return err
		}
	}
	return CollectLayers(ctx, b, clusterID)
}
