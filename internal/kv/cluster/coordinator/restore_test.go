package coordinator_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func restoreSpec() coordinator.Spec {
	spec := smallSpec()
	spec.Restore = &cluster.Restore{
		Location: cluster.BackupLocation{URL: "s3://backups/shop"}, Backup: "c0/before-release", Keys: 1 << 20, Bytes: 1 << 30,
	}
	return spec
}

func (h *harness) enableRestore(nodes int) {
	for i := range nodes {
		h.c.SetRestore(fmt.Sprintf("n%d", i), 1, nil)
	}
}

func TestStoryRestore(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.c.RestoreSteps = 5
	s.section("restore into three nodes; one node's version does not support restores")
	s.setSpec(3, makeSlots(3)...)
	s.enableRestore(2)
	s.pass()
	s.summarize()
	s.section("that node is upgraded")
	s.enableRestore(3)
	for range 3 {
		s.pass()
		s.summarize()
	}
	s.section("the bucket rejects one node, and the restore is removed from the spec")
	s.c.SetRestore("n1", 1, &cluster.BackupProblem{
		Reason: cluster.BackupCredentialsRefused, Message: "the credentials for s3://backups/shop were refused",
	})
	s.spec.Restore = nil
	s.setSpec(3, makeSlots(3)...)
	for range 5 {
		s.pass()
	}
	s.summarize()
	s.section("the bucket accepts the node")
	s.enableRestore(3)
	s.converge()
}

func TestStoryRestoreOntoAVolumeThatIsReplaced(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.c.RestoreSteps = 3
	s.section("restore into three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.enableRestore(3)
	s.pass()
	s.pass()
	s.section("n2 loses its volume; the spec no longer has a restore")
	s.c.LoseVolume("n2")
	s.enableRestore(3)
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
	s.enableRestore(3)
	s.pass()
	s.summarize()
	s.section("scale to the suggested number of nodes")
	s.setSpec(3, makeSlots(4)...)
	s.enableRestore(4)
	s.converge()
}

// TestNoNodeServesBeforeRestoreFinishes crashes the coordinator at each step of a restore.
func TestNoNodeServesBeforeRestoreFinishes(t *testing.T) {
	for crash := range 12 {
		w := newHarness(t, restoreSpec())
		w.c.RestoreSteps = 2
		w.setSpec(3, makeSlots(3)...)
		w.enableRestore(3)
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
	w.enableRestore(3)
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
	w.enableRestore(2)
	w.pass()
	w.c.SetRestore("n1", 1, &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "the bucket is unreachable"})
	for range 4 {
		w.pass()
	}
	w.c.LoseVolume("n1")
	w.enableRestore(2)
	for range 4 {
		w.pass()
	}
	require.Equal(t, coordinator.ReasonDataLost, w.last.Blocked[0].Reason)
	require.False(t, w.c.Serves("n0"))
}
