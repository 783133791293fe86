package coordinator_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

func restoring() coordinator.Spec {
	spec := small()
	spec.Restore = &cluster.Restore{Place: cluster.BackupPlace{URL: "s3://backups/shop"}, Backup: "c0/before-release", Keys: 1 << 20, Bytes: 1 << 30}
	return spec
}

func (w *world) canRestore(seats int) {
	for i := range seats {
		w.c.SetRestore(fmt.Sprintf("n%d", i), 1, nil)
	}
}

func TestStoryRestore(t *testing.T) {
	s := newStory(t, restoring())
	s.c.RestoreSteps = 5
	s.chapter("three nodes begin with a backup; the build of one does not know how")
	s.want(3, seats(3)...)
	s.canRestore(2)
	s.pass()
	s.told()
	s.chapter("it is upgraded")
	s.canRestore(3)
	for range 3 {
		s.pass()
		s.told()
	}
	s.chapter("one is refused by the bucket, and nobody wants a backup any more")
	s.c.SetRestore("n1", 1, &cluster.BackupProblem{Reason: cluster.BackupCredentialsRefused, Message: "the credentials for s3://backups/shop were refused"})
	s.spec.Restore = nil
	s.want(3, seats(3)...)
	for range 5 {
		s.pass()
	}
	s.told()
	s.chapter("it is let in")
	s.canRestore(3)
	s.end()
}

func TestStoryRestoreOntoAVolumeThatIsReplaced(t *testing.T) {
	s := newStory(t, restoring())
	s.c.RestoreSteps = 3
	s.chapter("three nodes begin with a backup")
	s.want(3, seats(3)...)
	s.canRestore(3)
	s.pass()
	s.pass()
	s.chapter("n2 loses its volume; the wish has no backup any more")
	s.c.LoseVolume("n2")
	s.canRestore(3)
	s.spec.Restore = nil
	s.want(3, seats(3)...)
	s.end()
	record, err := s.store.Load(t.Context())
	require.NoError(t, err)
	require.Equal(t, "c0/before-release", record.Map.Restore.Backup)
}

func TestStoryRestoreWithoutRoom(t *testing.T) {
	s := newStory(t, restoring())
	s.spec.Restore.Bytes = 11 << 30
	s.chapter("three nodes of 10 GiB, three copies of 11 GiB")
	s.want(3, seats(3)...)
	s.canRestore(3)
	s.pass()
	s.told()
	s.chapter("as many nodes as it says")
	s.want(3, seats(4)...)
	s.canRestore(4)
	s.end()
}

// TestNoNodeServesBeforeRestoreFinishes crashes the coordinator at each step of a restore.
func TestNobodyServesBeforeAllHaveTheSame(t *testing.T) {
	for crash := range 12 {
		w := newWorld(t, restoring())
		w.c.RestoreSteps = 2
		w.want(3, seats(3)...)
		w.canRestore(3)
		w.crashIn, w.crashBefore = crash/2, crash%2 == 0
		for range 30 {
			w.pass()
			served := 0
			for _, seat := range w.spec.Seats {
				if w.c.Serves(seat.Name) {
					served++
				}
			}
			if served > 0 {
				record, err := w.store.Load(t.Context())
				require.NoError(t, err)
				require.True(t, record.Map.Restore.Finished)
			}
		}
		w.settle(100)
		w.requireSettled()
		for _, seat := range w.spec.Seats {
			require.True(t, w.c.Serves(seat.Name))
		}
	}
}

func TestCopiesThatDifferAreNotServed(t *testing.T) {
	w := newWorld(t, restoring())
	w.want(3, seats(3)...)
	w.canRestore(3)
	w.c.RestoreOther("n1")
	for range 10 {
		w.pass()
	}
	require.Equal(t, coordinator.ReasonCopiesDiffer, w.last.Blocked[0].Reason)
	require.False(t, w.last.Initialized)
	require.False(t, w.c.Serves("n0"))
}

func TestAVolumeThatIsLostBetweenRestoreAndServiceIsSaid(t *testing.T) {
	w := newWorld(t, restoring())
	w.c.RestoreSteps = 1
	w.want(1, seats(2)...)
	w.canRestore(2)
	w.pass()
	w.c.SetRestore("n1", 1, &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "no way to the bucket"})
	for range 4 {
		w.pass()
	}
	w.c.LoseVolume("n1")
	w.canRestore(2)
	for range 4 {
		w.pass()
	}
	require.Equal(t, coordinator.ReasonDataLost, w.last.Blocked[0].Reason)
	require.False(t, w.c.Serves("n0"))
}
