package replica

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// The writes were routed before a merge, and the next split restores the split count that they carry.
func TestSplitDoesNotReviveTheSuccessorOfAMisroutedWrite(t *testing.T) {
	s := newHarness(t)
	s.lead()
	pause := s.pauseWrites("fill the queue")
	first, second := s.submit("SET", "b", strings.Repeat("v", maxBatchBytes)), s.submit("SET", "b", "v")
	first.Call.Extent, second.Call.Extent = 1, 1
	pause.frozen.Release()
	s.r.ResumeWrites("fill the queue", func(error) {})
	s.r.proposeQueued() // the first write fills the batch
	s.requireOutcome(NotExecuted, first)

	require.NoError(t, s.r.Split(&cluster.SplitPartition{Into: 1}))
	for range 3 {
		s.sync()
		s.ack(2)
	}
	require.EqualValues(t, 1, s.r.shape.Extent)
	s.requireOutcome(NotExecuted, second)
}

func TestParentKeepsItsLogUntilTheChildHasASnapshot(t *testing.T) {
	s := newHarness(t)
	s.lead()
	require.NoError(t, s.r.Split(&cluster.SplitPartition{Into: 1}))
	s.sync()
	s.ack(2)
	require.True(t, s.r.HasPendingChildren())

	s.r.Compact()
	s.r.Tick()
	s.stabilize()
	require.False(t, s.r.HasSnapshotFile(), "only the parent's log has the child's state")

	s.r.ReleaseChild(1)
	s.r.Tick()
	s.stabilize()
	require.True(t, s.r.HasSnapshotFile())
}
