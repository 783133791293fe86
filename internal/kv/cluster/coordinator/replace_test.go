package coordinator_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// replace requests or cancels the replacement of a member slot's volume.
func (h *harness) replace(slot string, wanted bool) {
	h.spec.MemberSlots = slices.Clone(h.spec.MemberSlots)
	for i := range h.spec.MemberSlots {
		h.spec.MemberSlots[i].Replace = wanted && h.spec.MemberSlots[i].Name == slot
	}
	h.co.SetSpec(h.spec)
	h.c.ExpectReplacement(slot)
}

func TestVolumeReplacementKeepsQuorum(t *testing.T) {
	for _, c := range []struct{ nodes, copies int }{{3, 3}, {2, 2}, {3, 2}} {
		t.Run(fmt.Sprintf("%d replicas on %d nodes", c.copies, c.nodes), func(t *testing.T) {
			w := newHarness(t, smallSpec())
			w.setSpec(c.copies, makeSlots(c.nodes)...)
			w.runUntilConverged(100)
			w.c.Write(3000, 1000)
			w.c.Step()
			w.replace("n1", true)
			proven := func() bool {
				r := w.pass()
				return len(r.Replacements) == 1 && coordinator.Proven(r.Replacements[0].Proof)
			}
			for range 100 {
				if proven() {
					break
				}
			}
			require.True(t, proven(), "%+v", w.last.Replacements)
			w.c.LoseVolume("n1")
			w.replace("n1", false)
			for range 5 {
				w.pass()
				require.Equal(t, w.last.Health.Partitions, w.last.Health.Available, "all partitions stay available")
			}
			w.runUntilConverged(200)
			w.requireConverged()
		})
	}
}

func TestVolumeKeptWhileItsReplicasAreNeeded(t *testing.T) {
	build := func(t *testing.T, replicas int) coordinator.Input {
		w := newHarness(t, smallSpec())
		w.setSpec(replicas, makeSlots(3)...)
		w.runUntilConverged(100)
		w.replace("n1", true)
		return w.input()
	}
	why := func(in coordinator.Input) string {
		d := coordinator.Plan(in)
		require.Len(t, d.Replacements, 1)
		return coordinator.DescribeFailures(d.Replacements[0].Proof)
	}
	require.Empty(t, why(build(t, 3)), "precondition: the replacement is allowed")
	require.Contains(t, why(build(t, 1)), "raise replicationFactor first")
	for name, c := range map[string]struct {
		corrupt  func(t *testing.T, in *coordinator.Input)
		wantText string
	}{
		"another node is down": {func(_ *testing.T, in *coordinator.Input) {
			in.Observation["n2"] = coordinator.Probe{At: in.Now}
		}, "n2 is not responding"},
		"another node stops": {func(_ *testing.T, in *coordinator.Input) { in.Observation["n2"].Status.Draining = true }, "n2 is stopping"},
		"another replica is lagging": {func(t *testing.T, in *coordinator.Input) {
			_, l := leader(t, in, 0)
			for i, r := range l.Config.Voters {
				if r.Node != in.Observation["n1"].Status.Node && r.ID != l.ID {
					l.LastIndex += 10_000
					progress(l, l.ID).Match += 10_000
					progress(l, l.Config.Voters[i].ID).Match = 1
				}
			}
		}, "is not in sync"},
		"a partition has no leader": {func(t *testing.T, in *coordinator.Input) {
			_, l := leader(t, in, 0)
			l.Progress = nil
		}, "no leader"},
	} {
		t.Run(name, func(t *testing.T) {
			in := build(t, 3)
			c.corrupt(t, &in)
			require.Contains(t, why(in), c.wantText)
		})
	}
}

// replaceDown is replace for a node that the platform reports as down.
func (h *harness) replaceDown(slot string) {
	h.spec.MemberSlots = slices.Clone(h.spec.MemberSlots)
	for i := range h.spec.MemberSlots {
		h.spec.MemberSlots[i].Down = h.spec.MemberSlots[i].Name == slot
	}
	h.replace(slot, true)
}

func TestNodesOfADeadMachineDoNotWaitForEachOther(t *testing.T) {
	for _, c := range []struct{ nodes, copies int }{{6, 3}, {5, 5}} {
		t.Run(fmt.Sprintf("%d replicas on %d nodes", c.copies, c.nodes), func(t *testing.T) {
			w := newHarness(t, smallSpec())
			w.setSpec(c.copies, makeSlots(c.nodes, "a", "b", "c")...)
			w.runUntilConverged(100)
			w.c.Write(3000, 1000)
			w.c.Stop("n0")
			w.c.Stop("n3")
			for _, slot := range []string{"n0", "n3"} {
				w.replaceDown(slot)
				proven := false
				for i := 0; i < 100 && !proven; i++ {
					r := w.pass()
					proven = len(r.Replacements) == 1 && coordinator.Proven(r.Replacements[0].Proof)
				}
				require.True(t, proven, "%+v", w.last.Replacements)
				w.c.LoseVolume(slot)
			}
			w.replace("", false)
			w.runUntilConverged(300)
			w.requireConverged()
		})
	}
}

func TestVolumeOfADownNodeNeedsAQuorumElsewhere(t *testing.T) {
	silence := func(in *coordinator.Input, slot string) { in.Observation[slot] = coordinator.Probe{At: in.Now} }
	for name, c := range map[string]struct {
		change   func(in *coordinator.Input, follower string)
		wantText string
	}{
		"a quorum remains":     {func(*coordinator.Input, string) {}, ""},
		"a follower is silent": {silence, "no majority"},
		"a follower stops":     {func(in *coordinator.Input, follower string) { in.Observation[follower].Status.Draining = true }, "no majority"},
		"a follower is not in sync": {func(in *coordinator.Input, _ string) {
			_, l := leader(t, in, 0)
			for i := range l.Progress {
				l.Progress[i].Active = l.Progress[i].ID == l.ID
			}
		}, "no majority"},
		"there is no leader": {func(in *coordinator.Input, _ string) {
			_, l := leader(t, in, 0)
			l.Progress = nil
		}, "no leader"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newHarness(t, smallSpec())
			w.setSpec(3, makeSlots(3)...)
			w.runUntilConverged(100)
			w.c.Stop("n1")
			w.replaceDown("n1")
			for range 50 {
				w.pass()
			}
			in := w.input()
			follower := "n0"
			slot, _ := leader(t, &in, 0)
			if slot == follower {
				follower = "n2"
			}
			c.change(&in, follower)
			proof := coordinator.Plan(in).Replacements[0].Proof
			require.Equal(t, c.wantText == "", coordinator.Proven(proof), "%+v", proof)
			require.Contains(t, coordinator.DescribeFailures(proof), c.wantText)
		})
	}
}

func TestNodeIsDownOnlyIfBothObserversAgree(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	w.replaceDown("n1")
	in := w.input()
	require.False(t, coordinator.Plan(in).Replacements[0].ByQuorum, "it responds")
	in.Observation["n1"] = coordinator.Probe{At: in.Now}
	require.True(t, coordinator.Plan(in).Replacements[0].ByQuorum)
	in.Spec.MemberSlots[1].Down = false
	require.False(t, coordinator.Plan(in).Replacements[0].ByQuorum, "only the coordinator may be cut off")
}

func TestVolumesAreReplacedOneAtATime(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	w.c.Write(30_000, 1000) // so that catching up takes a while
	w.c.LoseVolume("n2")
	w.replace("n1", true)
	waited := false
	for range 300 {
		r := w.pass()
		if len(r.Replacements) == 0 {
			continue
		}
		if coordinator.Proven(r.Replacements[0].Proof) {
			require.True(t, waited)
			require.True(t, r.Health.FullyRedundant())
			return
		}
		waited = true
	}
	require.FailNow(t, "never", "%+v", w.last.Replacements)
}

func TestHealthReportsUnhealthyReplicasImmediately(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	require.True(t, w.runUntilConverged(100).Health.FullyRedundant())
	in := w.input()
	_, l := leader(t, &in, 0)
	for i := range l.Progress { // simulate a newly elected leader
		if l.Progress[i].ID != l.ID {
			l.Progress[i].Match, l.Progress[i].Active = 0, false
		}
	}
	l.LastIndex += 1000
	require.NotEmpty(t, coordinator.Plan(in).Health.Lacking, "the followers' own status also shows that they lag")
	l.LastIndex -= 1000
	h := coordinator.Plan(in).Health
	require.False(t, h.FullyRedundant(), "the new leader has not confirmed its followers yet")
	require.Empty(t, h.Lacking, "there is no evidence of a missing replica")

	w.c.Stop("n1")
	h = w.pass().Health
	require.False(t, h.FullyRedundant())
	require.Equal(t, map[string]int{"n1": h.Partitions}, h.Lacking)
}

func TestProbeGapResetsDowntime(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	w.c.Stop("n1")
	downSince := func() time.Time { return w.pass().Members[1].Since }
	first := downSince()
	require.Equal(t, first, downSince())
	for range int(time.Minute / (100 * time.Millisecond)) {
		w.c.Step()
	}
	require.Greater(t, downSince().Sub(first), time.Minute)
}
