package manager

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

func TestAReplacementExpiresTheBackupsOfItsPredecessors(t *testing.T) {
	const now = 100 // hours; backups are kept for 24
	own := []BackupSpec{{"new", "shop", "a", now - 2}, {"new", "shop", "a", now - 1}}
	for name, test := range map[string]struct {
		others  []BackupSpec
		atLeast int
		want    map[string]int // the backups that remain; each has one log object
	}{
		"all":          {[]BackupSpec{{"a", "shop", "", 0}, {"a", "shop", "", 5}}, 2, nil},
		"only old":     {[]BackupSpec{{"a", "shop", "", 0}, {"a", "shop", "", now - 5}}, 2, map[string]int{"a": 1}},
		"at least":     {[]BackupSpec{{"a", "shop", "", 0}, {"a", "shop", "", 5}}, 3, map[string]int{"a": 1}},
		"all branches": {[]BackupSpec{{"x", "shop", "", 0}, {"y", "shop", "x", 5}, {"a", "shop", "x", 9}}, 2, nil},
		"unrelated":    {[]BackupSpec{{"x", "shop", "", 0}, {"a", "shop", "", 5}}, 2, map[string]int{"x": 1}},
		"another name": {[]BackupSpec{{"a", "blog", "", 0}}, 2, map[string]int{"a": 1}},
		"running":      {[]BackupSpec{{"a", "shop", "", 0}, {"a", "shop", "", now}}, 2, map[string]int{"a": 2}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(Day.Add(now * time.Hour)))
				b := SaveAll(t, append(test.others, own...)...)
				for _, one := range test.others {
					require.NoError(t, b.Create(t.Context(), backup.LogName(one.ID, "n1", Day.Add(time.Duration(one.Hour)*time.Hour)), nil))
				}
				m := &cluster.Map{ClusterID: "new", Restore: &cluster.Restore{Backup: "a/any", Finished: true}}
				m.Settings.Backups = cluster.Backups{
					Location: cluster.BackupLocation{URL: "s3://b"}, Identity: cluster.Identity{Namespace: "web", Name: "shop"},
					KeepDays: 1, KeepAtLeast: test.atLeast,
				}
				active := newTestManager(b, m).syncActive()
				defer active.cancel()
				active.tick(t.Context())
				active.tasks.Wait()

				require.Len(t, active.status().Backups, len(own))
				require.Len(t, active.status().Others, len(test.want))
				for _, one := range test.others {
					objects := 0
					require.NoError(t, b.List(t.Context(), one.ID+"/", func(bucket.Object) error { objects++; return nil }))
					require.Equal(t, 4*test.want[one.ID], objects, "a manifest, two snapshots and a log object for each backup of %s", one.ID)
				}
			})
		})
	}
}
