package backup

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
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
	newest := newestComplete(backups)
	if newest < 0 {
		return activeSince
	}
	return schedule.Next(timeOf(backups[newest].Taken))
}

// newestComplete returns the index of the newest complete backup, or -1.
func newestComplete(backups []cluster.Backup) int {
	return slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete })
}

// newestIntact returns the index of the newest complete backup with no known damage, or -1.
func newestIntact(backups []cluster.Backup) int {
	return slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete && b.Damage == "" })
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

// toVerify returns the index of the backup that is due for verification, or -1.
func toVerify(settings *cluster.Backups, backups []cluster.Backup, now time.Time) int {
	every, newest := verifyPeriod(settings.Verify), newestIntact(backups)
	if every == 0 || newest < 0 || backups[newest].Verified != 0 {
		return -1
	}
	for _, b := range backups {
		if b.Verified != 0 && now.Sub(timeOf(b.Verified)).Abs() < every {
			return -1
		}
	}
	return newest
}

func timeOf(m cluster.Millis) time.Time { return time.UnixMilli(int64(m)) }
