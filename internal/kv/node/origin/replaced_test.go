package origin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func (s *site) takeOver() *site {
	s.declare(cluster.Declaration{TakeOver: true})
	s.w.run(takeOverTimeout + 2*pollInterval)
	return s
}

// replace stops the cluster, and returns a copy that has taken over and is now stopped too.
func (s *site) replace() *site {
	s.stop()
	successor := s.copyTo(otherMachines).start().takeOver()
	successor.requireActs()
	successor.stop()
	return successor
}

func (s *site) requireReplaced(want bool) {
	s.w.t.Helper()
	for _, n := range s.running() {
		require.Equal(s.w.t, want, n.IsReplaced(), n.id)
	}
}

func TestReplacedOriginalNeverTakesOverByItself(t *testing.T) {
	for name, replace := range map[string]func(*site) *site{
		"once":                    (*site).replace,
		"by a copy of the copy":   func(s *site) *site { return s.replace().replace() },
		"twice from one snapshot": func(s *site) *site { s.replace(); return s.replace() },
		"and renamed": func(s *site) *site {
			defer s.moveTo(func(p *Place) { p.Dir += ".old" })
			return s.replace()
		},
		"before its upgrade": func(s *site) *site {
			for _, n := range s.nodes {
				n.file = nil
			}
			s.w.put(clusterID+"/owner.json", "{}")
			s.w.put(clusterID+"/log/2026-01-01T00/00-00.000-n1.log", "")
			return s.replace()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 3)
			successor := replace(original)
			original.start()
			w.run(longTime)
			original.requireHolds(cluster.BackupReplaced, "has taken over")
			successor.start().requireActs()
		})
	}
}

func TestAllNodesKnowOfTheReplacementUntilTheyTakeOver(t *testing.T) {
	w, original := newWorld(t, 3)
	successor := original.replace()
	original.start()
	w.run(moment)
	original.requireReplaced(true)
	w.isCutOff = true
	original.start().requireReplaced(true)
	w.isCutOff = false

	original.takeOver().requireActs()
	original.requireReplaced(false)
	successor.start()
	w.run(moment)
	successor.requireReplaced(true)
}

func TestPodLearnsOfTheReplacementAfterItHasSeenTheSuccessor(t *testing.T) {
	w, original := newWorld(t, 1)
	original.declare(cluster.Declaration{Site: "first"})
	w.run(moment)
	original.replace().start()
	original.start()
	w.run(2 * renewInterval)
	original.declare(cluster.Declaration{Site: "first"})
	w.run(moment)
	original.start().requireReplaced(true)
	original.declare(cluster.Declaration{Site: "a copy"})
	original.requireReplaced(false)
}

func TestDrillOfAReplacedOriginalIsNotReplaced(t *testing.T) {
	w, original := newWorld(t, 1)
	original.replace()
	original.start()
	w.run(moment)
	original.copyTo(otherMachines).start().requireReplaced(false)
	original.nodes[0].isDrill = true
	original.start().requireReplaced(false)
}

func TestSecondRecoveryFromOneSnapshotTakesOverByItself(t *testing.T) {
	for name, move := range map[string]func(*Place){"other machines": otherMachines, "other directory": otherDirectory} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 3)
			original.replace().deleteVolumes()
			original.deleteVolumes()
			second := original.copyTo(move).start()
			w.run(moment)
			second.requireReplaced(false)
			w.run(longTime)
			second.requireActs()
		})
	}
}

func TestRollbackToAnEarlierClaimOfTheSameSiteIsNoReplacement(t *testing.T) {
	w, original := newWorld(t, 1)
	here := cluster.Declaration{Site: "first"}
	original.declare(here)
	w.run(moment)
	snapshot := original.copyTo(func(*Place) {})
	original.start() // without the operator, so it takes over from itself
	w.run(longTime)
	original.declare(here)
	w.run(moment)
	original.stop()
	snapshot.start().declare(here)
	w.run(longTime)
	snapshot.requireActs()
}

func TestNewNodeOfTheSuccessorIsNotReplaced(t *testing.T) {
	_, original := newWorld(t, 1)
	n := &testNode{site: original.replace(), id: "new"}
	n.start()
	require.Error(t, n.write())
	require.False(t, n.IsReplaced())
}
