package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// operator runs a coordinator. The coordinator makes blocking calls, so it runs on its own goroutine, but never
// concurrently with the simulation: each waits until the other hands back control.
type operator struct {
	w       *world
	name    string
	c       *coordinator.Coordinator
	calls   chan *adminCall
	results chan passResult
	dead    bool
	busy    bool
	last    coordinator.Result
}

type passResult struct {
	result coordinator.Result
	err    error
}

// adminCall is an in-flight call to a node.
type adminCall struct {
	machine string
	do      func(ctx context.Context, a cluster.Admin) error
	reply   chan error
}

var errOperatorGone = errors.New("the coordinator has crashed")

func (w *world) startOperator(name string) *operator {
	o := &operator{w: w, name: name, calls: make(chan *adminCall), results: make(chan passResult)}
	ids := w.random("cluster IDs")
	o.c = coordinator.New(coordinator.Config{
		Store: operatorStore{o}, Dial: func(s coordinator.MemberSlot) cluster.Admin { return adminClient{o: o, machine: s.Name} },
		Clock: func() time.Time { return time.UnixMilli(epoch + w.now/1e6) }, Sequential: true, CallTimeout: time.Hour,
		NewClusterID: func() string { return fmt.Sprintf("%016x", ids.Uint64()) }, Logger: w.logger(w.name + name),
		Limits: w.limits(),
	})
	w.operators = append(w.operators, o)
	w.after(between(w.random(name), 0, 500*time.Millisecond), nil, o.pass)
	return o
}

// pass starts a reconciliation pass.
func (o *operator) pass() {
	if o.dead {
		return
	}
	o.c.SetSpec(o.w.spec())
	o.busy = true
	go func() {
		r, err := o.c.Tick(context.Background())
		o.results <- passResult{r, err}
	}()
	o.proceed()
}

// proceed runs the coordinator until it makes its next call or finishes its pass.
func (o *operator) proceed() {
	select {
	case c := <-o.calls:
		o.deliver(c)
	case end := <-o.results:
		o.busy = false
		if end.err == nil {
			o.last = end.result
			o.w.afterPass(o)
		}
		if !o.dead {
			o.w.after(between(o.w.random(o.name), 100*time.Millisecond, 400*time.Millisecond), nil, o.pass)
		}
	}
}

// crash stops the coordinator at once. An in-flight call may still take effect.
func (o *operator) crash() {
	o.dead = true
	o.w.operators = slices.DeleteFunc(o.w.operators, func(x *operator) bool { return x == o })
	o.w.logf("%s crashed", o.name)
}

// deliver sends a call and its reply over the simulated network.
func (o *operator) deliver(c *adminCall) {
	w := o.w
	random := w.random(o.name)
	answered := false
	answer := func(err error) {
		if !answered {
			answered = true
			c.reply <- err
			o.proceed()
		}
	}
	if o.dead {
		answer(errOperatorGone)
		return
	}
	delay := func() time.Duration { return between(random, 200*time.Microsecond, 10*time.Millisecond) }
	requestDelay, replyDelay := delay(), delay()
	w.after(2*time.Second, nil, func() { answer(context.DeadlineExceeded) })
	w.after(requestDelay, nil, func() {
		m := w.machine(c.machine)
		if m == nil || m.process == nil || m.process.node == nil {
			answer(errDown)
			return
		}
		p := m.process
		if w.network.blocked(o.name, c.machine) {
			return
		}
		serve := func() {
			err := c.do(context.Background(), p.node)
			w.after(replyDelay, nil, func() {
				if !w.network.blocked(c.machine, o.name) {
					answer(err)
				}
			})
		}
		w.after(0, p, func() { p.startTask(serve) }) // the removal of a replica may wait for its log to be read
	})
}

// adminClient is the coordinator's client for one node.
type adminClient struct {
	o       *operator
	machine string
}

var _ cluster.Admin = adminClient{}

func (ac adminClient) call(do func(ctx context.Context, a cluster.Admin) error) error {
	if ac.o.dead {
		return errOperatorGone
	}
	c := &adminCall{machine: ac.machine, do: do, reply: make(chan error)}
	ac.o.calls <- c
	return <-c.reply
}

// callInBurst is call for a step that changes where requests must go.
func (ac adminClient) callInBurst(do func(ctx context.Context, a cluster.Admin) error) error {
	return ac.call(func(ctx context.Context, a cluster.Admin) error {
		ac.o.w.mixed.burst()
		return do(ctx, a)
	})
}

// Status implements cluster.Admin.
func (ac adminClient) Status(context.Context) (*cluster.NodeStatus, error) {
	var s *cluster.NodeStatus
	err := ac.call(func(ctx context.Context, a cluster.Admin) (err error) { s, err = a.Status(ctx); return err })
	if err != nil {
		return nil, err
	}
	ac.o.w.health.observe(ac.machine, s)
	if ac.o.w.machine(ac.machine).oldVersion {
		s.BatchFormat = formats.Minimum
	}
	return s, nil
}

// PublishMap implements cluster.Admin.
func (ac adminClient) PublishMap(_ context.Context, m *cluster.Map) error {
	m = m.Clone()
	return ac.call(func(ctx context.Context, a cluster.Admin) error { return a.PublishMap(ctx, m) })
}

// CreateReplica implements cluster.Admin.
func (ac adminClient) CreateReplica(_ context.Context, q cluster.CreateReplica) error {
	return ac.call(func(ctx context.Context, a cluster.Admin) error { return a.CreateReplica(ctx, q) })
}

// ChangeConfig implements cluster.Admin.
func (ac adminClient) ChangeConfig(_ context.Context, q cluster.ChangeConfig) error {
	return ac.callInBurst(func(ctx context.Context, a cluster.Admin) error { return a.ChangeConfig(ctx, q) })
}

// TransferLeader implements cluster.Admin.
func (ac adminClient) TransferLeader(_ context.Context, q cluster.TransferLeader) error {
	return ac.callInBurst(func(ctx context.Context, a cluster.Admin) error { return a.TransferLeader(ctx, q) })
}

// HintAddresses implements cluster.Admin.
func (ac adminClient) HintAddresses(_ context.Context, q cluster.HintAddresses) error {
	return ac.call(func(ctx context.Context, a cluster.Admin) error { return a.HintAddresses(ctx, q) })
}

// ChangeLayout implements cluster.Admin.
func (ac adminClient) ChangeLayout(_ context.Context, q cluster.ChangeLayout) error {
	return ac.call(func(ctx context.Context, a cluster.Admin) error { return a.ChangeLayout(ctx, q) })
}

// SplitPartition implements cluster.Admin.
func (ac adminClient) SplitPartition(_ context.Context, q cluster.SplitPartition) error {
	return ac.callInBurst(func(ctx context.Context, a cluster.Admin) error { return a.SplitPartition(ctx, q) })
}

// RemoveReplica implements cluster.Admin.
func (ac adminClient) RemoveReplica(_ context.Context, q cluster.RemoveReplica) error {
	o := ac.o.w.oracle
	return ac.call(func(ctx context.Context, a cluster.Admin) error {
		err := a.RemoveReplica(ctx, q)
		if n := ac.o.w.machine(ac.machine).running(); err == nil && n != nil {
			k := nodePartitionKey{n.ID(), q.Partition}
			o.removed[k] = max(o.removed[k], q.ID)
		}
		return err
	})
}

// ForceSoleVoter implements cluster.Admin.
func (ac adminClient) ForceSoleVoter(_ context.Context, q cluster.SoleVoter) error {
	return ac.call(func(ctx context.Context, a cluster.Admin) error { return a.ForceSoleVoter(ctx, q) })
}

// Drain implements cluster.Admin.
func (ac adminClient) Drain(context.Context) error {
	return errors.New("the simulated coordinator does not drain nodes")
}

// recordStore holds the record that all coordinators share. It never loses a write.
type recordStore struct {
	record  *coordinator.Record
	version int
}

// operatorStore is one coordinator's view of the recordStore.
type operatorStore struct{ o *operator }

// Load implements coordinator.Store.
func (s operatorStore) Load(context.Context) (*coordinator.Record, error) {
	if s.o.dead {
		return nil, errOperatorGone
	}
	r := s.o.w.store.record.Clone()
	r.Version = strconv.Itoa(s.o.w.store.version)
	return r, nil
}

// Save implements coordinator.Store.
func (s operatorStore) Save(_ context.Context, r *coordinator.Record) error {
	st := s.o.w.store
	switch {
	case s.o.dead:
		return errOperatorGone
	case r.Version != strconv.Itoa(st.version):
		return fmt.Errorf("concurrent write: %w", cluster.ErrConflict)
	}
	st.version++
	r.Version = strconv.Itoa(st.version)
	st.record = r.Clone()
	return nil
}

// spec returns the current desired state of the cluster.
func (w *world) spec() coordinator.Spec {
	s := coordinator.Spec{
		ReplicationFactor: w.replicas, Partitions: w.config.Partitions, VirtualNodes: 32,
		Settings: cluster.DefaultSettings(), Restore: w.backup.restoreSpec(),
		Databases: w.layouts.wanted.WithoutKeyGroups(), ChangeDatabases: true, KeyGroups: w.layouts.wanted.KeyGroups(), ChangeKeyGroups: true,
	}
	if !w.compactsRarely {
		s.Settings.CompactionOperations, s.Settings.CompactionBytes = 300, w.config.Segment
	}
	if w.config.Cache {
		s.Settings.Eviction.Policy = "volatile-lfu"
	}
	switch {
	case !w.config.Splits || !w.store.record.Initialized:
	case !w.wantsMerges():
		s.Partitions = w.config.mostPartitions()
	case w.config.Fewest:
		s.Goal = coordinator.FewestPartitions
	}
	if w.config.Interval {
		s.Settings.Sync = cluster.SyncInterval
	}
	if w.config.ReadIndex {
		s.Settings.Reads = cluster.ReadsIndex
	}
	for _, m := range w.machines {
		if !m.removed {
			s.MemberSlots = append(s.MemberSlots, coordinator.MemberSlot{Name: m.name, PeerAddress: m.name, Zone: m.zone, Wanted: !m.leaving})
		}
	}
	w.site.configure(&s)
	return s
}

// afterPass does what an administrator would with the coordinator's result. It removes the machines that are reported as removable.
func (w *world) afterPass(o *operator) {
	w.layouts.withdrawIfStalled(o.last.Blocked)
	for _, r := range o.last.Removable {
		if m := w.machine(r.MemberSlot); m != nil && m.leaving && !m.removed {
			w.logf("%s is removed from the cluster", m.name)
			m.removed = true
			if m.process != nil {
				m.process.kill()
			}
		}
	}
}
