package backup_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
)

// The log of one partition is dated an hour ahead, and the archive has ended long before that time.
func TestLatestDataIncludesMisdatedEntries(t *testing.T) {
	right, wrong := newBank(t), newBank(t)
	wrong.skew[2] = cluster.Millis(time.Hour.Milliseconds())
	for _, b := range []*bank{right, wrong} {
		require.NoError(t, b.location.Delete(t.Context(), backup.Dir(ClusterA, b.m.Name)+backup.ManifestFile))
		require.NoError(t, b.m.Save(t.Context(), b.location)) // with its time
		b.run(rand.New(rand.NewPCG(1, 2)), 140)
	}
	for end := right.now - 60; end <= right.now; end += 5 {
		right.archive(end)
		wrong.archive(end)
		found, _, err := backup.Find(t.Context(), wrong.location, cluster.RestoreRequest{})
		require.NoError(t, err)
		wrong.archive(wrong.now) // all nodes must restore the same data, although the archive grows
		want, _ := right.balances(end)
		got, total := wrong.balancesAt(&found.Restore)
		require.Zero(t, total)
		require.Equal(t, want, got)
	}
}

func TestRestoreToATimeFailsAtMisdatedEntries(t *testing.T) {
	c := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	c.BackUp("first")
	archive := func() cluster.Millis {
		c.Archive("n1", 0, 1, 0)
		c.Archive("n2", 1, 1, 0)
		return At(c.Now)
	}
	c.Write(10)
	before := archive()
	c.Now = c.Now.Add(time.Hour)
	c.Write(10)
	c.Now = c.Now.Add(-time.Hour)
	during := archive()

	c.RequireRestoresAt(before)
	point, err := restore.At(t.Context(), c.Location, during, t.TempDir(), ClusterA)
	require.NoError(t, err)
	_, err = point.Store(t.Context(), 0)
	require.ErrorContains(t, err, "Choose a time up to "+backup.FormatTime(before))
}
