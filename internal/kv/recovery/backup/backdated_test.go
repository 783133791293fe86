package backup_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
)

func TestRestoreRefusesTimesThatBackdatedWritesMayFollow(t *testing.T) {
	// The first write is at second 10. The second one is dated the same, and is archived at second 60.
	for name, test := range map[string]struct {
		completeAt int    // when the first is archived
		seq        uint64 // of the second; the first has 7
		isRefused  bool
	}{
		"after an idle period":             {completeAt: 20, seq: 8, isRefused: true},
		"after a restart":                  {completeAt: 10, seq: 1, isRefused: true},
		"two writes in one millisecond":    {completeAt: 10, seq: 8},
		"the entry of a recovery, instead": {completeAt: 20, seq: 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := NewCluster(t, OpenDirBucket(t, t.TempDir()))
			m := c.BackUp("first")
			second := func(n int) time.Time { return Day.Add(time.Duration(n) * time.Second) }
			write := func(seq uint64) {
				header := batch.AppendHeader(nil, 1, seq, second(10).UnixMilli())
				c.Batches[0] = append(c.Batches[0], batch.AppendCommand(header, [][]byte{[]byte("INCR"), []byte("n")}))
			}
			archiveAt := func(n int, first uint64) {
				c.Now = second(n)
				c.Archive("n1", 0, first, 0)
				c.Archive("n2", 1, 1, 0)
			}
			restoreTo := func(n int) error {
				_, err := restore.OpenPointInTime(c.Location, m, cluster.MillisOf(second(n)), t.TempDir()).Store(t.Context(), 0)
				return err
			}
			write(7)
			archiveAt(test.completeAt, 1)
			write(test.seq)
			archiveAt(60, 2)
			archiveAt(70, 3)

			for _, n := range []int{9, 60, 70} {
				require.NoError(t, restoreTo(n), "at second %d", n)
			}
			for _, n := range []int{10, 59} {
				if err := restoreTo(n); test.isRefused {
					require.ErrorContains(t, err, "a clock was behind")
					require.ErrorContains(t, err, "from "+backup.FormatTime(cluster.MillisOf(second(60)))+" on")
				} else {
					require.NoError(t, err)
				}
			}
		})
	}
}
