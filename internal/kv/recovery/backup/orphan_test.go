package backup_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestLogWithoutABackup(t *testing.T) {
	const empty, refused, loss = "starts empty", "does not start empty", "does not restore a"
	shop := cluster.Identity{Namespace: "web", Name: "shop"}
	own, other := BackupSpec{"a", "shop", "", 0}, BackupSpec{"c", "blog", "", 0}
	blogMarker, err := json.Marshal(backup.StartMarker{Identity: cluster.Identity{Namespace: "web", Name: "blog"}})
	require.NoError(t, err)
	for name, test := range map[string]struct {
		backups  []BackupSpec
		logHours []time.Duration // of the objects of cluster b
		marker   []byte          // of an interrupted backup of cluster b
		want     string
	}{
		"only cluster":                   {nil, []time.Duration{1}, nil, refused},
		"next to another name":           {[]BackupSpec{other}, []time.Duration{1}, nil, refused},
		"successor":                      {[]BackupSpec{own}, []time.Duration{1, 2, 3}, nil, loss},
		"successor with a broken marker": {[]BackupSpec{own}, []time.Duration{1}, []byte("{"), loss},
		"predecessor":                    {[]BackupSpec{own}, []time.Duration{-2, -1}, nil, "a"},
		"ran at the same time":           {[]BackupSpec{own}, []time.Duration{-1, 1, 2}, nil, "a"},
		"other name":                     {[]BackupSpec{own}, []time.Duration{1}, blogMarker, "a"},
		"other name, first start":        {nil, []time.Duration{1}, blogMarker, empty},
		"other names, first start":       {[]BackupSpec{other}, []time.Duration{1}, blogMarker, empty},
		"replaced under another name":    {[]BackupSpec{{"c", "blog", "b", 2}}, []time.Duration{1}, nil, empty},
		"copied while it ran":            {[]BackupSpec{{"c", "trial", "b", 2}}, []time.Duration{1, 3}, nil, refused},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, b := t.Context(), SaveAll(t, test.backups...)
			for _, hour := range test.logHours {
				require.NoError(t, b.Create(ctx, backup.LogName("b", "n1", Day.Add(hour*time.Hour)), nil))
			}
			if test.marker != nil {
				require.NoError(t, b.Create(ctx, backup.Dir("b", "first")+backup.StartMarkerFile, test.marker))
			}
			req := cluster.RestoreRequest{Cluster: "shop", As: shop, IfExists: true}
			found, _, err := backup.Find(ctx, b, req)
			want := test.want
			switch want {
			case refused:
				require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
				require.ErrorContains(t, err, "To start empty instead, delete b/log/")
				for _, hour := range test.logHours {
					require.NoError(t, b.Delete(ctx, backup.LogName("b", "n1", Day.Add(hour*time.Hour))))
				}
				found, _, err = backup.Find(ctx, b, req)
				want = empty
			case loss:
				req.Backup, want = suggestedBy(t, err).Backup, "a"
				found, _, err = backup.Find(ctx, b, req)
			}
			require.NoError(t, err)
			if require.Equal(t, want == empty, found.None); !found.None {
				require.Equal(t, want, found.Backup.ClusterID)
			}
		})
	}
}
