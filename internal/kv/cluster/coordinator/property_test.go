package coordinator_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// TestRandomChangesConverge randomly changes the cluster's size, zones and replication factor while the coordinator
// crashes between arbitrary steps. It checks invariants I3, I4, I5 and I7; coordtest validates every call. Half of
// the sequences also drop and delay calls, stop nodes and damage volumes.
func TestRandomChangesConverge(t *testing.T) {
	sequences := long.Pick(40, 1000)
	base := seeds.Pick(t)
	for kind, name := range []string{"crashes", "crashes and faults"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			total := struct{ changes, counted, copies, broken, passes, crashes int }{}
			for i := kind; i < sequences; i += 2 {
				s := &sequence{rnd: random(base, uint64(i)), faulty: kind == 1}
				if !t.Run(fmt.Sprint(i), s.run) {
					t.Fatalf("replay with -seed %d -run '%s/^%d$'", base, t.Name(), i)
				}
				if s.w == nil {
					continue // filtered out by -run
				}
				total.changes += s.changes
				total.counted += s.counted
				total.copies += s.w.c.Created()
				total.broken += s.broken
				total.passes += s.passes
				total.crashes += s.w.crashes
			}
			t.Logf("%+v", total)
		})
	}
}

// maxPassesPerChange is enough to move up to 32 partitions, one replica at a time.
const maxPassesPerChange = 2000

type sequence struct {
	rnd     *rand.Rand
	w       *harness
	zones   []string
	faulty  bool // drop and delay calls, and stop nodes temporarily
	history []string

	passes, changes, counted, broken int
}

func (s *sequence) run(t *testing.T) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("most recent events:\n%s", strings.Join(s.history[max(0, len(s.history)-150):], "\n"))
		}
	})
	s.zones = []string{"a", "b", "c"}[:1+s.rnd.IntN(3)]
	s.w = newHarness(t, coordinator.Spec{Partitions: 1 << s.rnd.IntN(4), VirtualNodes: 16, MaxConcurrentMoves: 1 + s.rnd.IntN(6)})
	s.w.c.EntriesPerStep = 10_000
	s.w.logf = func(format string, args ...any) { s.history = append(s.history, fmt.Sprintf(format, args...)) }
	if s.faulty {
		s.w.c.EntriesPerStep /= 2 // so that catching up takes several passes
		s.w.c.Faults = s.injectFault
	}
	for range 3 + s.rnd.IntN(4) {
		s.change()
		s.runChange()
	}
	s.heal()
	s.w.crashIn = -1
	s.w.runUntilConverged(maxPassesPerChange)
	s.w.requireConverged()
	s.requireIdle()
}

// change requests a random size and replication factor, sometimes an impossible combination.
func (s *sequence) change() {
	s.changes++
	all := makeSlots(7, s.zones...)
	s.rnd.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	n := 1 + s.rnd.IntN(len(all))
	rf := 1 + s.rnd.IntN(min(n, 4))
	if s.rnd.IntN(10) == 0 {
		rf = n + 1
	}
	s.w.spec.Paused = s.rnd.IntN(10) == 0
	s.w.spec.Goal = coordinator.LeastMovement
	if s.rnd.IntN(3) == 0 {
		s.w.spec.Goal = coordinator.FewestPartitions
	}
	s.w.logf("= %d nodes %v, replication factor %d, paused %v", n, names(all[:n]), rf, s.w.spec.Paused)
	s.w.setSpec(rf, all[:n]...)
}

func names(list []coordinator.MemberSlot) (out []string) {
	for _, s := range list {
		out = append(out, s.Name)
	}
	slices.Sort(out)
	return out
}

// runChange runs the change, partly or to completion, under writes and crashes.
func (s *sequence) runChange() {
	if !s.faulty && s.possible() && s.rnd.IntN(2) == 0 {
		s.runToCompletion()
		return
	}
	down := ""
	for range s.rnd.IntN(45) {
		r := s.pass()
		if !s.faulty {
			continue
		}
		switch list := s.w.spec.MemberSlots; {
		case down == "" && r.Health.AllFull() && r.ReplicationFactor >= 3 && s.rnd.IntN(20) == 0:
			s.breakOne()
		case down != "" && s.rnd.IntN(8) == 0:
			s.w.logf("> %s is back", down)
			s.w.c.Start(down)
			down = ""
		case down == "" && s.rnd.IntN(12) == 0 && len(list) > 0:
			down = list[s.rnd.IntN(len(list))].Name
			s.w.logf("> %s stops", down)
			s.w.c.Stop(down)
		}
		if down != "" && slices.Contains(s.w.removed, down) {
			down = ""
		}
	}
	s.startAll()
}

// breakOne destroys at most one replica of each partition. All partitions must be fully replicated.
func (s *sequence) breakOne() {
	list := s.w.wantedSlots()
	slot := list[s.rnd.IntN(len(list))]
	if s.rnd.IntN(2) == 0 {
		s.w.logf("> the volume of %s is lost", slot)
		s.w.c.LoseVolume(slot)
		s.broken++
		return
	}
	s.w.logf("> %s has bit rot", slot)
	for _, p := range s.w.savedMap().SlotMap().InOrder() {
		if s.rnd.IntN(2) == 0 {
			if s.broken%3 == 2 {
				s.w.c.DamageIdentity(slot, p)
			} else {
				s.w.c.Damage(slot, p)
			}
			s.broken++
		}
	}
}

func (s *sequence) startAll() {
	for _, slot := range s.w.spec.MemberSlots {
		s.w.c.AddNode(slot.Name, slot.Zone)
	}
}

func (s *sequence) possible() bool {
	return !s.w.spec.Paused && s.w.spec.ReplicationFactor <= len(s.w.wantedSlots())
}

// runToCompletion completes a change and checks invariant I5, which limits data movement.
func (s *sequence) runToCompletion() {
	settled := s.w.last.Converged
	made, holdings := s.w.c.Created(), s.w.c.Holdings(s.w.last.ClusterID)
	for range maxPassesPerChange {
		if r := s.pass(); r.Converged && len(r.Removable) == 0 {
			break
		}
	}
	s.w.requireConverged()
	if settled {
		s.requireNoDetours(holdings, s.w.c.Created()-made)
	}
}

// requireNoDetours checks that replicas were created only where the slots are now, and were not before. Package ring tests that this is
// little.
func (s *sequence) requireNoDetours(before ring.Placement, created int) {
	after, slots, needed := s.w.c.Holdings(s.w.last.ClusterID), s.w.savedMap().SlotMap(), 0
	cuts := map[int]bool{}
	for p := range slots.Ranges {
		cuts[slots.First(uint32(p))] = true
	}
	for slot := range cuts {
		needed += before.MovesTo(ring.Placement{{Slots: ring.Range{First: slot, End: slot + 1}, Nodes: after.NodesAt(slot)}})
	}
	s.counted++
	require.LessOrEqual(s.w.t, created, needed, "I5: too many replicas created")
}

func (s *sequence) pass() coordinator.Result {
	s.passes++
	if s.w.crashIn < 0 && s.rnd.IntN(4) == 0 {
		s.w.crashIn, s.w.crashBefore = s.rnd.IntN(8), s.rnd.IntN(2) == 0
	}
	if s.rnd.IntN(3) == 0 {
		s.w.c.Write(uint64(s.rnd.IntN(100)), 1000)
	}
	return s.w.pass()
}

// heal stops injecting faults and sets a satisfiable spec.
func (s *sequence) heal() {
	s.w.c.Faults = nil
	s.startAll()
	n := 1 + s.rnd.IntN(5)
	s.w.spec.Paused = false
	s.w.setSpec(1+s.rnd.IntN(min(n, 3)), makeSlots(n, s.zones...)...)
	s.w.logf("= at last %d nodes, replication factor %d", n, s.w.spec.ReplicationFactor)
}

// requireIdle checks invariant I9: once the cluster has converged and leadership is balanced, the coordinator takes no
// steps and writes nothing.
func (s *sequence) requireIdle() {
	s.w.idle(coordinator.DefaultMergeDelay)
	require.NotContains(s.w.t, s.w.last.Merges, "merge")
	for range 25 {
		require.True(s.w.t, s.w.pass().Converged)
	}
	saves := s.w.store.Saves()
	for range 3 {
		r := s.w.pass()
		require.Empty(s.w.t, r.Done)
		require.Zero(s.w.t, r.RequeueAfter)
	}
	require.Equal(s.w.t, saves, s.w.store.Saves())
}

// injectFault applies a random fault to one call in ten.
func (s *sequence) injectFault(slot, call string) coordtest.Fault {
	if s.rnd.IntN(10) > 0 {
		return coordtest.FaultNone
	}
	if call == "Status" {
		return []coordtest.Fault{coordtest.FaultLost, coordtest.FaultSlow, coordtest.FaultSlow}[s.rnd.IntN(3)]
	}
	return coordtest.Fault(1 + s.rnd.IntN(4))
}
