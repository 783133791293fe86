package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Find returns the backup that matches a restore request. If there is none, or it cannot be restored, the error is a
// *cluster.BackupProblem that lists the alternatives. The manifest is nil if FoundBackup.None is set.
func Find(ctx context.Context, b bucket.Bucket, req cluster.RestoreRequest) (*cluster.FoundBackup, *Manifest, error) {
	inventories, orphans, err := selectClusters(ctx, b, req)
	if err != nil {
		return nil, nil, err
	}
	if len(inventories) == 0 && req.IfExists {
		if err := checkNoOrphans(orphans, req); err != nil {
			return nil, nil, err
		}
		return &cluster.FoundBackup{None: true}, nil, nil
	}
	found, backups, err := search(ctx, b, inventories, req)
	if err == nil && wantsNewest(req) {
		err = checkStillPrimary(ctx, b, found)
	}
	if err != nil {
		return nil, nil, err
	}
	m, err := Load(ctx, b, found.ClusterID, found.Name)
	if err == nil && wantsNewest(req) {
		err = checkLoss(ctx, inventories, backups, found, m, req.Backup == "")
	}
	if err == nil && req.Backup == "" && req.At == 0 {
		err = checkNoOrphanSuccessor(orphans, found, req)
	}
	if err != nil {
		return nil, nil, err
	}
	if found.Damage != "" {
		return nil, nil, Damaged(found.Name, "%s", found.Damage)
	}
	restore := cluster.Restore{Location: req.Location, Backup: found.ClusterID + "/" + found.Name, Keys: found.Keys, Bytes: found.Bytes}
	target := req.At
	if target == 0 && req.Backup == "" {
		target = found.RestorableTo // the latest restorable time
	}
	if target = max(target, found.Taken); target > found.Taken {
		restore.Until = target
	}
	if req.At == 0 && req.Backup == "" {
		_, log := inventoryOf(inventories, found).catalog.archiveAt(found.Taken)
		if newest := log.misdatedUntil(m); newest != 0 {
			restore.Until, restore.Ends = max(newest, target)+1, log.coverageAfter(m).logEnds(m)
		}
	}
	if req.ShiftExpiry {
		restore.ShiftExpiry = time.Now().UnixMilli() - int64(target)
	}
	if !req.OldUsers {
		if restore.Users, err = findLatestUsers(ctx, b, inventories, m, restore.Until); err != nil {
			return nil, nil, err
		}
	}
	result := &cluster.FoundBackup{Restore: restore, Backup: *found, Spec: m.Spec}
	if !(&cluster.BackupSource{ClusterID: found.ClusterID, Identity: found.Identity}).Matches(req.Cluster) {
		result.Replaces = req.Cluster
	}
	return result, m, nil
}

// FindAt returns the backup from which one of the clusters can be restored to the given time.
func FindAt(ctx context.Context, b bucket.Bucket, at cluster.Millis, clusterIDs []string) (*Manifest, error) {
	inventories, err := loadInventories(ctx, b, clusterIDs)
	if err != nil {
		return nil, err
	}
	found, _, err := search(ctx, b, inventories, cluster.RestoreRequest{At: at})
	if err != nil {
		return nil, err
	}
	return Load(ctx, b, found.ClusterID, found.Name)
}

// search chooses among the backups of the given clusters. It tries the likely candidates first, and reads all backups
// only if none of them matches. It also returns the backups that it has considered, newest first.
func search(
	ctx context.Context, b bucket.Bucket, inventories []*inventory, req cluster.RestoreRequest,
) (found *cluster.Backup, backups []cluster.Backup, err error) {
	for _, read := range []func(*inventory, context.Context, cluster.RestoreRequest) ([]CatalogEntry, error){
		(*inventory).candidates, (*inventory).allBackups,
	} {
		backups = nil
		for _, v := range inventories {
			some, err := read(v, ctx, req)
			if err != nil {
				return nil, nil, err
			}
			backups = append(backups, BackupsOf(some)...)
		}
		slices.SortStableFunc(backups, newestFirst)
		if found, err = choose(b.String(), backups, req); err == nil {
			break
		}
	}
	return found, backups, err
}

// namesBackup reports whether req selects a backup by name.
func namesBackup(req cluster.RestoreRequest) bool { return req.Backup != "" && req.Backup != Latest }

// wantsNewest reports whether req leaves the recovery point open.
func wantsNewest(req cluster.RestoreRequest) bool { return !namesBackup(req) && req.At == 0 }

// choose returns the backup that matches req. Damaged backups are skipped unless req names one.
func choose(location string, backups []cluster.Backup, req cluster.RestoreRequest) (*cluster.Backup, error) {
	if namesBackup(req) {
		return chooseNamed(location, backups, req)
	}
	complete := slices.DeleteFunc(slices.Clone(backups), func(b cluster.Backup) bool { return b.Incomplete || b.Damage != "" })
	if len(complete) == 0 {
		if len(backups) > 0 && backups[0].Damage != "" {
			return nil, Damaged(backups[0].Name, "%s (and there is no other complete backup)", backups[0].Damage)
		}
		if len(backups) > 0 && req.IfExists {
			return nil, NotFound("%s has no complete backup, but cluster %s has begun one, and may be an earlier instance of this cluster. "+
				"To start empty, delete %s/, or omit --restore and --restore-if-exists (KVCluster: spec.restore)",
				location, backups[0].ClusterID, backups[0].ClusterID)
		}
		return nil, NotFound("%s has no complete backup: check that this is the backup URL of the source cluster", location)
	}
	if req.At == 0 {
		// An empty newest backup may come from a cluster that was recreated or flushed by mistake.
		i := slices.IndexFunc(complete, func(b cluster.Backup) bool { return b.Keys > 0 })
		if i > 0 {
			return nil, NotFound("the newest backup, %s/%s from %s, has no keys: select it by name to restore it anyway, or choose one "+
				"of %s, or a point in time",
				complete[0].ClusterID, complete[0].Name, FormatTime(complete[0].Taken), formatBackups(complete[i:]))
		}
		return &complete[0], nil
	}
	for i, b := range complete {
		if b.Taken <= req.At && req.At <= b.RestorableTo {
			return &complete[i], nil
		}
	}
	return nil, notCovered(complete, req.At)
}

func chooseNamed(location string, backups []cluster.Backup, req cluster.RestoreRequest) (*cluster.Backup, error) {
	var named []cluster.Backup
	for _, b := range backups {
		if b.Name == req.Backup || b.ClusterID+"/"+b.Name == req.Backup {
			named = append(named, b)
		}
	}
	switch {
	case len(named) == 0:
		return nil, NotFound("%s has no backup %s; it has %s", location, req.Backup, formatBackups(backups))
	case len(named) > 1:
		return nil, NotFound("%s has backups named %s from several clusters: specify one of %s", location, req.Backup, formatBackups(named))
	case named[0].Incomplete:
		return nil, NotFound("backup %s is incomplete: choose one of %s", req.Backup, formatBackups(backups))
	case req.At != 0 && (req.At < named[0].Taken || req.At > named[0].RestorableTo):
		return nil, notCovered(named, req.At)
	}
	return &named[0], nil
}

// NotFound returns a *cluster.BackupProblem that says that no backup matches.
func NotFound(format string, args ...any) error {
	return &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: fmt.Sprintf(format, args...)}
}

// notCovered returns an error that lists the restorable times closest to at.
func notCovered(complete []cluster.Backup, at cluster.Millis) error {
	var before, after *cluster.Backup
	for i := range complete {
		if complete[i].Taken > at {
			after = &complete[i] // the last match is the closest
		} else if before == nil || complete[i].RestorableTo > before.RestorableTo {
			before = &complete[i]
		}
	}
	var choices []string
	if before != nil {
		choices = append(choices, formatRange(before))
	}
	if after != nil {
		choices = append(choices, formatRange(after))
	}
	message := fmt.Sprintf("cannot restore to %s, which is %s: choose %s", FormatTime(at), describeGap(before), strings.Join(choices, ", or "))
	if before != nil && before.LogDamage != "" {
		message += "; " + before.LogDamage
	}
	return &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: message}
}

// describeGap says why a time cannot be restored. before is the backup that reaches closest to it, or nil if all backups are later.
func describeGap(before *cluster.Backup) string {
	switch {
	case before == nil:
		return "too early"
	case before.RestorableTo > before.Taken:
		return "after the end of the archived log"
	default:
		return "after a backup that has no archived log"
	}
}

func formatRange(b *cluster.Backup) string {
	if b.RestorableTo > b.Taken {
		return fmt.Sprintf("a time from %s to %s (backup %s and the archived log)", FormatTime(b.Taken), FormatTime(b.RestorableTo), b.Name)
	}
	return fmt.Sprintf("%s (backup %s)", FormatTime(b.Taken), b.Name)
}

// formatBackups lists the first few restorable backups for an error message.
func formatBackups(backups []cluster.Backup) string {
	const most = 5
	var names []string
	for _, b := range backups {
		if !b.Incomplete && b.Damage == "" {
			names = append(names, b.ClusterID+"/"+b.Name)
		}
	}
	switch {
	case len(names) == 0:
		return "none"
	case len(names) > most:
		return fmt.Sprintf("%s and %d older ones", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
