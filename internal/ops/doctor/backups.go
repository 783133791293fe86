package doctor

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// These thresholds match the alerts RingkvBackupTooOld and RingkvBackupNotVerified.
const (
	maxBackupAge     = 26 * time.Hour
	maxUnverifiedAge = 9 * 24 * time.Hour
)

// checkBackups reports anything that would prevent restoring the cluster from a backup.
func (e *checker) checkBackups() {
	s := e.o.Backups
	switch {
	case s == nil:
		return
	case s.Settings.Place.URL == "":
		if e.isRemotelyReachable() { // not just a local trial cluster
			e.note("https://github.com/ringkv/ringkv/blob/main/docs/operate/backup.md#enable-backups",
				"backups are not configured: replication does not protect against a mistaken command or a deleted namespace")
		}
		return
	}
	until := target.DescribeRestorable(s, e.o.At)
	if p := s.Problem; p != nil {
		e.problem(e.adviceFor(string(p.Reason)), "%s: %s; %s", p.Reason, p.Message, until)
	}
	if warning := s.EarlierBackups(); warning != "" && !e.o.IgnoresEarlierBackups {
		e.problem(e.adviceFor("EarlierBackupsFound"), "%s", warning)
	}
	e.checkBackupAge()
	for _, b := range s.Backups {
		if b.Damage != "" {
			e.problem(e.adviceFor("BackupDamaged"), "backup %s is damaged: %s; %s", b.Name, b.Damage, until)
			break // report only the newest
		}
	}
}

// checkBackupAge reports when the last backup or verification is old. These are notes rather than problems, because the
// acceptable age depends on the deployment. The backup manager itself reports a missed schedule.
func (e *checker) checkBackupAge() {
	s := e.o.Backups
	newest := target.NewestBackup(s)
	if newest == nil {
		return
	}
	since := func(m cluster.Millis) time.Duration { return e.o.At.Sub(time.UnixMilli(int64(m))) }
	if until := max(newest.Taken, newest.RestorableTo); since(until) > maxBackupAge {
		e.note("PROGRAM backup now", "writes since %s are not in any backup", target.FormatTime(until, e.o.At))
	}
	var verified cluster.Millis
	for _, b := range s.Backups {
		verified = max(verified, b.Verified)
	}
	if verified > 0 && since(verified) > maxUnverifiedAge {
		e.note("PROGRAM backup verify latest", "no backup has been verified since %s", target.FormatTime(verified, e.o.At))
	}
}
