package backup

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestProgressOfARestoreIncludesTheLog(t *testing.T) {
	c := &counters{testCluster: newTestCluster(t, newMemBucket())}
	c.complete("empty")
	for range 50 {
		c.count(1)
		c.archiveAll()
	}
	found, _, err := Find(t.Context(), c.location, cluster.RestoreRequest{})
	require.NoError(t, err)
	r, err := BeginRestore(t.Context(), c.location, &cluster.Map{ClusterID: "new", Partitions: 1, Restore: &found.Restore}, t.TempDir())
	require.NoError(t, err)
	defer r.Close()

	var downloaded atomic.Uint64
	require.NoError(t, r.ReadLog(t.Context(), allOf(1), func(bytes int) error { downloaded.Add(uint64(bytes)); return nil }))
	require.InEpsilon(t, r.ReadBytes(allOf(1)), downloaded.Load(), 0.1)

	replayed, stop := uint64(0), errors.New("stop")
	_, err = r.Load(t.Context(), allOf(1), func(bytes int) error {
		if replayed += uint64(bytes); replayed > downloaded.Load()/3 {
			return stop
		}
		return nil
	})
	require.ErrorIs(t, err, stop, "the replay reports its progress, and can be interrupted")
}
