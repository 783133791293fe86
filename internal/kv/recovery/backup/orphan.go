package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// orphanLog is the archived log of a cluster that has no complete backup, and no other that shows its name. If the log records
// no name either, it can be of any cluster that was not running at the time.
type orphanLog struct {
	clusterID   string
	identity    cluster.Identity
	first, last cluster.Millis // the times in the names of its objects
}

// findOrphanLogs returns the orphan logs of the given clusters. all has an inventory for each cluster with any backup. A cluster that has
// been replaced is omitted, because its successor has its data and shows its name.
func findOrphanLogs(ctx context.Context, b bucket.Bucket, ids []string, all []*inventory) (orphans []orphanLog, err error) {
	for _, id := range ids {
		if slices.ContainsFunc(all, func(v *inventory) bool {
			return v.catalog.clusterID == id && (v.hasCompleteBackup() || v.identity().Name != "")
		}) {
			continue
		}
		o, err := loadOrphanLog(ctx, b, id)
		if err != nil {
			return nil, err
		}
		if o.last != 0 && !slices.ContainsFunc(all, o.isReplacedBy) {
			orphans = append(orphans, o)
		}
	}
	return orphans, nil
}

// loadOrphanLog lists the first and the last hour of a log. The times are 0 if it has no objects.
func loadOrphanLog(ctx context.Context, b bucket.Bucket, clusterID string) (orphanLog, error) {
	o := orphanLog{clusterID: clusterID}
	hours, err := b.ListDirs(ctx, LogDir(clusterID))
	if err != nil {
		return o, err
	}
	newest := ""
	for range 2 { // from each end, up to an hour that is not empty
		for found := false; !found && len(hours) > 0; hours = hours[1:] {
			objects, err := ListHour(ctx, b, clusterID, hours[0])
			if err != nil {
				return o, err
			}
			for name := range objects {
				if t := timeInName(name); t != 0 {
					if o.first == 0 || t < o.first {
						o.first = t
					}
					o.last, newest, found = max(o.last, t), max(newest, name), true
				}
			}
		}
		slices.Reverse(hours)
	}
	if newest != "" {
		o.identity, err = identityInLog(ctx, b, newest)
	}
	return o, err
}

// identityInLog returns the name in a log object, or the zero value if that is damaged or has a newer format.
func identityInLog(ctx context.Context, b bucket.Bucket, name string) (cluster.Identity, error) {
	index, r, err := OpenLog(ctx, b, name)
	if err == nil {
		return index.Identity, r.Close()
	}
	if errors.Is(err, ErrBadLog) || errors.Is(err, bucket.ErrNotFound) || ProblemOf(err).Reason == cluster.BackupTooNew {
		err = nil
	}
	return cluster.Identity{}, err
}

// mayBeMeant reports whether the log may be of the cluster that req selects or creates.
func (o orphanLog) mayBeMeant(req cluster.RestoreRequest) bool {
	source := cluster.BackupSource{ClusterID: o.clusterID, Identity: o.identity}
	return o.identity.Name == "" || o.identity == req.As || req.Cluster == "" || source.Matches(req.Cluster)
}

func (o orphanLog) isReplacedBy(v *inventory) bool {
	s, _, ok := v.source()
	return ok && s.RestoredFrom == o.clusterID && s.Oldest >= o.last
}

// checkNoOrphans returns an error if a cluster would start empty although one of the logs may be its own.
func checkNoOrphans(orphans []orphanLog, req cluster.RestoreRequest) error {
	i := slices.IndexFunc(orphans, func(o orphanLog) bool { return o.mayBeMeant(req) })
	if i < 0 {
		return nil
	}
	o := orphans[i]
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: fmt.Sprintf(
		"cluster %s has archived a log until %s, but has no complete backup, and may be an earlier instance of this cluster. "+
			"Recover %s/backups/ if it was deleted. To start empty instead, delete %s, or omit --restore and --restore-if-exists "+
			"(KVCluster: spec.restore)", o.clusterID, FormatTime(o.last), o.clusterID, LogDir(o.clusterID))}
}

// checkNoOrphanSuccessor returns an error if one of the logs began after the end of chosen, as a successor's log would.
func checkNoOrphanSuccessor(orphans []orphanLog, chosen *cluster.Backup, req cluster.RestoreRequest) error {
	for _, o := range orphans {
		if o.first > chosen.RestorableTo && (o.mayBeMeant(req) || o.identity == chosen.Identity) {
			cause := "cluster " + o.clusterID + " may be a successor: it has archived a later log, but has no complete backup to replay it on"
			return lossProblem(cause, chosen, chosen.RestorableTo)
		}
	}
	return nil
}
