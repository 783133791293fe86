package backup

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// The log of one partition is dated an hour ahead, and the archive has ended long before that time.
func TestLatestDataIncludesMisdatedEntries(t *testing.T) {
	right, wrong := newBank(t), newBank(t)
	wrong.skew[2] = cluster.Millis(time.Hour.Milliseconds())
	for _, b := range []*bank{right, wrong} {
		require.NoError(t, b.location.Delete(t.Context(), backupDir(clusterA, b.m.Name)+manifestFile))
		require.NoError(t, b.m.Save(t.Context(), b.location)) // with its time
		b.run(rand.New(rand.NewPCG(1, 2)), 140)
	}
	for end := right.now - 60; end <= right.now; end += 5 {
		right.archive(end)
		wrong.archive(end)
		found, _, err := Find(t.Context(), wrong.location, cluster.RestoreRequest{})
		require.NoError(t, err)
		wrong.archive(wrong.now) // all nodes must restore the same data, although the archive grows
		want, _ := right.balances(end)
		got, total := wrong.balancesAt(&found.Restore)
		require.Zero(t, total)
		require.Equal(t, want, got)
	}
}

func TestRestoreToATimeFailsAtMisdatedEntries(t *testing.T) {
	c := newTestCluster(t, openDirBucket(t, t.TempDir()))
	c.backUp("first")
	archive := func() cluster.Millis {
		c.archive("n1", 0, 1, 0)
		c.archive("n2", 1, 1, 0)
		return at(c.now)
	}
	c.write(10)
	before := archive()
	c.now = c.now.Add(time.Hour)
	c.write(10)
	c.now = c.now.Add(-time.Hour)
	during := archive()

	c.requireRestoresAt(before)
	point, err := At(t.Context(), c.location, during, t.TempDir(), clusterA)
	require.NoError(t, err)
	_, err = point.Store(t.Context(), 0)
	require.ErrorContains(t, err, "Choose a time up to "+formatTime(before))
}
