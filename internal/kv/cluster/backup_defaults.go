package cluster

import "cmp"

// The settings that a backup location alone stands for. The schema of a KVCluster repeats them, and a test compares the two.
const (
	DefaultBackupSchedule    = "0 3 * * *"
	DefaultBackupLogSeconds  = 10
	DefaultBackupVerify      = VerifyWeekly
	DefaultBackupKeepAtLeast = 3
)

// WithDefaults returns the settings with a schedule, log archiving and verification, where they have none. It does not change the
// retention period. Settings without a location are returned unchanged.
func (b Backups) WithDefaults() Backups {
	if b.Location.URL == "" {
		return b
	}
	b.Schedule = cmp.Or(b.Schedule, DefaultBackupSchedule)
	b.LogSeconds = cmp.Or(b.LogSeconds, DefaultBackupLogSeconds)
	b.Verify = cmp.Or(b.Verify, DefaultBackupVerify)
	b.KeepAtLeast = cmp.Or(b.KeepAtLeast, DefaultBackupKeepAtLeast)
	return b
}
