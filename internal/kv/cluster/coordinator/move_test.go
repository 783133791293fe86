package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// runUntilStep runs passes until a plan has a step that ok accepts, and returns that plan's input and the step.
func (h *harness) runUntilStep(ok func(coordinator.Step) bool) (coordinator.Input, coordinator.Step) {
	h.t.Helper()
	for range 300 {
		in := h.input()
		d := coordinator.Plan(in)
		if d.NextMap != nil {
			in.Record.Map = d.NextMap // as a pass does
			d = coordinator.Plan(in)
		}
		for _, s := range d.Steps {
			if ok(s) {
				return in, s
			}
		}
		h.passKeepingSlots()
	}
	require.FailNow(h.t, "the expected step was never planned")
	return coordinator.Input{}, coordinator.Step{}
}

// mutateVoter modifies the leader's view of a follower that the change does not remove.
func mutateVoter(
	t *testing.T, in *coordinator.Input, change *cluster.ChangeConfig, mutate func(l *cluster.ReplicaStatus, p *cluster.Progress),
) {
	_, l := leader(t, in, change.Partition)
	for _, v := range l.Config.Voters {
		if v.ID != l.ID && (len(change.Remove) == 0 || v.ID != change.Remove[0]) {
			mutate(l, progress(l, v.ID))
			return
		}
	}
	require.FailNow(t, "no such voter")
}

var replicaFaults = map[string]func(l *cluster.ReplicaStatus, p *cluster.Progress){
	"inactive": func(_ *cluster.ReplicaStatus, p *cluster.Progress) { p.Active = false },
	"is behind": func(l *cluster.ReplicaStatus, p *cluster.Progress) {
		l.LastIndex += 10_000
		for i := range l.Progress {
			l.Progress[i].Match = l.LastIndex
		}
		p.Match = l.LastIndex - 10_000
	},
	"empty, with a short log": func(_ *cluster.ReplicaStatus, p *cluster.Progress) { p.Match = 0 },
	"behind the start of the log": func(l *cluster.ReplicaStatus, p *cluster.Progress) {
		l.FirstIndex = l.LastIndex
		p.Match = l.LastIndex - 2
	},
	"receiving a snapshot": func(_ *cluster.ReplicaStatus, p *cluster.Progress) { p.Snapshot = true },
}

func TestHealthyVoterKeptWhileAnotherIsUnhealthy(t *testing.T) {
	for name, scenario := range map[string]struct {
		rf   int
		step func(coordinator.Step) bool
	}{
		"replica is being replaced": {3, func(s coordinator.Step) bool {
			return s.Change != nil && len(s.Change.Promote) > 0 && len(s.Change.Remove) > 0
		}},
		"surplus replica": {2, func(s coordinator.Step) bool {
			return s.Change != nil && len(s.Change.Promote) == 0 && len(s.Change.Remove) > 0
		}},
	} {
		for fault, mutate := range replicaFaults {
			t.Run(name+", another "+fault, func(t *testing.T) {
				w := newHarness(t, smallSpec())
				w.setSpec(3, makeSlots(4)...)
				w.runUntilConverged(500)
				w.setSpec(scenario.rf, makeSlots(3)...)
				in, step := w.runUntilStep(scenario.step)
				mutateVoter(t, &in, step.Change, mutate)
				d := coordinator.Plan(in)
				for _, s := range d.Steps {
					require.False(t, s.Change != nil && s.Change.Partition == step.Change.Partition && len(s.Change.Remove) > 0, s.String())
				}
			})
		}
	}
}

func TestDamagedVoterKeptWithoutHealthyMajority(t *testing.T) {
	for fault, mutate := range replicaFaults {
		t.Run("another "+fault, func(t *testing.T) {
			w := newHarness(t, smallSpec())
			w.setSpec(3, makeSlots(3)...)
			w.runUntilConverged(500)
			w.c.Damage("n2", 1)
			in, step := w.runUntilStep(func(s coordinator.Step) bool { return s.Change != nil })
			mutateVoter(t, &in, step.Change, mutate)
			d := coordinator.Plan(in)
			require.Empty(t, d.Steps)
			require.Equal(t, coordinator.ReasonReplicaRefused, d.Blocked[0].Reason)
		})
	}
}

func TestLearnerPromotedOnlyWhenCaughtUp(t *testing.T) {
	for fault, mutate := range replicaFaults {
		t.Run(fault, func(t *testing.T) {
			w := newHarness(t, smallSpec())
			w.setSpec(1, makeSlots(2)...)
			w.runUntilConverged(500)
			w.setSpec(2, makeSlots(2)...)
			in, step := w.runUntilStep(func(s coordinator.Step) bool { return s.Change != nil && len(s.Change.Promote) > 0 })
			_, l := leader(t, &in, step.Change.Partition)
			mutate(l, progress(l, step.Change.Promote[0]))
			for _, s := range coordinator.Plan(in).Steps {
				require.False(t, s.Change != nil && s.Change.Partition == step.Change.Partition, s.String())
			}
		})
	}
}

func TestReplicaIDsAreNotReused(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(1, makeSlots(1)...)
	w.runUntilConverged(500)
	w.setSpec(1, makeSlots(3)...)
	in, step := w.runUntilStep(func(s coordinator.Step) bool { return s.Create != nil })
	// Another node, which is now leaving, has an empty replica with the same ID from an abandoned plan.
	leaving := map[string]string{"n1": "n2", "n2": "n1"}[step.MemberSlot]
	status := in.Observation[leaving].Status
	status.Replicas = []cluster.ReplicaStatus{{Partition: step.Create.Partition, ID: step.Create.ID, State: cluster.ReplicaEmpty}}
	in.Record.Map.Member(status.Node).State = cluster.MemberLeaving
	for i := range in.Spec.MemberSlots {
		in.Spec.MemberSlots[i].Wanted = in.Spec.MemberSlots[i].Name != leaving
	}
	in.Record.Map = coordinator.Plan(in).NextMap // with the placement for the remaining nodes
	for _, probe := range in.Observation {
		probe.Status.Revision, probe.Status.Epoch = in.Record.Map.Revision, in.Record.Map.Epoch
	}
	created := func() uint64 {
		for _, s := range coordinator.Plan(in).Steps {
			if s.Create != nil && s.Create.Partition == step.Create.Partition {
				return s.Create.ID
			}
		}
		require.FailNow(t, "no replica was created")
		return 0
	}
	require.Equal(t, step.Create.ID+1, created())
	in.Hints.MinReplicaID = map[uint32]uint64{step.Create.Partition: 40} // as if a node rejected 39
	require.Equal(t, uint64(40), created())
}

func TestTopologyChangeWaitsForNewNodes(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(500)

	five := makeSlots(5)
	w.setSpec(5, five...)
	w.c.Stop("n3")
	w.c.Stop("n4")
	for range 10 {
		require.Empty(t, w.pass().Done)
	}
	require.Equal(t, coordinator.ReasonWaitingForNodes, w.last.Blocked[0].Reason)
	require.Equal(t, 3, w.last.ReplicationFactor)

	w.setSpec(3, five[0], five[1], five[4]) // replace n2 with n4, which is still down
	w.c.Stop("n4")
	for range 10 {
		require.Empty(t, w.pass().Done)
	}
	require.Equal(t, coordinator.ReasonWaitingForNodes, w.last.Blocked[0].Reason)
	w.c.Start("n3")
	w.c.Start("n4")
	w.runUntilConverged(500)
	w.requireConverged()
}

func TestMaxConcurrentMoves(t *testing.T) {
	spec := smallSpec()
	spec.Partitions, spec.MaxConcurrentMoves = 32, 3
	w := newHarness(t, spec)
	w.c.EntriesPerStep = 100
	w.setSpec(2, makeSlots(3)...)
	w.runUntilConverged(500)
	w.c.Write(1000, 1000)
	w.setSpec(2, makeSlots(6)...)
	busiest := 0
	for range 2000 {
		r := w.pass()
		busiest = max(busiest, r.Progress.Running)
		if r.Converged {
			break
		}
	}
	require.Equal(t, 3, busiest)
	w.requireConverged()
}

// TestStalledMoveDoesNotBlockOthers stops the target node while its learner is catching up.
func TestStalledMoveDoesNotBlockOthers(t *testing.T) {
	spec := smallSpec()
	spec.Partitions, spec.MaxConcurrentMoves = 16, 1
	w := newHarness(t, spec)
	w.setSpec(1, makeSlots(2)...)
	w.runUntilConverged(500)
	w.setSpec(1, makeSlots(4)...)
	in, step := w.runUntilStep(func(s coordinator.Step) bool { return s.Change != nil && len(s.Change.AddLearners) > 0 })
	w.passKeepingSlots()
	target := step.Change.AddLearners[0].Node
	for _, slot := range in.Spec.MemberSlots {
		if w.c.NodeID(slot.Name) == target {
			w.c.Stop(slot.Name)
			defer w.c.Start(slot.Name)
		}
	}
	for range 300 {
		w.pass()
	}
	held := map[string]int{}
	for _, nodes := range w.c.Placement(w.last.ClusterID) {
		held[nodes[0]]++
	}
	other := map[cluster.NodeID]string{w.c.NodeID("n2"): "n3", w.c.NodeID("n3"): "n2"}[target]
	require.Equal(t, 4, held[other], "the other new node gets its share of replicas")
}

// TestRebalanceEndsOnlyAfterCleanup checks that success is not reported while old replicas remain, since the
// coordinator could crash before deleting them.
func TestRebalanceEndsOnlyAfterCleanup(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	id := w.runUntilConverged(500).ClusterID
	w.setSpec(3, makeSlots(4)...)
	started := false
	for range 500 {
		left := w.c.ConvergenceProblems(id, w.wantedSlots(), 3)
		r := w.pass()
		over := !r.Progress.Active && r.Progress.Cleanups == 0
		if started = started || r.Progress.Active; started && over {
			require.Empty(t, left)
			return
		}
	}
	require.Fail(t, "the rebalance did not finish")
}

// TestReplicaWithLostIDIsReplaced simulates a log whose beginning, and with it the replica ID, is lost.
func TestReplicaWithLostIDIsReplaced(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(500)
	w.c.DamageIdentity("n2", 1)
	w.pass()
	w.runUntilConverged(500)
	w.requireConverged()
}
