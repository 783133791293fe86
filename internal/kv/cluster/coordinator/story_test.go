package coordinator_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// A story records a scenario in a golden file: every event, every step with its reason, and every deletion with its
// proof. The files in testdata document the coordinator's behavior; -update regenerates them.
type story struct {
	*harness
	lines []string
}

func newStory(t *testing.T, spec coordinator.Spec) *story {
	s := &story{harness: newHarness(t, spec)}
	s.logf = func(format string, args ...any) { s.lines = append(s.lines, fmt.Sprintf(format, args...)) }
	t.Cleanup(func() {
		if !t.Failed() {
			s.compare(t)
		}
	})
	return s
}

func (s *story) compare(t *testing.T) {
	path := filepath.Join("testdata", strings.TrimPrefix(t.Name(), "Test")+".golden")
	got := strings.Join(s.lines, "\n") + "\n"
	if *update {
		require.NoError(t, os.MkdirAll("testdata", 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
		return
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err, "create the golden file with -update")
	require.Equal(t, string(want), got, "output differs from %s; if that is intended, rerun with -update", path)
}

// section starts a new section of the golden file.
func (s *story) section(format string, args ...any) {
	if len(s.lines) > 0 {
		s.lines = append(s.lines, "")
	}
	s.logf("# "+format, args...)
}

// converge runs passes until the cluster has converged, and records a summary.
func (s *story) converge() {
	s.runUntilConverged(500)
	for len(s.last.Removable)+len(s.last.Kept) > 0 {
		s.pass()
	}
	s.requireConverged()
	s.summarize()
}

// summarize records the cluster's current state.
func (s *story) summarize() {
	s.logf("= epoch %d, replication factor %d, %d of %d partitions full",
		s.last.Epoch, s.last.ReplicationFactor, s.last.Health.Full, s.last.Health.Partitions)
	count := map[string]int{}
	for _, nodes := range s.c.Placement(s.last.ClusterID) {
		for _, n := range nodes {
			count[n]++
		}
	}
	for _, m := range s.last.Members {
		if m.Up {
			s.logf("  %s %s: %d copies, leads %d", m.Name, m.State, count[m.Name], s.last.Health.Leaders[m.Name])
		} else {
			s.logf("  %s %s: %s", m.Name, m.State, m.Problem)
		}
	}
	for _, b := range s.last.Blocked {
		s.logf("! %s: %s", b.Reason, b.Message)
	}
	for _, k := range s.last.Kept {
		s.logf("  %s stays: %s", k.MemberSlot, coordinator.DescribeFailures(k.Proof))
	}
}

// balanceLeaders runs enough passes to balance leadership.
func (s *story) balanceLeaders() {
	for range 15 {
		s.pass()
	}
	s.summarize()
}

func smallSpec() coordinator.Spec {
	return coordinator.Spec{Partitions: 4, VirtualNodes: 32, MaxConcurrentMoves: 2}
}

func TestStoryScaleOutThreeToFive(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes in three zones")
	s.setSpec(3, makeSlots(3, "a", "b", "c")...)
	s.converge()
	s.section("scale to five nodes")
	s.setSpec(3, makeSlots(5, "a", "b", "c")...)
	s.converge()
	s.section("some calm time later")
	s.balanceLeaders()
}

func TestStoryScaleInFiveToThree(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("five nodes")
	s.setSpec(3, makeSlots(5)...)
	s.converge()
	s.section("scale to three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
}

func TestStoryChangeOfMindWhileMoving(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	s.section("scale to five nodes")
	s.setSpec(3, makeSlots(5)...)
	for range 4 {
		s.pass()
	}
	s.section("scale to four nodes while replicas are moving")
	s.setSpec(3, makeSlots(4)...)
	for range 4 {
		s.pass()
	}
	s.section("scale back to three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
}

func TestStoryReplicationFactorOneToThreeToTwo(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes, one replica")
	s.setSpec(1, makeSlots(3)...)
	s.converge()
	s.section("set the replication factor to three")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	s.section("set the replication factor to two")
	s.setSpec(2, makeSlots(3)...)
	s.converge()
}

func TestStoryOneCopyMovesWithoutAGap(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("one node, one replica")
	s.setSpec(1, makeSlots(1)...)
	s.converge()
	s.section("scale to two nodes")
	s.setSpec(1, makeSlots(2)...)
	s.converge()
}

func TestStoryVolumeLost(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	s.section("n1 stops: nothing moves")
	s.c.Stop("n1")
	for range 5 {
		s.pass()
	}
	s.summarize()
	s.section("n1 returns with an empty volume and a new identity")
	s.c.LoseVolume("n1")
	s.converge()
}

func TestStoryReplicaRefused(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	s.section("bit rot on n2: its replica of partition 1 is quarantined")
	s.c.Damage("n2", 1)
	s.converge()
}

func TestStoryRefusedWishes(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	refused := func() {
		for range 3 {
			s.pass()
		}
		s.summarize()
	}
	s.section("scale to two nodes: fewer than the replication factor")
	s.setSpec(3, makeSlots(2)...)
	refused()
	s.section("five replicas on three nodes")
	s.setSpec(5, makeSlots(3)...)
	refused()
	s.section("the change is reverted")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
}

func TestStoryNoRoomForWhatALeavingNodeHolds(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes with one replica")
	s.setSpec(1, makeSlots(3)...)
	s.converge()
	s.section("scale to one node; the disks are nearly full")
	s.c.Write(100, 3<<30)
	for _, slot := range s.spec.MemberSlots {
		s.c.SetCapacity(slot.Name, 10<<30, 1<<30, 0)
	}
	s.setSpec(1, makeSlots(1)...)
	for range 3 {
		s.pass()
	}
	s.summarize()
	s.section("the volume grows, the memory does not")
	s.c.SetCapacity("n0", 90<<30, 80<<30, 16<<30)
	for range 3 {
		s.pass()
	}
	s.summarize()
	s.section("there is enough capacity")
	s.c.SetCapacity("n0", 90<<30, 80<<30, 32<<30)
	s.converge()
}

func TestStoryAllVolumesLost(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	s.section("all nodes return with empty volumes")
	for _, slot := range makeSlots(3) {
		s.c.LoseVolume(slot.Name)
	}
	for range 5 {
		s.pass()
	}
	s.summarize()
}

func TestStoryPausedStillRepairs(t *testing.T) {
	s := newStory(t, smallSpec())
	s.section("three nodes")
	s.setSpec(3, makeSlots(3)...)
	s.converge()
	s.section("paused; scale to five nodes")
	s.spec.Paused = true
	s.setSpec(3, makeSlots(5)...)
	for range 5 {
		s.pass()
	}
	s.summarize()
	s.section("paused; n1 loses its volume")
	s.c.LoseVolume("n1")
	for range 60 {
		s.pass()
	}
	s.summarize()
	s.section("resumed")
	s.spec.Paused = false
	s.setSpec(3, makeSlots(5)...)
	s.converge()
}

func TestStorySurvivorOfTwo(t *testing.T) {
	spec := smallSpec()
	spec.OnQuorumLoss = coordinator.QuorumLossPromoteSurvivor
	spec.QuorumLossAfter = 1e9
	s := newStory(t, spec)
	s.section("two nodes, two replicas; a survivor is promoted after one second")
	s.setSpec(2, makeSlots(2)...)
	s.converge()
	s.section("n1 stops")
	s.c.Stop("n1")
	for range 20 {
		s.pass()
	}
	s.summarize()
	s.section("n1 is back")
	s.c.Start("n1")
	s.converge()
}
