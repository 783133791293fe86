package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// A restore that names no backup and no time promises the newest data. If the location shows newer data than the restore can reach,
// it fails, and names the recovery point that the user can choose to accept the loss.

// checkLoss returns an error if the clusters have newer data than chosen, which is their newest intact backup and has the
// manifest m. backups includes all newer ones. withLog is set if the restore replays the archived log.
func checkLoss(
	ctx context.Context, inventories []*inventory, backups []cluster.Backup, chosen *cluster.Backup, m *Manifest, withLog bool,
) error {
	reach := chosen.Taken
	if withLog {
		reach = chosen.RestorableTo
	}
	cause := ""
	switch i := slices.IndexFunc(backups, func(b cluster.Backup) bool { return b.Damage != "" && b.Taken > reach }); {
	case i >= 0:
		cause = fmt.Sprintf("backup %s is damaged: %s", backups[i].Name, backups[i].Damage)
	case !withLog:
	case chosen.LogDamage != "":
		cause = chosen.LogDamage
	default:
		var err error
		if cause, err = inventoryOf(inventories, chosen).findEarlyEnd(ctx, chosen, m); err != nil {
			return err
		}
	}
	if cause != "" {
		return lossProblem(cause, chosen, reach)
	}
	for _, v := range inventories {
		if !withLog || v.hasCompleteBackup() || v.recent[0].Taken <= reach {
			continue
		}
		if hours, err := v.catalog.Bucket.ListDirs(ctx, LogDir(v.catalog.clusterID)); err != nil {
			return err
		} else if len(hours) > 0 {
			cause = "the more recent cluster " + v.catalog.clusterID + " has archived a log, but has no complete backup to replay it on"
			return lossProblem(cause, chosen, reach)
		}
	}
	return nil
}

// findEarlyEnd describes what shows that the log after a backup should reach further than it does, or returns "".
func (inv *inventory) findEarlyEnd(ctx context.Context, chosen *cluster.Backup, m *Manifest) (string, error) {
	_, log := inv.catalog.archiveAt(chosen.Taken)
	if log.misdatedUntil(m) != 0 {
		return "", nil // its times show nothing, and the restore replays all of it
	}
	first, last := log.beyond(chosen.RestorableTo)
	idleUntil := chosen.RestorableTo + cluster.Millis(MaxLogLag.Milliseconds()) // idle nodes upload rarely
	isLate := func(t, due cluster.Millis) bool { return TimeOf(t).Sub(TimeOf(due)) > inv.usualLogLag() }
	since, until := inv.archivingPeriod(chosen)
	switch {
	case isLate(last, cmp.Or(first, idleUntil)):
		return "the archived log continues until " + FormatTime(last) + ", but ends earlier for some partitions", nil
	case last == 0 && isLate(until, since):
		return "the archived log is missing, although the cluster was running with log archiving at " + FormatTime(until), nil
	case isLate(until, idleUntil):
		return "the archived log ends early: the cluster was still running with log archiving at " + FormatTime(until), nil
	case last != 0:
		return "", nil
	}
	s, err := loadSummary(ctx, log.bucket, log.clusterID)
	if err != nil || s.through < hourOf(chosen.Taken) {
		return "", err
	}
	return "the archived log is missing, although its summary includes the hour " + s.through, nil
}

// archivingPeriod returns a period around a backup in which the cluster had log archiving, according to the manifests and
// verifications. Both times are 0 if the backup was taken without it.
func (inv *inventory) archivingPeriod(chosen *cluster.Backup) (since, until cluster.Millis) {
	own, _ := inv.catalog.archiveAt(chosen.Taken)
	for _, b := range inv.recent {
		if b.manifest == nil || b.Taken > chosen.Taken {
			continue
		}
		if b.manifest.LogSeconds == 0 || !own.contains(b.Taken) {
			break
		}
		since, until = b.Taken, max(until, b.Taken)
		if b.Verification.Archiving && !IsFuture(b.Verification.At, inv.catalog.Now()) {
			until = max(until, b.Verification.At)
		}
	}
	return since, until
}

// usualLogLag returns how long a healthy cluster may take to archive all partitions up to a write that one has archived. That is two
// intervals if a leader has just changed.
func (inv *inventory) usualLogLag() time.Duration {
	for _, b := range inv.recent {
		if b.manifest != nil && b.manifest.LogSeconds > 0 {
			return time.Duration(2*b.manifest.LogSeconds+5) * time.Second
		}
	}
	return MaxLogLag
}

// lossProblem tells the user how to restore a backup and its log up to a time. It names the options of all tools, because a node does
// not know which one has asked.
func lossProblem(cause string, b *cluster.Backup, until cluster.Millis) error {
	options := "(kubectl kv restore: --backup; KVCluster: spec.restore.backup, without ifNoBackup)"
	if until > b.Taken {
		options = "--restore-time " + FormatTime(until) +
			" (kubectl kv restore: --backup and --time; KVCluster: spec.restore.backup and time, without ifNoBackup)"
	}
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: fmt.Sprintf(
		"%s. To accept the loss of any writes after %s, restore with --restore-backup %s/%s %s",
		cause, FormatTime(max(until, b.Taken)), b.ClusterID, b.Name, options)}
}

// SuggestFallback adds the best other recovery point to an error from restoring m up to until. A search reads only sizes and indexes,
// so a restore can be the first to find damage.
func SuggestFallback(ctx context.Context, b bucket.Bucket, m *Manifest, until cluster.Millis, err error) error {
	damage, ok := errors.AsType[*DamageError](err)
	if !ok {
		return err
	}
	if damage.LogIntactTo != 0 {
		same := &cluster.Backup{ClusterID: m.ClusterID, Name: m.Name, Taken: m.Taken}
		return lossProblem("the archived log has a gap, because an object is missing or corrupt", same, damage.LogIntactTo)
	}
	backups, listErr := List(ctx, b, m.ClusterID)
	i := slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete && b.Damage == "" && b.Taken < m.Taken })
	if listErr != nil || i < 0 {
		return err
	}
	cause := fmt.Sprintf("backup %s is damaged: %s", m.Name, damage.Cause)
	return lossProblem(cause, &backups[i], min(backups[i].RestorableTo, max(until, m.Taken)))
}
