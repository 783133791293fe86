package manager

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

func TestFailedAttemptKeepsTheBackupOfAnotherManager(t *testing.T) {
	for name, c := range map[string]struct {
		objects map[string]string
		want    int
	}{
		"only this attempt":            {map[string]string{backup.StartMarkerFile: "ours", "a/0": "state"}, 0},
		"restarted by another manager": {map[string]string{backup.StartMarkerFile: "theirs", "a/0": "state", "b/0": "state"}, 3},
		"completed by another manager": {map[string]string{backup.StartMarkerFile: "ours", "b/0": "state", backup.ManifestFile: "{}"}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			b, dir := OpenDirBucket(t, t.TempDir()), backup.Dir("c1", "nightly")
			for object, content := range c.objects {
				require.NoError(t, b.Put(t.Context(), dir+object, strings.NewReader(content)))
			}
			require.NoError(t, deleteFailed(t.Context(), b, "c1", "nightly", []byte("ours")))
			left := 0
			require.NoError(t, b.List(t.Context(), dir, func(bucket.Object) error { left++; return nil }))
			require.Equal(t, c.want, left)
		})
	}
}
