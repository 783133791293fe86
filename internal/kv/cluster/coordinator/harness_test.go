package coordinator_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
)

var update = flag.Bool("update", false, "rewrite the golden files")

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
	logger      *slog.Logger                     // for the coordinator; may be nil
	last        coordinator.Result
	removed     []string
}

func newHarness(t testing.TB, spec coordinator.Spec) *harness {
	w := &harness{t: t, c: coordtest.New(), store: &coordtest.Store{}, spec: spec, crashIn: -1}
	w.restart()
	return w
}

// restart replaces the coordinator with a new one. Only the record survives.
func (h *harness) restart() {
	ids := 0
	h.co = coordinator.New(coordinator.Config{
		Store: crashStore{h}, Clock: h.c.Now, Sequential: true, Logger: h.logger,
		Dial:         func(s coordinator.MemberSlot) cluster.Admin { return crashAdmin{h.c.Dial(s), h} },
		Limits:       coordinator.Limits{LeaderBalanceDelay: time.Second, TransferCooldown: 2 * time.Second},
		NewClusterID: func() string { ids++; return fmt.Sprintf("c%d-%d", h.crashes, ids) },
	})
	h.co.SetSpec(h.spec)
}

// setSpec sets the replication factor and the wanted member slots. Other existing slots stay in the spec as unwanted.
func (h *harness) setSpec(rf int, memberSlots ...coordinator.MemberSlot) {
	h.spec.ReplicationFactor = rf
	old := h.spec.MemberSlots
	h.spec.MemberSlots = nil
	for _, s := range memberSlots {
		s.Wanted = true
		h.spec.MemberSlots = append(h.spec.MemberSlots, s)
		h.c.AddNode(s.Name, s.Zone)
	}
	for _, s := range old {
		if !slices.ContainsFunc(memberSlots, func(x coordinator.MemberSlot) bool { return x.Name == s.Name }) {
			s.Wanted = false
			h.spec.MemberSlots = append(h.spec.MemberSlots, s)
		}
	}
	h.co.SetSpec(h.spec)
}

// pass runs one Tick, deletes removable member slots, and steps the simulation.
func (h *harness) pass() coordinator.Result {
	ctx, cancel := context.WithCancel(h.t.Context())
	h.cancel = cancel
	defer cancel()
	r, err := h.co.Tick(ctx)
	h.report(r)
	switch {
	case ctx.Err() != nil: // crashed
		h.crashes++
		h.crashIn = -1
		h.restart()
	case err != nil:
		require.NoError(h.t, err)
	default:
		h.last = r
		h.removeSlots(r.Removable)
	}
	h.c.Step()
	require.Empty(h.t, h.c.Violations())
	return r
}

func (h *harness) report(r coordinator.Result) {
	if h.logf == nil {
		return
	}
	for _, e := range r.Events {
		h.logf("* %s: %s", e.Reason, e.Message)
	}
	for _, s := range r.Done {
		if s.Err != nil {
			h.logf("  %s (%s): %v", s.Step, s.Step.Note, s.Err)
		} else {
			h.logf("  %s (%s)", s.Step, s.Step.Note)
		}
	}
}

func (h *harness) removeSlots(removable []coordinator.Removal) {
	for _, r := range removable {
		require.True(h.t, coordinator.Proven(r.Proof))
		if h.logf != nil {
			h.logf("- %s is deleted: %s", r.MemberSlot, coordinator.Describe(r.Proof))
		}
		h.c.RemoveNode(r.MemberSlot)
		h.removed = append(h.removed, r.MemberSlot)
		h.spec.MemberSlots = slices.DeleteFunc(slices.Clone(h.spec.MemberSlots), func(s coordinator.MemberSlot) bool {
			return s.Name == r.MemberSlot
		})
		h.co.SetSpec(h.spec)
	}
}

// runUntilConverged runs passes until the coordinator reports convergence and no slots remain to be deleted.
func (h *harness) runUntilConverged(maxPasses int) coordinator.Result {
	h.t.Helper()
	for range maxPasses {
		if r := h.pass(); r.Converged && len(r.Removable) == 0 {
			return r
		}
	}
	require.FailNow(h.t, "the cluster did not converge", "after %d passes: blocked %v, progress %+v, kept %v, notes %v, truth %v", maxPasses,
		h.last.Blocked, h.last.Progress, h.last.Kept, h.last.Notes,
		h.c.ConvergenceProblems(h.last.ClusterID, h.wantedSlots(), h.spec.ReplicationFactor))
	return coordinator.Result{}
}

func (h *harness) wantedSlots() (names []string) {
	for _, s := range h.spec.MemberSlots {
		if s.Wanted {
			names = append(names, s.Name)
		}
	}
	return names
}

// requireConverged checks that the simulated cluster really matches the spec.
func (h *harness) requireConverged() {
	h.t.Helper()
	require.Empty(h.t, h.c.ConvergenceProblems(h.last.ClusterID, h.wantedSlots(), h.spec.ReplicationFactor))
	require.Empty(h.t, h.c.Lost())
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
func (h *harness) injectCrash() (applied bool, err error) {
	if h.crashIn < 0 {
		return true, nil
	}
	h.crashIn--
	if h.crashIn >= 0 {
		return true, nil
	}
	h.cancel()
	return !h.crashBefore, errCrashed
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

func (a crashAdmin) ChangeLayout(ctx context.Context, q cluster.ChangeLayout) error {
	return a.do(func() error { return a.Admin.ChangeLayout(context.WithoutCancel(ctx), q) })
}

func random(seed, stream uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, stream)) }
