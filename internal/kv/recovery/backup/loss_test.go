package backup_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestRestoreRefusesIfTheClusterOutlivedItsLog(t *testing.T) {
	for name, test := range map[string]struct {
		verified                                  int // seconds after the backup
		archiving, log, earlier, summary, refused bool
	}{
		"no log":                   {verified: 51, archiving: true, refused: true},
		"no log between backups":   {earlier: true, refused: true},
		"only a summary":           {summary: true, refused: true},
		"no log for ten minutes":   {verified: 600, archiving: true, log: true, refused: true},
		"before the first upload":  {verified: 5, archiving: true},
		"idle":                     {verified: 90, archiving: true, log: true},
		"archiving was turned off": {verified: 600, log: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, b := t.Context(), NewMemBucket()
			c := NewCluster(t, b)
			backUp := func(name string) {
				c.Write(60)
				m := c.BackUp(name)
				m.LogSeconds = 10
				require.NoError(t, b.Delete(ctx, backup.Dir(ClusterA, name)+backup.ManifestFile))
				require.NoError(t, m.Save(ctx, b))
			}
			if test.earlier {
				backUp("earlier")
			}
			backUp("last")
			record := fmt.Sprintf(`{"at":%d,"archiving":%t}`, At(c.Now)+cluster.Millis(1000*test.verified), test.archiving)
			require.NoError(t, b.Put(ctx, backup.Dir(ClusterA, "last")+backup.VerifiedFile, strings.NewReader(record)))
			if test.log {
				c.Archive("n1", 0, 1, 0)
				c.Archive("n2", 1, 1, 0)
			}
			if test.summary {
				require.NoError(t, backup.SaveEmptySummary(ctx, b, ClusterA, At(c.Now)))
			}
			if _, _, err := backup.Find(ctx, b, cluster.RestoreRequest{}); test.refused {
				require.ErrorContains(t, err, "--restore-backup "+ClusterA+"/last")
			} else {
				require.NoError(t, err)
			}
			_, _, err := backup.Find(ctx, b, cluster.RestoreRequest{Backup: "last"})
			require.NoError(t, err)
		})
	}
}
