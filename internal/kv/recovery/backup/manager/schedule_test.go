package manager

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestManagerScheduleAndStatus(t *testing.T) {
	three := time.Date(2026, 12, 23, 3, 0, 0, 0, time.UTC)
	hours := func(n int) time.Time { return three.Add(time.Duration(n) * time.Hour) }
	complete := func(name string, taken time.Time) cluster.Backup {
		return cluster.Backup{Name: name, Taken: cluster.MillisOf(taken), RestorableTo: cluster.MillisOf(taken)}
	}
	damaged := complete("damaged", hours(0))
	damaged.Damage = "a state is missing"
	verified := complete("verified", hours(-24))
	verified.Verified = cluster.MillisOf(hours(-23))
	child := cluster.Backup{Name: "half", Taken: cluster.MillisOf(hours(1)), Incomplete: true}
	logged := complete("logged", hours(0))
	logged.RestorableTo = cluster.MillisOf(hours(2))

	for _, c := range []struct {
		name    string
		backups []cluster.Backup // the newest first
		log     int
		now     time.Time
		next    time.Time
		verify  int
		reason  cluster.BackupReason
	}{
		{"first backup starts immediately", nil, 0, hours(0), hours(-1), -1, ""},
		{"incomplete backup does not count", []cluster.Backup{child}, 0, hours(0), hours(-1), -1, ""},
		{"new backup is verified", []cluster.Backup{complete("b", hours(0))}, 0, hours(1), hours(24), 0, ""},
		{"another backup was verified recently", []cluster.Backup{complete("b", hours(0)), verified}, 0, hours(1), hours(24), -1, ""},
		{"last verification was a week ago", []cluster.Backup{complete("b", hours(145)), verified}, 0, hours(146), hours(168), 0, ""},
		{"missed", []cluster.Backup{verified}, 0, hours(2), hours(0), -1, cluster.BackupMissed},
		{"damaged", []cluster.Backup{damaged, verified}, 0, hours(1), hours(24), -1, cluster.BackupDamaged},
		{"the log is archived", []cluster.Backup{logged}, 10, hours(2).Add(time.Minute), hours(24), 0, ""},
		{"the log is late", []cluster.Backup{logged}, 10, hours(2).Add(4 * time.Minute), hours(24), 0, cluster.BackupLogBehind},
	} {
		t.Run(c.name, func(t *testing.T) {
			settings := cluster.Backups{Schedule: "0 3 * * *", Verify: cluster.VerifyWeekly, LogSeconds: c.log}
			o := &activeManager{settings: settings, backups: c.backups, lastRefresh: c.now, since: hours(-1)}
			require.Equal(t, c.next.UTC(), nextBackup(&settings, c.backups, o.since).UTC())
			require.Equal(t, c.verify, toVerify(&settings, c.backups, c.now))
			s := o.status()
			if c.reason == "" {
				require.Nil(t, s.Problem)
				return
			}
			require.NotNil(t, s.Problem)
			require.Equal(t, c.reason, s.Problem.Reason, s.Problem.Message)
		})
	}
	require.Zero(t, nextBackup(&cluster.Backups{}, nil, three), "without a schedule")
}
