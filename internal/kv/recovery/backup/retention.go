package backup

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// incompleteRetention is how long an incomplete backup is kept, since it may still be in progress.
const incompleteRetention = 24 * time.Hour

// Expired returns the backups that the retention settings allow to be deleted. backups must be sorted newest first, as
// List returns them. The newest restorable backup never expires.
func Expired(backups []cluster.Backup, settings cluster.Backups, now time.Time) []cluster.Backup {
	var old []cluster.Backup
	complete := 0 // number of newer restorable backups
	for _, b := range backups {
		age := now.Sub(time.UnixMilli(int64(b.Taken)))
		switch {
		case b.Incomplete:
			if age > incompleteRetention {
				old = append(old, b)
			}
		case settings.KeepDays > 0 && age > time.Duration(settings.KeepDays)*24*time.Hour && complete >= max(1, settings.KeepAtLeast):
			old = append(old, b)
		case b.Damage == "":
			complete++
		}
	}
	return old
}
