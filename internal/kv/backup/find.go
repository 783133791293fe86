package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Find returns the backup that matches a restore request. If there is none, or it cannot be restored, the error is a
// *cluster.BackupProblem that lists the alternatives. The manifest is nil if FoundBackup.None is set.
func Find(ctx context.Context, b bucket.Bucket, wish cluster.RestoreWish) (*cluster.FoundBackup, *Manifest, error) {
	inventories, err := selectClusters(ctx, b, wish)
	if err != nil {
		return nil, nil, err
	}
	if len(inventories) == 0 && wish.IfExists {
		return &cluster.FoundBackup{None: true}, nil, nil
	}
	found, err := search(ctx, b, inventories, wish)
	if err != nil {
		return nil, nil, err
	}
	m, err := Load(ctx, b, found.ClusterID, found.Name)
	if err != nil {
		return nil, nil, err
	}
	if found.Damage != "" {
		return nil, nil, damaged(found.Name, "%s", found.Damage)
	}
	restore := cluster.Restore{Place: wish.Place, Backup: found.ClusterID + "/" + found.Name, Keys: found.Keys, Bytes: found.Bytes}
	moment := wish.At
	if moment == 0 && wish.Backup == "" {
		moment = found.RestorableTo // the latest restorable time
	}
	if moment = max(moment, found.Taken); moment > found.Taken {
		restore.Until = moment
	}
	if wish.ShiftExpiry {
		restore.ShiftExpiry = time.Now().UnixMilli() - int64(moment)
	}
	return &cluster.FoundBackup{Restore: restore, Backup: *found, Spec: m.Spec}, m, nil
}

// search chooses among the backups of the given clusters. It tries the likely candidates first, and reads all backups
// only if none of them matches.
func search(ctx context.Context, b bucket.Bucket, inventories []*inventory, wish cluster.RestoreWish) (found *cluster.Backup, err error) {
	for _, read := range []func(*inventory, context.Context, cluster.RestoreWish) ([]described, error){
		(*inventory).candidates, (*inventory).everything,
	} {
		var backups []cluster.Backup
		for _, v := range inventories {
			some, err := read(v, ctx, wish)
			if err != nil {
				return nil, err
			}
			backups = append(backups, backupsOf(some)...)
		}
		slices.SortStableFunc(backups, newestFirst)
		if found, err = choose(b.String(), backups, wish); err == nil {
			break
		}
	}
	return found, err
}

// namesBackup reports whether req selects a backup by name.
func namesBackup(wish cluster.RestoreWish) bool { return wish.Backup != "" && wish.Backup != latest }

// choose returns the backup that matches req. Damaged backups are skipped unless req names one.
func choose(place string, backups []cluster.Backup, wish cluster.RestoreWish) (*cluster.Backup, error) {
	if namesBackup(wish) {
		return chooseNamed(place, backups, wish)
	}
	whole := slices.DeleteFunc(slices.Clone(backups), func(b cluster.Backup) bool { return b.Incomplete || b.Damage != "" })
	if len(whole) == 0 {
		if len(backups) > 0 && backups[0].Damage != "" {
			return nil, damaged(backups[0].Name, "%s (and there is no other complete backup)", backups[0].Damage)
		}
		return nil, notFound("%s has no complete backup: check that this is the backup URL of the source cluster", place)
	}
	if wish.At == 0 {
		// An empty newest backup may come from a cluster that was recreated or flushed by mistake.
		i := slices.IndexFunc(whole, func(b cluster.Backup) bool { return b.Keys > 0 })
		if i > 0 {
			return nil, notFound("the newest backup, %s/%s from %s, has no keys: select it by name to restore it anyway, or choose one "+
				"of %s, or a point in time",
				whole[0].ClusterID, whole[0].Name, moment(whole[0].Taken), list(whole[i:]))
		}
		return &whole[0], nil
	}
	for i, b := range whole {
		if b.Taken <= wish.At && wish.At <= b.RestorableTo {
			return &whole[i], nil
		}
	}
	return nil, notCovered(whole, wish.At)
}

func chooseNamed(place string, backups []cluster.Backup, wish cluster.RestoreWish) (*cluster.Backup, error) {
	var named []cluster.Backup
	for _, b := range backups {
		if b.Name == wish.Backup || b.ClusterID+"/"+b.Name == wish.Backup {
			named = append(named, b)
		}
	}
	switch {
	case len(named) == 0:
		return nil, notFound("%s has no backup %s; it has %s", place, wish.Backup, list(backups))
	case len(named) > 1:
		return nil, notFound("%s has backups named %s from several clusters: specify one of %s", place, wish.Backup, list(named))
	case named[0].Incomplete:
		return nil, notFound("backup %s is incomplete: choose one of %s", wish.Backup, list(backups))
	case wish.At != 0 && (wish.At < named[0].Taken || wish.At > named[0].RestorableTo):
		return nil, notCovered(named, wish.At)
	}
	return &named[0], nil
}

func notFound(format string, args ...any) error {
	return &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: fmt.Sprintf(format, args...)}
}

// notCovered returns an error that lists the restorable times closest to at.
func notCovered(whole []cluster.Backup, at cluster.Millis) error {
	var before, after *cluster.Backup
	for i := range whole {
		if whole[i].Taken > at {
			after = &whole[i] // the last match is the closest
		} else if before == nil || whole[i].RestorableTo > before.RestorableTo {
			before = &whole[i]
		}
	}
	var choices []string
	if before != nil {
		choices = append(choices, span(before))
	}
	if after != nil {
		choices = append(choices, span(after))
	}
	return &cluster.BackupProblem{
		Reason:  cluster.BackupNotCovered,
		Message: fmt.Sprintf("%s is outside the restorable range: choose %s", moment(at), strings.Join(choices, ", or ")),
	}
}

func span(b *cluster.Backup) string {
	if b.RestorableTo > b.Taken {
		return fmt.Sprintf("%s to %s (backup %s and the archived log)", moment(b.Taken), moment(b.RestorableTo), b.Name)
	}
	return fmt.Sprintf("%s (backup %s)", moment(b.Taken), b.Name)
}

// formatBackups lists the first few restorable backups for an error message.
func list(backups []cluster.Backup) string {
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

func moment(t cluster.Millis) string {
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02T15:04:05.999Z")
}
