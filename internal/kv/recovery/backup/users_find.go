package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// The latest users of a backup are those of the last cluster that has stood in the place of the backup's cluster:
//
//	cluster                                                                 its users count
//	a standby that was promoted                                             yes
//	restored under the same name, after the other had stopped               yes, even if it comes from an earlier ancestor
//	restored under another name, or while the other was running (a trial)   no
//	started empty under the same name                                       no
//	a drill, or a standby that was never promoted                           it stores nothing

// userHistory is what a location has about the users of one cluster.
type userHistory struct {
	// BackupSource has no Newest if the cluster has no complete backup. Oldest is then the time of its first record.
	cluster.BackupSource
	lastKey UserRecordKey // zero if there is no record
	last    *UserRecord   // nil if there is none, or if it is unusable
	lastErr error
}

// ended returns the last time at which the cluster is known to have been the primary.
func (h *userHistory) ended() cluster.Millis {
	if h.last == nil {
		return lastWrite(&h.BackupSource)
	}
	return max(lastWrite(&h.BackupSource), h.last.At)
}

// findLatestUsers returns where a restore of the backup m up to until finds the latest users. loaded has the inventories that need not
// be read again.
func findLatestUsers(
	ctx context.Context, b bucket.Bucket, loaded []*inventory, m *Manifest, until cluster.Millis,
) (cluster.UserSource, error) {
	all, err := loadUserHistories(ctx, b, loaded)
	if err != nil {
		return cluster.UserSource{}, err
	}
	h, err := lastInPlaceOf(ctx, b, all, m.ClusterID)
	switch {
	case err != nil, h == nil:
		return cluster.UserSource{}, err
	case h.lastErr != nil:
		return cluster.UserSource{}, h.lastErr
	}
	if h.last != nil {
		if stale, err := h.mayHaveUnrecordedUsers(ctx, b); !stale || err != nil {
			return cluster.UserSource{Record: h.lastKey.Name()}, err
		}
	}
	newest := &h.Newest
	if newest.Name == "" || (h.ClusterID == m.ClusterID && lastWrite(&h.BackupSource) <= max(until, m.Taken)) {
		return cluster.UserSource{}, nil
	}
	return cluster.UserSource{Backup: newest.ClusterID + "/" + newest.Name, Until: newest.RestorableTo}, nil
}

// mayHaveUnrecordedUsers reports whether the cluster has data after its last record, from a time when its backup manager may have run a
// version that stores no records.
func (h *userHistory) mayHaveUnrecordedUsers(ctx context.Context, b bucket.Bucket) (bool, error) {
	if lastWrite(&h.BackupSource) <= h.last.At || h.Newest.Damage != "" {
		return false, nil
	}
	m, err := Load(ctx, b, h.ClusterID, h.Newest.Name)
	if err != nil && !IsUnusableRecord(err) {
		return false, err
	}
	return err == nil && m.BatchFormat < formats.UserRecords, nil
}

// loadUserHistories returns the clusters that have a complete backup or a record, most recent first.
func loadUserHistories(ctx context.Context, b bucket.Bucket, loaded []*inventory) ([]*userHistory, error) {
	ids, err := b.ListDirs(ctx, "")
	if err != nil {
		return nil, err
	}
	others, err := loadInventories(ctx, b, slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return slices.ContainsFunc(loaded, func(v *inventory) bool { return v.catalog.clusterID == id })
	}))
	if err != nil {
		return nil, err
	}
	sources, err := sourcesOf(ctx, append(others, loaded...))
	if err != nil {
		return nil, err
	}
	all := make([]*userHistory, len(ids))
	err = concurrently(ctx, ids, func(ctx context.Context, i int, id string) error {
		all[i] = &userHistory{BackupSource: cluster.BackupSource{ClusterID: id}}
		if j := slices.IndexFunc(sources, func(s cluster.BackupSource) bool { return s.ClusterID == id }); j >= 0 {
			all[i].BackupSource = sources[j]
		}
		return all[i].loadRecords(ctx, b)
	})
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(h *userHistory) bool { return h.Newest.Name == "" && h.lastKey == UserRecordKey{} })
	slices.SortStableFunc(all, func(a, b *userHistory) int { return cmp.Compare(b.ended(), a.ended()) })
	return all, nil
}

// loadRecords does not fail for an unusable record, which may belong to an unrelated cluster.
func (h *userHistory) loadRecords(ctx context.Context, b bucket.Bucket) error {
	records, err := ListUserRecords(ctx, b, h.ClusterID)
	if err != nil || len(records) == 0 {
		return err
	}
	h.lastKey = records[len(records)-1].UserRecordKey
	h.last, h.lastErr = LoadUserRecord(ctx, b, h.lastKey)
	if h.lastErr != nil && !IsUnusableRecord(h.lastErr) {
		return h.lastErr
	}
	if h.Newest.Name != "" {
		return nil
	}
	first, err := LoadUserRecord(ctx, b, records[0].UserRecordKey)
	if IsUnusableRecord(err) {
		first, err = h.last, nil
	}
	if first != nil {
		h.Identity, h.RestoredFrom, h.Oldest = first.Identity, first.RestoredFrom, first.At
	}
	return err
}

// IsUnusableRecord reports whether an error is about a stored object rather than about access to the location.
func IsUnusableRecord(err error) bool {
	problem, ok := errors.AsType[*cluster.BackupProblem](err)
	return ok && (problem.Reason == cluster.BackupDamaged || problem.Reason == cluster.BackupTooNew)
}

// lastInPlaceOf follows the successors of a cluster. It returns nil if all does not have that cluster.
func lastInPlaceOf(ctx context.Context, b bucket.Bucket, all []*userHistory, clusterID string) (last *userHistory, _ error) {
	seen := map[*userHistory]bool{}
	for next := historyOf(all, clusterID); next != nil && !seen[next]; {
		last, seen[next] = next, true
		promotion, err := newestPromotion(ctx, b, last.ClusterID)
		if err != nil {
			return nil, err
		}
		next = historyOf(all, promotion.Primary)
		// After a switchover, the cluster may have become the primary again, unknown to this location.
		if next == nil || next == last || (!promotion.Failover && next.ended() < last.ended()) {
			next = replacementOf(all, last)
		}
	}
	return last, nil
}

func historyOf(all []*userHistory, clusterID string) *userHistory {
	if i := slices.IndexFunc(all, func(h *userHistory) bool { return h.ClusterID == clusterID }); i >= 0 {
		return all[i]
	}
	return nil
}

// replacementOf returns the most recent cluster that was restored in the place of another, or nil.
func replacementOf(all []*userHistory, replaced *userHistory) *userHistory {
	var sameName []cluster.BackupSource
	for _, h := range all {
		if h.Identity.Name != "" && h.Identity.MayBe(replaced.Identity) {
			sameName = append(sameName, h.BackupSource)
		}
	}
	related := linkedByRestores(sameName, replaced.ClusterID)
	for _, s := range sameName {
		if s.ClusterID != replaced.ClusterID && s.RestoredFrom != "" && related[s.ClusterID] && s.Oldest >= replaced.ended() {
			return historyOf(all, s.ClusterID)
		}
	}
	return nil
}
