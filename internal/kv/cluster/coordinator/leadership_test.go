package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func transfers(r coordinator.Result) (n int) {
	for _, done := range r.Done {
		if done.Step.Leader != nil {
			n++
		}
	}
	return n
}

func TestLeadersBalancedWhenStable(t *testing.T) {
	spec := smallSpec()
	spec.Partitions = 16
	w := newHarness(t, spec)
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(100)
	for range 60 {
		w.pass()
	}
	for _, slot := range w.wantedSlots() {
		require.Equal(t, 4, w.last.Health.Leaders[slot], slot)
	}
}

func TestNoLeaderBalancingWhileNodeFlaps(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	for range 60 {
		w.pass()
	}
	moved := 0
	for range 20 { // a flapping node is never up for long enough
		w.c.Stop("n0")
		for range 4 {
			moved += transfers(w.pass())
		}
		w.c.Start("n0")
		for range 8 {
			moved += transfers(w.pass())
		}
	}
	require.Zero(t, moved)
}

func TestLeaderTransferCooldown(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	moved := 0
	for range 200 { // for 20s, keep forcing all leadership back to one node
		r := w.pass()
		moved += transfers(r)
		for _, slot := range []string{"n1", "n2"} {
			require.NoError(t, w.c.Dial(coordinator.MemberSlot{Name: slot}).Drain(t.Context()))
			w.c.Undrain(slot)
		}
	}
	require.NotZero(t, moved)
	require.LessOrEqual(t, moved, 4*10, "at most one transfer per 2 s for each of 4 partitions")
}

func TestNoLeaderTransferToDrainingNode(t *testing.T) {
	spec := smallSpec()
	spec.Partitions = 16
	w := newHarness(t, spec)
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(100)
	require.NoError(t, w.c.Dial(coordinator.MemberSlot{Name: "n1"}).Drain(t.Context()))
	w.setSpec(3, makeSlots(3)...) // n3 leaves, which transfers leadership
	for range 100 {
		w.pass()
	}
	require.Zero(t, w.last.Health.Leaders["n1"])
	require.Equal(t, coordinator.ReasonWaiting, w.last.Blocked[0].Reason, "moves to n1 wait until it stops draining")
	require.Contains(t, w.last.Blocked[0].Message, "n1 is delayed: the node is draining")
	w.c.Stop("n1")
	w.c.Start("n1")
	w.runUntilConverged(300)
	w.requireConverged()
}

// TestReplicaAwaitingUpgradeIsKept checks that such a replica is neither replaced nor made leader. Its data is intact,
// and a replacement on the same version would stall too.
func TestReplicaAwaitingUpgradeIsKept(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	for range 60 {
		w.pass()
	}
	for p := range uint32(4) {
		w.c.MarkUnsupportedFormat("n1", p)
	}
	for range 20 {
		require.NoError(t, w.c.Dial(coordinator.MemberSlot{Name: "n1"}).Drain(t.Context())) // it steps down
		w.c.Undrain("n1")
		for range 10 {
			r := w.pass()
			require.Empty(t, r.Done)
			require.True(t, r.Converged)
		}
	}
	require.Zero(t, w.last.Health.Leaders["n1"])
}

func TestNodeThatWarmsUpIsGivenNoLeadership(t *testing.T) {
	for _, replicas := range []int{1, 3} { // with one replica, a move has to transfer leadership
		spec := smallSpec()
		spec.Partitions = 16
		w, slots := newHarness(t, spec), makeSlots(4)
		w.setSpec(replicas, slots[:3]...)
		w.runUntilConverged(100)

		slots[3].WarmingUp = true
		w.setSpec(replicas, slots...)
		for range 200 {
			require.Zero(t, w.pass().Health.Leaders["n3"])
		}
		require.NotZero(t, w.last.Members[3].Replicas)
		require.Empty(t, w.last.Blocked, "waiting is no fault")

		slots[3].WarmingUp = false
		w.setSpec(replicas, slots...)
		for range 100 {
			w.pass()
		}
		w.requireConverged()
		require.Equal(t, map[int]int{1: 6, 3: 4}[replicas], w.last.Health.Leaders["n3"])
	}
}
