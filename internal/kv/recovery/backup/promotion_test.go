package backup_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

// Cluster b takes over from cluster a in hour 1.
func TestDefaultRestoreOfAFormerPrimary(t *testing.T) {
	before, after := BackupSpec{"a", "east", "", 0}, BackupSpec{"a", "east", "", 3}
	for name, test := range map[string]struct {
		backups           []BackupSpec
		failover, refused bool
	}{
		"failover":                        {[]BackupSpec{before, {"b", "west", "a", 2}}, true, true},
		"failover to another location":    {[]BackupSpec{before}, true, true},
		"backup after a failover":         {[]BackupSpec{after, {"b", "west", "a", 2}}, true, true},
		"switchover to another location":  {[]BackupSpec{before}, false, true},
		"backup during a switchover":      {[]BackupSpec{after, {"b", "west", "a", 4}}, false, true},
		"switched back":                   {[]BackupSpec{after, {"b", "west", "a", 2}}, false, false},
		"switched back, another location": {[]BackupSpec{after}, false, false},
	} {
		for _, object := range []string{backup.TimelineObject, "/standby/timeline-2.json"} {
			t.Run(name+object, func(t *testing.T) {
				b := SaveAll(t, test.backups...)
				timeline := fmt.Appendf(nil, `{"number":2,"primary":"b","failover":%t,"fork":{"time":%d}}`, test.failover, At(Day.Add(time.Hour)))
				require.NoError(t, b.Create(t.Context(), "a"+object, timeline))
				for _, req := range []cluster.RestoreRequest{{Cluster: "east", IfExists: true}, {Cluster: "a"}} {
					found, _, err := backup.Find(t.Context(), b, req)
					if test.refused {
						require.ErrorContains(t, err, "cluster b has taken over")
						req.Backup = suggestedBy(t, err).Backup
						found, _, err = backup.Find(t.Context(), b, req)
					}
					require.NoError(t, err)
					require.Equal(t, "a", found.Backup.ClusterID)
				}
			})
		}
	}
}

// Cluster b takes over in hour 1, and is superseded in hour 2, but runs until hour 4.
func TestDefaultRestoreOfAPrimaryThatHasFailedBack(t *testing.T) {
	for want, own := range map[string]BackupSpec{"": {"a", "east", "", 3}, "no backup since it became the primary": {"a", "east", "", 0}} {
		b := SaveAll(t, own, BackupSpec{"b", "west", "a", 4})
		const timeline = `{"number":%d,"primary":%q,"failover":%t,"fork":{"time":%d}}`
		require.NoError(t, b.Create(t.Context(), "a"+backup.TimelineObject, fmt.Appendf(nil, timeline, 2, "b", false, At(Day.Add(time.Hour)))))
		require.NoError(t, b.Create(t.Context(), "b"+backup.TimelineObject, fmt.Appendf(nil, timeline, 3, "a", true, At(Day.Add(2*time.Hour)))))
		_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{Cluster: "b"})
		require.ErrorContains(t, err, "cluster a has taken over")
		if _, _, err = backup.Find(t.Context(), b, cluster.RestoreRequest{Cluster: "a"}); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}
