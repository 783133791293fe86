package doctor

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// These thresholds match the alerts RingkvBackupTooOld and RingkvBackupNotVerified.
const (
	maxBackupAge     = 26 * time.Hour
	maxUnverifiedAge = 9 * 24 * time.Hour
)

// checkBackups reports anything that would prevent restoring the cluster from a backup.
func (ch *checker) checkBackups() {
	if role := ch.o.Standby(); role != nil && role.Role != cluster.Primary {
		return // only the primary takes backups
	}
	s := ch.o.Backups
	switch {
	case s == nil, s.Problem != nil && s.Problem.Reason.IsHold(): // see checkOrigin
		return
	case s.Settings.Location.URL == "":
		if len(ch.remotelyReachable()) > 0 { // not just a local trial cluster
			ch.note(health.BackupsDisabled,
				"backups are not configured: replication does not protect against a mistaken command or a deleted namespace")
		}
		return
	}
	until := target.DescribeRestorable(s, ch.o.At)
	if p := s.Problem; p != nil {
		ch.addFrom(health.Backups, string(p.Reason), "%s: %s; %s", p.Reason, p.Message, until)
	}
	if warning := s.EarlierBackups(); warning != "" && !ch.o.IgnoresEarlierBackups {
		ch.problem(health.EarlierBackupsFound, "%s", warning)
	}
	ch.checkFirstBackup()
	ch.checkBackupAge()
	ch.checkOldLog()
	for _, b := range s.Backups {
		if b.Damage != "" {
			ch.addFrom(health.Backups, string(cluster.BackupDamaged), "backup %s is damaged: %s; %s", b.Name, b.Damage, until)
			break // report only the newest
		}
	}
}

// checkFirstBackup reports a location without a complete backup, unless another finding gives the cause.
func (ch *checker) checkFirstBackup() {
	s := ch.o.Backups
	isComplete := func(b cluster.Backup) bool { return !b.Incomplete }
	switch {
	case s.Problem != nil, target.CheckListed(s) != nil, slices.ContainsFunc(s.Backups, isComplete):
	case s.Running != nil, s.Next != 0:
		ch.note(health.FirstBackupPending, "%s has no backup of this cluster until the first one is complete", s.Settings.Location.URL)
	default:
		ch.problem(health.BackupDue, "%s has no backup of this cluster, and none is scheduled", s.Settings.Location.URL)
	}
}

// checkOldLog reports the latest period between two backups that cannot be restored. Damage to the log after the newest backup is a
// problem, which the backup manager reports.
func (ch *checker) checkOldLog() {
	var next cluster.Millis
	for _, b := range ch.o.Backups.Backups {
		if b.Incomplete || b.Damage != "" {
			continue
		}
		if b.LogDamage != "" && next != 0 {
			ch.note(health.OldLogDamaged, "times between %s and %s cannot be restored: %s",
				target.FormatTime(b.RestorableTo, ch.o.At), target.FormatTime(next, ch.o.At), b.LogDamage)
			return
		}
		next = b.Taken
	}
}

// checkBackupAge reports when the last backup or verification is old. These are notes rather than problems, because the
// acceptable age depends on the deployment. The backup manager itself reports a missed schedule.
func (ch *checker) checkBackupAge() {
	s := ch.o.Backups
	newest := target.NewestBackup(s)
	if newest == nil {
		return
	}
	since := func(m cluster.Millis) time.Duration { return ch.o.At.Sub(time.UnixMilli(int64(m))) }
	if until := max(newest.Taken, newest.RestorableTo); since(until) > maxBackupAge {
		ch.note(health.BackupDue, "writes since %s are not in any backup", target.FormatTime(until, ch.o.At))
	}
	var verified cluster.Millis
	for _, b := range s.Backups {
		verified = max(verified, b.Verified)
	}
	if verified > 0 && since(verified) > maxUnverifiedAge {
		ch.note(health.VerificationDue, "no backup has been verified since %s", target.FormatTime(verified, ch.o.At))
	}
}
