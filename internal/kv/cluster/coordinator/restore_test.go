package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

func restoreSpec() coordinator.Spec {
	spec := smallSpec()
	spec.Restore = &cluster.Restore{
		Location: cluster.BackupLocation{URL: "s3://backups/shop"}, Backup: "c0/before-release", Keys: 1 << 20, Bytes: 1 << 30,
	}
	return spec
}

func TestStoryRestore(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.c.RestoreSteps = 5
	s.section("restore into three nodes; one node's version is too old")
	s.setSpec(3, makeSlots(3)...)
	s.c.SetVersion("n2", formats.Minimum-1, 0)
	s.pass()
	s.summarize()
	s.section("that node is upgraded")
	s.c.SetVersion("n2", formats.Latest, 0)
	for range 3 {
		s.pass()
		s.summarize()
	}
	s.section("the bucket rejects one node, and the restore is removed from the spec")
	s.c.SetRestoreProblem("n1", &cluster.BackupProblem{
		Reason: cluster.BackupCredentialsRefused, Message: "the credentials for s3://backups/shop were refused",
	})
	s.spec.Restore = nil
	s.setSpec(3, makeSlots(3)...)
	for range 5 {
		s.pass()
	}
	s.summarize()
	s.section("the bucket accepts the node")
	s.c.SetRestoreProblem("n1", nil)
	s.converge()
}

func TestStoryRestoreOntoAVolumeThatIsReplaced(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.c.RestoreSteps = 3
	s.section("restore into three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.pass()
	s.pass()
	s.section("n2 loses its volume; the spec no longer has a restore")
	s.c.LoseVolume("n2")
	s.spec.Restore = nil
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	record, err := s.store.Load(t.Context())
	require.NoError(t, err)
	require.Equal(t, "c0/before-release", record.Map.Restore.Backup)
}

func TestStoryRestoreWithoutRoom(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.spec.Restore.Bytes = 11 << 30
	s.section("three nodes of 10 GiB, three replicas of 11 GiB")
	s.setSpec(3, makeSlots(3)...)
	s.pass()
	s.summarize()
	s.section("scale to the suggested number of nodes")
	s.setSpec(3, makeSlots(4)...)
	s.converge()
}

// TestNoNodeServesBeforeRestoreFinishes crashes the coordinator at each step of a restore.
func TestNoNodeServesBeforeRestoreFinishes(t *testing.T) {
	for crash := range 12 {
		w := newHarness(t, restoreSpec())
		w.c.RestoreSteps = 2
		w.setSpec(3, makeSlots(3)...)
		w.crashIn, w.crashBefore = crash/2, crash%2 == 0
		for range 30 {
			w.pass()
			served := 0
			for _, slot := range w.spec.MemberSlots {
				if w.c.Serves(slot.Name) {
					served++
				}
			}
			if served > 0 {
				record, err := w.store.Load(t.Context())
				require.NoError(t, err)
				require.True(t, record.Map.Restore.Finished)
			}
		}
		w.runUntilConverged(100)
		w.requireConverged()
		for _, slot := range w.spec.MemberSlots {
			require.True(t, w.c.Serves(slot.Name))
		}
	}
}

func TestDivergentRestoreIsNotServed(t *testing.T) {
	w := newHarness(t, restoreSpec())
	w.setSpec(3, makeSlots(3)...)
	w.c.RestoreDifferentData("n1")
	for range 10 {
		w.pass()
	}
	require.Equal(t, coordinator.ReasonCopiesDiffer, w.last.Blocked[0].Reason)
	require.False(t, w.last.Initialized)
	require.False(t, w.c.Serves("n0"))
}

func TestVolumeLostDuringRestoreIsReported(t *testing.T) {
	w := newHarness(t, restoreSpec())
	w.c.RestoreSteps = 1
	w.setSpec(1, makeSlots(2)...)
	w.pass()
	w.c.SetRestoreProblem("n1", &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "the bucket is unreachable"})
	for range 4 {
		w.pass()
	}
	w.c.LoseVolume("n1")
	for range 4 {
		w.pass()
	}
	require.Equal(t, coordinator.ReasonDataLost, w.last.Blocked[0].Reason)
	require.False(t, w.c.Serves("n0"))
}
