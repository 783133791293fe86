package manager

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// nextBackup returns when the next scheduled backup is due, which may be in the past. The first backup is due at
// activeSince, so that a new cluster is protected immediately. backups must be sorted newest first. The result is zero
// if there is no schedule; schedules are validated when they are set.
func nextBackup(settings *cluster.Backups, backups []cluster.Backup, activeSince time.Time) time.Time {
	if settings.Schedule == "" {
		return time.Time{}
	}
	schedule, err := cluster.ParseSchedule(settings.Schedule)
	if err != nil {
		return time.Time{}
	}
	newest := backup.NewestComplete(backups)
	if newest < 0 {
		return activeSince
	}
	return schedule.Next(backup.TimeOf(backups[newest].Taken))
}

// toVerify returns the index of the backup that is due for verification, or -1.
func toVerify(settings *cluster.Backups, backups []cluster.Backup, now time.Time) int {
	every, newest := verifyPeriod(settings.Verify), backup.NewestIntact(backups)
	if every == 0 || newest < 0 || backups[newest].Verified != 0 {
		return -1
	}
	for _, b := range backups {
		if b.Verified != 0 && now.Sub(backup.TimeOf(b.Verified)).Abs() < every {
			return -1
		}
	}
	return newest
}

// verifyPeriod returns the time between verifications, or 0 if they are disabled.
func verifyPeriod(interval cluster.VerifyInterval) time.Duration {
	const day = 24 * time.Hour
	switch interval {
	case cluster.VerifyDaily:
		return day
	case cluster.VerifyWeekly:
		return 7 * day
	case cluster.VerifyMonthly:
		return 30 * day
	default:
		return 0
	}
}
