package coordinator_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

func restoreSpec() coordinator.Spec {
	spec := smallSpec()
	spec.Restore = &cluster.Restore{Place: cluster.BackupDestination{URL: "s3://backups/shop"}, Backup: "c0/before-release", Keys: 1 << 20, Bytes: 1 << 30}
	return spec
}

func (w *harness) enableRestore(nodes int) {
	for i := range nodes {
		w.c.SetRestore(fmt.Sprintf("n%d", i), 1, nil)
	}
}

func TestStoryRestore(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.c.RestoreSteps = 5
	s.section("three nodes begin with a backup; the build of one does not know how")
	s.setSpec(3, makeSlots(3)...)
	s.enableRestore(2)
	s.pass()
	s.summarize()
	s.section("it is upgraded")
	s.enableRestore(3)
	for range 3 {
		s.pass()
		s.summarize()
	}
	s.section("one is refused by the bucket, and nobody wants a backup any more")
	s.c.SetRestore("n1", 1, &cluster.BackupProblem{Reason: cluster.BackupCredentialsRefused, Message: "the credentials for s3://backups/shop were refused"})
	s.spec.Restore = nil
	s.setSpec(3, makeSlots(3)...)
	for range 5 {
		s.pass()
	}
	s.summarize()
	s.section("it is let in")
	s.enableRestore(3)
	s.converge()
}

func TestStoryRestoreOntoAVolumeThatIsReplaced(t *testing.T) {
	s := newStory(t, restoreSpec())
	s.c.RestoreSteps = 3
	s.section("three nodes begin with a backup")
	s.setSpec(3, makeSlots(3)...)
	s.enableRestore(3)
	s.pass()
	s.pass()
	s.section("n2 loses its volume; the wish has no backup any more")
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
	s.section("three nodes of 10 GiB, three copies of 11 GiB")
	s.setSpec(3, makeSlots(3)...)
	s.enableRestore(3)
	s.pass()
	s.summarize()
	s.section("as many nodes as it says")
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
	w.c.SetRestore("n1", 1, &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "no way to the bucket"})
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
