package coordinator_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// withoutMajority returns a cluster whose first lost nodes have got empty volumes.
func withoutMajority(t *testing.T, nodes, replicas, lost int) *harness {
	h := newHarness(t, smallSpec())
	h.setSpec(replicas, makeSlots(nodes)...)
	h.runUntilConverged(300)
	h.c.Write(100, 1000)
	h.c.Step()
	for _, slot := range makeSlots(lost) {
		h.c.LoseVolume(slot.Name)
	}
	h.c.Step()
	return h
}

func (h *harness) planRecovery() *coordinator.RecoveryPlan {
	plan, err := coordinator.PlanRecovery(h.input())
	require.NoError(h.t, err)
	return plan
}

func (h *harness) confirm(plan *coordinator.RecoveryPlan) {
	h.spec.ConfirmedRecovery = plan.ID
	h.co.SetSpec(h.spec)
}

func (h *harness) passes(n int) {
	for range n {
		h.pass()
	}
}

func (h *harness) blockedBy(reason coordinator.Reason) string {
	i := slices.IndexFunc(h.last.Blocked, func(b coordinator.Blocked) bool { return b.Reason == reason })
	require.NotEqual(h.t, -1, i, "not blocked by %s: %v", reason, h.last.Blocked)
	return h.last.Blocked[i].Message
}

func TestRecoverySurvivesACrashAtEveryStep(t *testing.T) {
	for _, size := range []struct{ nodes, replicas, lost, changes int }{{3, 3, 2, 14}, {5, 5, 3, 18}, {4, 3, 2, 20}} {
		t.Run(fmt.Sprintf("%+v", size), func(t *testing.T) {
			t.Parallel()
			for i := range 2 * size.changes {
				h := withoutMajority(t, size.nodes, size.replicas, size.lost)
				h.confirm(h.planRecovery())
				h.crashIn, h.crashBefore = i/2, i%2 == 0
				h.runUntilConverged(500)
				h.requireConverged()
				require.Equal(t, 1, h.crashes)
			}
		})
	}
}

func TestPromoteSurvivorSaysWhyItDoesNotApply(t *testing.T) {
	h := withoutMajority(t, 3, 3, 2)
	h.spec.OnQuorumLoss = coordinator.QuorumLossPromoteSurvivor
	h.co.SetSpec(h.spec)
	h.passes(10)
	require.Zero(t, h.last.Health.Available)
	require.Contains(t, h.blockedBy(coordinator.ReasonQuorumLost), "PromoteSurvivor applies only to two replicas")
}

func TestConfirmationDoesNotApplyToALaterOutage(t *testing.T) {
	h := withoutMajority(t, 3, 3, 0)
	outage := func() {
		h.c.Stop("n0")
		h.c.Stop("n1")
		h.passes(3)
	}
	outage()
	plan := h.planRecovery()
	h.c.Start("n0")
	h.c.Start("n1")
	h.confirm(plan)
	h.runUntilConverged(100)
	outage()
	require.Zero(t, h.last.Health.Available)

	h.confirm(h.planRecovery())
	h.passes(5)
	require.True(t, h.last.Health.AllAvailable())
}

func TestAbandonedNodeIsNotUsedAgain(t *testing.T) {
	h := withoutMajority(t, 3, 3, 1)
	h.c.Stop("n1")
	h.passes(3)
	h.spec.MemberSlots[1].Replace = true
	h.confirm(h.planRecovery())
	require.False(t, coordinator.Proven(h.pass().Replacements[0].Proof), "the volume is kept until the recovery has succeeded")
	h.passes(30)
	require.True(t, coordinator.Proven(h.last.Replacements[0].Proof))

	h.c.Start("n1")
	h.passes(30)
	require.Contains(t, h.blockedBy(coordinator.ReasonVolumeAbandoned), "the volumes of n1,")
	returned := h.input().Observation["n1"].Status
	require.Equal(t, h.last.Revision, returned.Revision, "it has the map that abandons it")
	require.Len(t, returned.Replicas, 4, "its data is left as it is")

	h.spec.MemberSlots[1].Replace = false
	h.co.SetSpec(h.spec)
	h.c.LoseVolume("n1")
	h.runUntilConverged(200)
	h.requireConverged()
}

func TestRecoveryChoosesTheMostAdvancedSurvivor(t *testing.T) {
	in := withoutMajority(t, 5, 5, 3).input()
	for p, ends := range [][2][2]uint64{{{2, 90}, {2, 91}}, {{2, 91}, {2, 90}}, {{2, 99}, {3, 50}}, {{2, 10}, {2, 90}}} {
		for i, slot := range []string{"n3", "n4"} {
			r := &in.Observation[slot].Status.Replicas[p]
			r.LastTerm, r.LastIndex = ends[i][0], ends[i][1]
		}
	}
	in.Observation["n4"].Status.Replicas[3].State = cluster.ReplicaQuarantined
	plan, err := coordinator.PlanRecovery(in)
	require.NoError(t, err)
	var chosen []string
	for _, s := range plan.Survivors {
		chosen = append(chosen, s.MemberSlot)
	}
	require.Equal(t, []string{"n4", "n3", "n4", "n3"}, chosen)
}

func TestRecoveryIsRefused(t *testing.T) {
	_, err := coordinator.PlanRecovery(withoutMajority(t, 3, 3, 1).input())
	require.ErrorIs(t, err, coordinator.ErrHasQuorum)

	h := withoutMajority(t, 3, 3, 2)
	h.c.Damage("n2", 1)
	_, err = coordinator.PlanRecovery(h.input())
	require.ErrorContains(t, err, "no responding node has a usable replica of partition 1")

	h = withoutMajority(t, 3, 3, 0)
	h.c.Stop("n0")
	h.c.Stop("n1")
	h.c.Step()
	in := h.input()
	in.Observation["n2"].Status.Unreachable = nil
	_, err = coordinator.PlanRecovery(in)
	require.ErrorContains(t, err, "is still connected to n2")

	h = withoutMajority(t, 3, 3, 0)
	h.spec.Partitions = 8
	h.co.SetSpec(h.spec)
	h.runUntilConverged(200)
	h.c.LoseVolume("n0")
	h.c.LoseVolume("n1")
	h.c.Step()
	in = h.input()
	in.Observation["n2"].Status.Replicas[2].Extent = 0
	_, err = coordinator.PlanRecovery(in)
	require.ErrorContains(t, err, "usable replica of partition 2", "it would serve the slots of its child too")
}
