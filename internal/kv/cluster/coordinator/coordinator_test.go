package coordinator_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/test/seeds"
)

// TestConvergesAfterCrashAtAnyStep checks invariant I7. It repeats one scaling scenario, crashing the coordinator just
// before and just after each change that it makes.
func TestConvergesAfterCrashAtAnyStep(t *testing.T) {
	run := func(t *testing.T, crashAt int, before bool) (crashed bool) {
		w := newHarness(t, smallSpec())
		w.crashIn, w.crashBefore = crashAt, before
		w.setSpec(2, makeSlots(3)...)
		w.runUntilConverged(500)
		w.setSpec(2, makeSlots(4)...)
		w.runUntilConverged(500)
		w.setSpec(1, makeSlots(2)...)
		w.runUntilConverged(500)
		w.requireConverged()
		require.Equal(t, "c", w.last.ClusterID[:1])
		return w.crashes > 0
	}
	for _, before := range []bool{true, false} {
		at := 0
		for run(t, at, before) {
			at++
		}
		require.Greater(t, at, 40, "the scenario has too few steps to crash at")
	}
}

// TestCoordinatorRestartMovesNothing checks invariant I6. Nodes restart and leaders change while no coordinator runs,
// and the next coordinator moves no data.
func TestCoordinatorRestartMovesNothing(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(500)
	for range 40 {
		w.pass() // let leadership balance
	}
	for _, slot := range []string{"n1", "n3"} {
		w.c.Stop(slot)
		for range 20 {
			w.c.Write(10, 1000)
			w.c.Step()
		}
		w.c.Start(slot)
		for range 20 {
			w.c.Step()
		}
	}
	made, saves := w.c.Created(), w.store.Saves()
	w.restart()
	for range 100 {
		for _, done := range w.pass().Done {
			require.True(t, done.Step.Balance, done.Step.String())
		}
	}
	require.Equal(t, made, w.c.Created())
	require.Equal(t, saves, w.store.Saves())
}

// TestUnresponsiveNodeCausesNoMoves checks that an outage alone never moves data, however long it lasts.
func TestUnresponsiveNodeCausesNoMoves(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(500)
	w.c.Stop("n2")
	for range 2000 {
		require.Empty(t, w.pass().Done)
	}
	require.False(t, w.last.Converged)
	require.True(t, w.last.Health.AllAvailable())
	require.False(t, w.last.Health.AllFull())
}

func TestConcurrentCoordinatorsAreSafe(t *testing.T) {
	base := seeds.Pick(t)
	for i := range uint64(30) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			rnd := random(base, i)
			a := newHarness(t, smallSpec())
			b := &harness{t: t, c: a.c, store: a.store, spec: a.spec, crashIn: -1}
			b.restart()
			for range 4 {
				n := 1 + rnd.IntN(5)
				rf := 1 + rnd.IntN(min(n, 3))
				a.spec.MemberSlots = b.spec.MemberSlots
				a.setSpec(rf, makeSlots(n)...)
				b.setSpec(rf, makeSlots(n)...)
				for range rnd.IntN(40) {
					w := []*harness{a, b}[rnd.IntN(2)]
					_, err := w.co.Tick(t.Context())
					require.True(t, err == nil || errors.Is(err, cluster.ErrConflict), "%v", err)
					if rnd.IntN(2) == 0 {
						a.c.Step()
					}
					require.Empty(t, a.c.Violations())
				}
			}
			a.runUntilConverged(500)
			a.requireConverged()
		})
	}
}

func TestStaleRecordBlocksAllChanges(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(500)
	old, err := w.store.Load(t.Context())
	require.NoError(t, err)
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(500)
	in := w.input()
	in.Record = old
	in.Spec.ReplicationFactor = 1
	d := coordinator.Plan(in)
	require.Nil(t, d.NextMap)
	require.Empty(t, d.Steps)
	require.Equal(t, coordinator.ReasonStaleRecord, d.Blocked[0].Reason)
}

func TestHeartbeatSignalsOnlyOnChange(t *testing.T) {
	c := coordtest.New()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go c.Run(ctx, time.Millisecond)
	co := coordinator.New(coordinator.Config{
		Store: &coordtest.Store{}, Dial: c.Dial, HeartbeatInterval: 5 * time.Millisecond, PassInterval: time.Millisecond,
		Limits: coordinator.Limits{LeaderBalanceDelay: time.Hour},
	})
	spec := smallSpec()
	spec.ReplicationFactor, spec.MemberSlots = 3, nil
	for _, slot := range makeSlots(3) {
		slot.Wanted = true
		c.AddNode(slot.Name, "")
		spec.MemberSlots = append(spec.MemberSlots, slot)
	}
	co.SetSpec(spec)
	done := make(chan struct{})
	go func() { defer close(done); co.Run(ctx) }()

	// Run the loop of a local cluster, which ticks only when a heartbeat signals.
	wait := func(what string, ok func(coordinator.Result) bool) {
		deadline := time.After(20 * time.Second)
		for {
			select {
			case <-co.Changed():
				r, err := co.Tick(ctx)
				require.NoError(t, err)
				if ok(r) {
					return
				}
			case <-deadline:
				require.FailNow(t, "the coordinator was not woken", what)
			}
		}
	}
	wait("to converge", func(r coordinator.Result) bool { return r.Converged })
	quiet := 0
	for quiet < 20 { // wait until heartbeats stop signaling
		select {
		case <-co.Changed():
			_, err := co.Tick(ctx)
			require.NoError(t, err)
			quiet = 0
		case <-time.After(5 * time.Millisecond):
			quiet++
		}
	}
	c.Stop("n2")
	wait("detect that n2 is down", func(r coordinator.Result) bool { return !r.Converged })
	c.Start("n2")
	wait("detect that n2 is up", func(r coordinator.Result) bool { return r.Converged })
	cancel()
	<-done
}

// A changed spec must not be planned with an observation made before the change. Otherwise a cluster with a newly
// broken replica could be reported as safe to stop.
func TestSpecChangeInvalidatesCachedObservation(t *testing.T) {
	for _, isNew := range []bool{false, true} {
		w := newHarness(t, smallSpec())
		w.setSpec(3, makeSlots(3)...)
		w.runUntilConverged(500)
		w.co.Heartbeat(t.Context())
		w.c.Damage("n1", 0)
		w.spec.Paused = isNew
		w.co.SetSpec(w.spec)
		r, err := w.co.Tick(t.Context())
		require.NoError(t, err)
		require.Equal(t, !isNew, r.Health.FullyRedundant(), "only an unchanged spec reuses the heartbeat's observation")
	}
}

func TestTickReportsUnreadableRecord(t *testing.T) {
	co := coordinator.New(coordinator.Config{Store: brokenStore{}, Dial: coordtest.New().Dial})
	r, err := co.Tick(t.Context())
	require.ErrorContains(t, err, "disk on fire")
	require.Equal(t, coordinator.ReasonRecordUnreadable, r.Blocked[0].Reason)
}

type brokenStore struct{ coordinator.Store }

func (brokenStore) Load(context.Context) (*coordinator.Record, error) {
	return nil, fmt.Errorf("disk on fire")
}

func TestProgressSurvivesRestartAndSpecChange(t *testing.T) {
	spec := smallSpec()
	spec.Partitions, spec.MaxConcurrentMoves = 16, 2
	w := newHarness(t, spec)
	w.setSpec(2, makeSlots(3)...)
	w.runUntilConverged(500)
	w.c.Write(10, 1000)
	w.setSpec(2, makeSlots(5)...)
	total, done := 0, 0
	for {
		r := w.pass()
		if r.Converged {
			break
		}
		if !r.Progress.Active {
			continue
		}
		if total == 0 {
			total = r.Progress.MovesTotal
			require.Equal(t, 13, total, "two joining nodes get two fifths of 32 replicas")
		}
		require.Equal(t, total, r.Progress.MovesTotal)
		require.GreaterOrEqual(t, r.Progress.MovesDone, done, "progress must not decrease")
		if done = r.Progress.MovesDone; done%3 == 0 {
			w.restart()
		}
	}
	require.Equal(t, total-1, done, "the last move completes in the pass that converges")
	require.Equal(t, 100, w.last.Progress.Percent)

	w.setSpec(2, makeSlots(6)...)
	for w.last.Progress.MovesDone < 2 {
		w.pass()
	}
	before := w.last.Progress
	w.setSpec(2, makeSlots(7)...)
	w.pass()
	require.Equal(t, before.MovesDone, w.last.Progress.MovesDone)
	for w.last.Progress.Splits > 0 { // they come before the new moves
		w.pass()
	}
	require.Greater(t, w.last.Progress.MovesTotal, before.MovesTotal)
}

func TestZoneChangeMovesReplicas(t *testing.T) {
	w := newHarness(t, smallSpec())
	list := makeSlots(6)
	for i := range list {
		list[i].Zone = []string{"a", "b"}[i%2]
	}
	w.setSpec(2, list...)
	w.runUntilConverged(500)
	for i := range list {
		list[i].Zone = []string{"a", "b", "c"}[i/2]
	}
	w.setSpec(2, list...)
	w.runUntilConverged(500)
	zone := map[string]string{}
	for _, s := range list {
		zone[s.Name] = s.Zone
	}
	for p, nodes := range w.c.Placement(w.last.ClusterID) {
		require.NotEqual(t, zone[nodes[0]], zone[nodes[1]], "partition %d", p)
	}
}

func TestSettingsArePublished(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(1, makeSlots(2)...)
	w.runUntilConverged(500)
	epoch, revision := w.last.Epoch, w.last.Revision
	w.spec.Settings = cluster.DefaultSettings()
	w.spec.Settings.Reads = cluster.ReadsAny
	w.co.SetSpec(w.spec)
	w.runUntilConverged(500)
	require.Equal(t, epoch, w.last.Epoch, "the ring did not change")
	require.Greater(t, w.last.Revision, revision)
	for _, s := range w.spec.MemberSlots {
		status, err := w.c.Dial(s).Status(t.Context())
		require.NoError(t, err)
		require.Equal(t, w.last.Revision, status.Revision)
	}
}
