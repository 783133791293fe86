package coordinator_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/kv/coordinator/coordtest"
)

var (
	seedFlag = flag.Uint64("seed", 0, "seed of the random tests; 0 takes RINGKV_SEED or a new one")
	update   = flag.Bool("update", false, "write the golden files anew")
)

// seed returns the seed to use and prints it, so that a failure can be replayed
// with -seed or RINGKV_SEED.
func seed(t testing.TB) uint64 {
	seed := *seedFlag
	if env := os.Getenv("RINGKV_SEED"); seed == 0 && env != "" {
		var err error
		seed, err = strconv.ParseUint(env, 10, 64)
		require.NoError(t, err)
	}
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	t.Logf("seed %d", seed)
	return seed
}

// harness runs a coordinator that can crash against a simulated cluster, and deletes removable member slots as the
// operator would.
type harness struct {
	t     testing.TB
	c     *coordtest.Cluster
	store *coordtest.Store
	co    *coordinator.Coordinator
	spec  coordinator.Spec
	// crashIn is the number of changes (node calls or record saves) before the coordinator crashes. Negative means
	// never.
	crashIn     int
	crashBefore bool // crash before the change instead of after it
	cancel      context.CancelFunc
	crashes     int
	logf        func(format string, args ...any) // may be nil
	last        coordinator.Result
	removed     []string
}

func newHarness(t testing.TB, spec coordinator.Spec) *harness {
	w := &harness{t: t, c: coordtest.New(), store: &coordtest.Store{}, spec: spec, crashIn: -1}
	w.restart()
	return w
}

// restart replaces the coordinator with a new one. Only the record survives.
func (w *harness) restart() {
	ids := 0
	w.co = coordinator.New(coordinator.Config{
		Store: crashStore{w}, Clock: w.c.Now, Sequential: true,
		Dial:         func(s coordinator.MemberSlot) cluster.Admin { return crashAdmin{w.c.Dial(s), w} },
		Limits:       coordinator.Limits{LeaderBalanceDelay: time.Second, TransferCooldown: 2 * time.Second},
		NewClusterID: func() string { ids++; return fmt.Sprintf("c%d-%d", w.crashes, ids) },
	})
	w.co.SetSpec(w.spec)
}

// setSpec sets the replication factor and the wanted member slots. Other existing slots stay in the spec as unwanted.
func (w *harness) setSpec(rf int, memberSlots ...coordinator.MemberSlot) {
	w.spec.ReplicationFactor = rf
	old := w.spec.MemberSlots
	w.spec.MemberSlots = nil
	for _, s := range memberSlots {
		s.Wanted = true
		w.spec.MemberSlots = append(w.spec.MemberSlots, s)
		w.c.AddNode(s.Name, s.Zone)
	}
	for _, s := range old {
		if !slices.ContainsFunc(memberSlots, func(x coordinator.MemberSlot) bool { return x.Name == s.Name }) {
			s.Wanted = false
			w.spec.MemberSlots = append(w.spec.MemberSlots, s)
		}
	}
	w.co.SetSpec(w.spec)
}

// pass runs one Tick, deletes removable member slots, and steps the simulation.
func (w *harness) pass() coordinator.Result {
	ctx, cancel := context.WithCancel(w.t.Context())
	w.cancel = cancel
	defer cancel()
	r, err := w.co.Tick(ctx)
	w.report(r)
	switch {
	case ctx.Err() != nil: // crashed
		w.crashes++
		w.crashIn = -1
		w.restart()
	case err != nil:
		require.NoError(w.t, err)
	default:
		w.last = r
		w.removeSlots(r.Removable)
	}
	w.c.Step()
	require.Empty(w.t, w.c.Violations())
	return r
}

func (w *harness) report(r coordinator.Result) {
	if w.logf == nil {
		return
	}
	for _, e := range r.Events {
		w.logf("* %s: %s", e.Reason, e.Message)
	}
	for _, s := range r.Done {
		if s.Err != nil {
			w.logf("  %s (%s): %v", s.Step, s.Step.Note, s.Err)
		} else {
			w.logf("  %s (%s)", s.Step, s.Step.Note)
		}
	}
}

func (w *harness) removeSlots(removable []coordinator.Removal) {
	for _, r := range removable {
		require.True(w.t, coordinator.Proven(r.Proof))
		if w.logf != nil {
			w.logf("- %s is deleted: %s", r.MemberSlot, coordinator.Describe(r.Proof))
		}
		w.c.RemoveNode(r.MemberSlot)
		w.removed = append(w.removed, r.MemberSlot)
		w.spec.MemberSlots = slices.DeleteFunc(slices.Clone(w.spec.MemberSlots), func(s coordinator.MemberSlot) bool { return s.Name == r.MemberSlot })
		w.co.SetSpec(w.spec)
	}
}

// runUntilConverged runs passes until the coordinator reports convergence and no slots remain to be deleted.
func (w *harness) runUntilConverged(maxPasses int) coordinator.Result {
	w.t.Helper()
	for range maxPasses {
		if r := w.pass(); r.Converged && len(r.Removable) == 0 {
			return r
		}
	}
	require.FailNow(w.t, "the cluster did not converge", "after %d passes: blocked %v, progress %+v, kept %v, notes %v, truth %v", maxPasses,
		w.last.Blocked, w.last.Progress, w.last.Kept, w.last.Notes, w.c.ConvergenceProblems(w.last.ClusterID, w.wantedSlots(), w.spec.ReplicationFactor))
	return coordinator.Result{}
}

func (w *harness) wantedSlots() (names []string) {
	for _, s := range w.spec.MemberSlots {
		if s.Wanted {
			names = append(names, s.Name)
		}
	}
	return names
}

// requireConverged checks that the simulated cluster really matches the spec.
func (w *harness) requireConverged() {
	w.t.Helper()
	require.Empty(w.t, w.c.ConvergenceProblems(w.last.ClusterID, w.wantedSlots(), w.spec.ReplicationFactor))
	require.Empty(w.t, w.c.Lost())
}

// makeSlots returns n member slots named n0, n1, ..., assigned to the zones round-robin.
func makeSlots(n int, zones ...string) []coordinator.MemberSlot {
	out := make([]coordinator.MemberSlot, n)
	for i := range out {
		out[i] = coordinator.MemberSlot{Name: fmt.Sprintf("n%d", i), PeerAddress: fmt.Sprintf("n%d:7000", i)}
		if len(zones) > 0 {
			out[i].Zone = zones[i%len(zones)]
		}
	}
	return out
}

var errCrashed = errors.New("the coordinator died")

// injectCrash counts a change and crashes the coordinator if it is due. It reports whether the change should still be
// applied.
func (w *harness) injectCrash() (applied bool, err error) {
	if w.crashIn < 0 {
		return true, nil
	}
	w.crashIn--
	if w.crashIn >= 0 {
		return true, nil
	}
	w.cancel()
	return !w.crashBefore, errCrashed
}

type crashStore struct{ w *harness }

func (s crashStore) Load(ctx context.Context) (*coordinator.Record, error) {
	return s.w.store.Load(ctx)
}

func (s crashStore) Save(ctx context.Context, r *coordinator.Record) error {
	made, err := s.w.injectCrash()
	if made {
		if saved := s.w.store.Save(ctx, r); err == nil {
			err = saved
		}
	}
	return err
}

// crashAdmin injects coordinator crashes into mutating calls.
type crashAdmin struct {
	cluster.Admin
	w *harness
}

func (a crashAdmin) do(call func() error) error {
	made, err := a.w.injectCrash()
	if made {
		if done := call(); err == nil {
			err = done
		}
	}
	return err
}

func (a crashAdmin) PublishMap(ctx context.Context, m *cluster.Map) error {
	return a.do(func() error { return a.Admin.PublishMap(context.WithoutCancel(ctx), m) })
}

func (a crashAdmin) CreateReplica(ctx context.Context, q cluster.CreateReplica) error {
	return a.do(func() error { return a.Admin.CreateReplica(context.WithoutCancel(ctx), q) })
}

func (a crashAdmin) ChangeConfig(ctx context.Context, q cluster.ChangeConfig) error {
	return a.do(func() error { return a.Admin.ChangeConfig(context.WithoutCancel(ctx), q) })
}

func (a crashAdmin) TransferLeader(ctx context.Context, q cluster.TransferLeader) error {
	return a.do(func() error { return a.Admin.TransferLeader(context.WithoutCancel(ctx), q) })
}

func (a crashAdmin) RemoveReplica(ctx context.Context, q cluster.RemoveReplica) error {
	return a.do(func() error { return a.Admin.RemoveReplica(context.WithoutCancel(ctx), q) })
}

func (a crashAdmin) ForceSoleVoter(ctx context.Context, q cluster.SoleVoter) error {
	return a.do(func() error { return a.Admin.ForceSoleVoter(context.WithoutCancel(ctx), q) })
}

func (a crashAdmin) SplitPartition(ctx context.Context, q cluster.SplitPartition) error {
	return a.do(func() error { return a.Admin.SplitPartition(context.WithoutCancel(ctx), q) })
}

func random(seed, stream uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, stream)) }
