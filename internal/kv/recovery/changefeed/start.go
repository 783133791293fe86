package changefeed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// lineageOf returns the ID that a primary and its standbys share; see cluster.Map.Lineage.
func lineageOf(ctx context.Context, b bucket.Bucket, s *cluster.BackupSource) (string, error) {
	if s.RestoredFrom == "" {
		return s.ClusterID, nil
	}
	m, err := backup.Load(ctx, b, s.ClusterID, s.Newest.Name)
	if _, unusable := errors.AsType[*cluster.BackupProblem](err); unusable {
		return s.ClusterID, nil // it must not stop the feed of an unrelated cluster
	} else if err != nil {
		return "", err
	}
	return cmp.Or(m.Lineage, s.ClusterID), nil
}

// Accepts reports whether a token is valid for a cluster. A primary and its standbys share their tokens.
func Accepts(ctx context.Context, b bucket.Bucket, s *cluster.BackupSource, token *operations.ResumeToken) (bool, error) {
	lineage, err := lineageOf(ctx, b, s)
	return err == nil && operations.ClusterHash(lineage) == token.Cluster, err
}

// Related returns the IDs of the other clusters in all that were the primary of the same data as s, before or after it.
func Related(ctx context.Context, b bucket.Bucket, s *cluster.BackupSource, all []cluster.BackupSource) (ids []string, _ error) {
	own, err := lineageOf(ctx, b, s)
	if err != nil {
		return nil, err
	}
	for i := range all {
		if lineage, err := lineageOf(ctx, b, &all[i]); err != nil {
			return nil, err
		} else if lineage == own && all[i].ClusterID != s.ClusterID {
			ids = append(ids, all[i].ClusterID)
		}
	}
	return ids, nil
}

// listBackups returns the intact backups from which a feed may start, newest first. It takes none from the other side of a failover.
func listBackups(ctx context.Context, b bucket.Bucket, o *Options) ([]cluster.Backup, error) {
	backups, err := backup.List(ctx, b, o.ClusterID)
	if err != nil {
		return nil, err
	}
	own := backup.LastPromotion(ctx, b, o.ClusterID)
	for _, id := range o.Related {
		if backup.LastPromotion(ctx, b, id).Failover {
			continue
		}
		others, err := backup.List(ctx, b, id)
		if err != nil {
			return nil, err
		}
		backups = append(backups, slices.DeleteFunc(others, func(b cluster.Backup) bool { return own.Failover && b.Taken > own.Fork.Time })...)
	}
	slices.SortStableFunc(backups, func(a, b cluster.Backup) int { return cmp.Compare(b.Taken, a.Taken) })
	return slices.DeleteFunc(backups, func(b cluster.Backup) bool { return b.Incomplete || b.Damage != "" }), nil
}

// loadBackup starts the feed at the newest intact backup of a primary that precedes all changes that o selects.
func (f *Feed) loadBackup(ctx context.Context, b bucket.Bucket, o *Options) (*backup.Manifest, error) {
	if o.Resume != nil && len(o.Resume.Revisions) == 0 {
		return nil, ErrOtherKeys
	}
	backups, err := listBackups(ctx, b, o)
	if err != nil {
		return nil, err
	}
	if len(backups) == 0 {
		return nil, &cluster.BackupProblem{
			Reason: cluster.BackupNotFound, Message: fmt.Sprintf("%s has no complete backup of cluster %s", b, o.ClusterID),
		}
	}
	var replaced *backup.Manifest
	for _, candidate := range backups {
		if o.Since != 0 && candidate.Taken > o.Since {
			continue
		}
		m, err := backup.Load(ctx, b, candidate.ClusterID, candidate.Name)
		if err != nil {
			return nil, err
		}
		if o.Resume != nil && !precedes(m, o.Resume.Revisions) {
			continue
		}
		r, err := loadReplay(ctx, b, m, o)
		if err != nil {
			return nil, err
		}
		number, own, err := standby.TimelineOf(r.find(0).store)
		if err == nil && own {
			f.replay, f.now, f.timeline = r, m.Taken, timeline{bucket: b, clusterID: m.ClusterID, number: number}
			return m, nil
		}
		if r.spiller.close(); err != nil {
			return nil, err
		}
		replaced = m
	}
	if replaced != nil {
		return nil, notCovered("cluster %s was no longer the primary when it took backup %s, and no earlier backup is left: start again "+
			"with --of and the ID of the current primary, without --resume or --since", replaced.ClusterID, replaced.Name)
	}
	return nil, notCovered("the changes are older than the oldest backup: the earliest start is %s", formatTime(backups[len(backups)-1].Taken))
}

// precedes reports whether a backup contains no change after the given revisions.
func precedes(m *backup.Manifest, revisions map[uint32]uint64) bool {
	slotMap := m.SlotMap()
	for p, revision := range revisions {
		if slotMap.IsMerged(p) || int(p) < len(m.Partitions) && m.Partitions[p].Revision > revision {
			return false
		}
	}
	return true
}
