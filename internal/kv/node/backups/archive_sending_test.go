package backups

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSnapshotWaitsForARoundThatBeganAfterIt(t *testing.T) {
	var r sendRequests
	first := r.add(3, 0)
	_, round := r.pending()
	second := r.add(3, 0)
	r.serve(round, 0)
	require.False(t, r.delays(first, 0, time.Minute))
	require.True(t, r.delays(second, 0, time.Minute))
	partitions, _ := r.pending()
	require.Equal(t, []uint32{3}, partitions)
}

func TestOutageOfTheBucketDelaysSnapshotsOnlyOnce(t *testing.T) {
	var r sendRequests
	minute := time.Minute.Nanoseconds()
	first := r.add(1, minute)
	require.True(t, r.delays(first, 2*minute-1, time.Minute))
	require.False(t, r.delays(first, 2*minute, time.Minute))
	require.False(t, r.delays(r.add(2, 2*minute), 2*minute, time.Minute))
	_, round := r.pending()
	r.serve(round, 3*minute)
	require.True(t, r.delays(r.add(2, 9*minute), 9*minute, time.Minute))
}
