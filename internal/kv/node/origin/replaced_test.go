package origin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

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
		"and moved": func(s *site) *site {
			defer s.moveTo(otherDirectory)
			return s.replace()
		},
		"in an immutable bucket": func(s *site) *site {
			s.w.refuses = immutable
			return s.replace().replace()
		},
		"before its upgrade": func(s *site) *site {
			for _, n := range s.nodes {
				n.file = nil
			}
			s.w.downgrade(map[string]string{"log/2026-01-01T00/00-00.000-n1.log": ""})
			return s.replace()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 3)
			successor := replace(original)
			original.start()
			w.run(longTime)
			original.requireHolds(cluster.BackupReplaced, "has taken over")
			original.requireReplaced(true)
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

	require.NotContains(t, strings.Join(w.objects(), " "), "rollbacks/", "a cluster that has only moved continues its history")
	original.takeOver().requireActs()
	require.Contains(t, strings.Join(w.objects(), " "), "rollbacks/")
	original.requireReplaced(false)
	successor.start()
	w.run(moment)
	successor.requireReplaced(true)
}

func TestRestartedNodeChecksForASuccessorBeforeItAcceptsWrites(t *testing.T) {
	w, original := newWorld(t, 3)
	original.nodes[1].start()
	require.True(t, original.nodes[1].IsChecking())
	w.isCutOff = true
	w.run(moment)
	require.False(t, original.nodes[1].IsChecking(), "its peers know")

	original.start()
	w.run(maxChecking - moment)
	require.True(t, original.nodes[1].IsChecking())
	w.run(2 * moment)
	require.False(t, original.nodes[1].IsChecking(), "the cluster does not depend on its location")

	w.isCutOff = false
	original.replace()
	for _, n := range original.start().nodes {
		for n.IsChecking() {
			n.Tick(int64(w.now))
		}
		require.True(t, n.IsReplaced())
	}
}

func TestOriginalThatWasCutOffLearnsOfTheReplacement(t *testing.T) {
	w, original := newWorld(t, 3)
	running := original.copyTo(func(*Place) {}).start()
	w.run(moment)
	w.sites = w.sites[:1] // time stands still for it
	original.replace()
	w.sites = append(w.sites, running)
	w.run(checkInterval)
	running.requireReplaced(true)
}

func TestPodLearnsOfTheReplacementWithoutItsOperator(t *testing.T) {
	w, original := newWorld(t, 1)
	original.declare(cluster.Declaration{Site: "first"})
	w.run(moment)
	original.replace().start()
	original.start()
	w.run(moment)
	original.requireReplaced(true)
}

func TestDrillOfAReplacedOriginalIsNotReplaced(t *testing.T) {
	w, original := newWorld(t, 1)
	original.replace()
	original.start()
	w.run(moment)
	original.nodes[0].isDrill = true
	original.start()
	w.run(moment)
	original.requireReplaced(false)
}

func TestNodeThatHasMissedTheTakeoverRejoins(t *testing.T) {
	w, original := newWorld(t, 3)
	original.stop()
	successor := original.copyTo(otherMachines)
	successor.nodes[0].start()
	successor.nodes[1].start()
	successor.takeOver().nodes[2].start()
	w.run(moment)
	successor.requireReplaced(false)
	successor.requireActs()
}

func TestNewNodeOfTheSuccessorIsNotReplaced(t *testing.T) {
	_, original := newWorld(t, 1)
	n := &testNode{site: original.replace(), id: "new"}
	n.start()
	require.Error(t, n.write())
	require.False(t, n.IsReplaced())
}
