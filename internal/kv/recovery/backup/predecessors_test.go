package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

func TestAReplacementExpiresTheBackupsOfItsPredecessors(t *testing.T) {
	const now = 100 // hours; backups are kept for 24
	own := []backupSpec{{"new", "shop", "a", now - 2}, {"new", "shop", "a", now - 1}}
	for name, test := range map[string]struct {
		others  []backupSpec
		atLeast int
		want    map[string]int // the backups that remain; each has one log object
	}{
		"all":          {[]backupSpec{{"a", "shop", "", 0}, {"a", "shop", "", 5}}, 2, nil},
		"only old":     {[]backupSpec{{"a", "shop", "", 0}, {"a", "shop", "", now - 5}}, 2, map[string]int{"a": 1}},
		"at least":     {[]backupSpec{{"a", "shop", "", 0}, {"a", "shop", "", 5}}, 3, map[string]int{"a": 1}},
		"all branches": {[]backupSpec{{"x", "shop", "", 0}, {"y", "shop", "x", 5}, {"a", "shop", "x", 9}}, 2, nil},
		"unrelated":    {[]backupSpec{{"x", "shop", "", 0}, {"a", "shop", "", 5}}, 2, map[string]int{"x": 1}},
		"another name": {[]backupSpec{{"a", "blog", "", 0}}, 2, map[string]int{"a": 1}},
		"running":      {[]backupSpec{{"a", "shop", "", 0}, {"a", "shop", "", now}}, 2, map[string]int{"a": 2}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(day.Add(now * time.Hour)))
				b := saveAll(t, append(test.others, own...)...)
				for _, one := range test.others {
					require.NoError(t, b.Create(t.Context(), logName(one.id, "n1", day.Add(time.Duration(one.hour)*time.Hour)), nil))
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
					require.NoError(t, b.List(t.Context(), one.id+"/", func(bucket.Object) error { objects++; return nil }))
					require.Equal(t, 4*test.want[one.id], objects, "a manifest, two snapshots and a log object for each backup of %s", one.id)
				}
			})
		})
	}
}

func TestACopyInAnotherDirectoryExpiresNothing(t *testing.T) {
	original := []cluster.BackupSource{{ClusterID: "a", Identity: identityOf("h:/a/data"), Oldest: at(day)}}
	for name, want := range map[string][]string{"h:/a/data": {"a"}, "h:/b/data": nil, "i:/a/data": nil, "=data": nil} {
		r := replacement{
			restoredFrom: "a", settings: cluster.Backups{Identity: identityOf(name), KeepDays: 1},
			backups: []cluster.Backup{{Taken: at(day.AddDate(0, 0, 5))}},
		}
		require.Equal(t, want, r.expiring(original, day.AddDate(0, 0, 6)), name)
	}
}
