package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Config configures a Coordinator. Store and Dial are required.
type Config struct {
	Store Store
	// Dial returns an admin client for the node in a member slot. It is called before every request, so it must be
	// cheap and must not open a connection.
	Dial func(MemberSlot) cluster.Admin
	// Clock defaults to time.Now.
	Clock func() time.Time
	// Logger defaults to a logger that discards its output.
	Logger *slog.Logger
	// HeartbeatInterval is how often Run polls the nodes. The default is 1s.
	HeartbeatInterval time.Duration
	// CallTimeout bounds every call to a node; default 2 s.
	CallTimeout time.Duration
	// PassInterval is the time between passes while moves are in progress. The default is 100ms.
	PassInterval time.Duration
	Limits       Limits
	// NewClusterID defaults to cluster.NewClusterID. Tests override it.
	NewClusterID func() string
	// Sequential makes a pass call nodes one at a time, in spec and plan order, so that tests are deterministic.
	Sequential bool
}

// Coordinator observes the nodes, plans steps and executes them. Its methods are safe for concurrent use; passes run
// one at a time.
type Coordinator struct {
	config   Config
	observer *observer
	changed  chan struct{}

	mu   sync.Mutex // guards spec
	spec Spec

	passMu    sync.Mutex // serializes passes; guards the fields below
	hints     Hints
	traffic   trafficWarnings
	recent    recentSteps
	movesLeft int // moves left after the last pass; negative before the first
	// cached is the last heartbeat's observation, until a pass consumes it. It saves the pass that the heartbeat
	// triggers from waiting for an unresponsive node a second time.
	cached cachedObservation

	lastMu          sync.Mutex // guards lastFingerprint
	lastFingerprint string     // of the decision of the last pass or heartbeat
}

// cachedObservation is an observation, the spec it was made for, and the time it completed.
type cachedObservation struct {
	spec        Spec
	observation Observation
	at          time.Time
}

// New returns a coordinator with an empty spec. Call SetSpec to set the desired state.
func New(config Config) *Coordinator {
	config.HeartbeatInterval = cmp.Or(config.HeartbeatInterval, time.Second)
	config.CallTimeout = cmp.Or(config.CallTimeout, 2*time.Second)
	config.PassInterval = cmp.Or(config.PassInterval, 100*time.Millisecond)
	if config.Clock == nil {
		config.Clock = time.Now
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	if config.NewClusterID == nil {
		config.NewClusterID = cluster.NewClusterID
	}
	return &Coordinator{
		config: config,
		observer: &observer{dial: config.Dial, clock: config.Clock, timeout: config.CallTimeout, sequential: config.Sequential,
			known: map[string]liveness{}},
		changed:   make(chan struct{}, 1),
		movesLeft: -1,
		hints:     Hints{Transferred: map[uint32]time.Time{}, MinReplicaID: map[uint32]uint64{}},
	}
}

// SetSpec sets the desired state, starting with the next pass.
func (c *Coordinator) SetSpec(s Spec) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.MemberSlots = append([]MemberSlot(nil), s.MemberSlots...)
	c.spec = s
}

func (c *Coordinator) currentSpec() Spec {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spec
}

// Changed returns a channel that is signaled when a heartbeat finds that a Tick is needed. It buffers at most one
// signal.
func (c *Coordinator) Changed() <-chan struct{} { return c.changed }

// Run polls all nodes every HeartbeatInterval until ctx is done, and signals Changed when the cluster's state has
// changed or there is work to do. It never modifies the cluster; only Tick does.
func (c *Coordinator) Run(ctx context.Context) {
	ticker := time.NewTicker(c.config.HeartbeatInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		c.heartbeat(ctx)
	}
}

func (c *Coordinator) heartbeat(ctx context.Context) {
	spec := c.currentSpec()
	if len(spec.MemberSlots) == 0 {
		return
	}
	record, err := c.config.Store.Load(ctx)
	if err != nil {
		return // Tick reports the error
	}
	c.passMu.Lock()
	in := c.input(spec, record, c.observer.observe(ctx, spec.MemberSlots))
	c.cached = cachedObservation{spec, in.Observation, in.Now}
	d := Plan(in)
	c.passMu.Unlock()
	if ctx.Err() == nil && c.needsTick(d) {
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
}

// observe polls all nodes, or reuses a recent heartbeat's observation. The observation is not reused if the spec has
// changed since, because the new spec may be based on newer information. The caller must hold passMu.
func (c *Coordinator) observe(ctx context.Context, spec Spec) Observation {
	last := c.cached
	c.cached = cachedObservation{}
	if last.observation != nil && reflect.DeepEqual(last.spec, spec) && c.config.Clock().Sub(last.at) <= c.config.HeartbeatInterval/2 {
		return last.observation
	}
	return c.observer.observe(ctx, spec.MemberSlots)
}

// input builds the Input for Plan. The caller must hold passMu.
func (c *Coordinator) input(spec Spec, record *Record, observation Observation) Input {
	return Input{
		Spec: spec, Record: record, Observation: observation, Now: c.config.Clock(),
		NewClusterID: c.config.NewClusterID(), Hints: c.hints, Limits: c.config.Limits,
	}
}

// Plan polls the nodes and returns what Tick would do now, without doing it.
func (c *Coordinator) Plan(ctx context.Context) (Decision, error) {
	record, err := c.config.Store.Load(ctx)
	if err != nil {
		return Decision{}, fmt.Errorf("load the cluster record: %w", err)
	}
	c.passMu.Lock()
	defer c.passMu.Unlock()
	spec := c.currentSpec()
	return Plan(c.input(spec, record, c.observer.observe(ctx, spec.MemberSlots))), nil
}

// Observe is like Tick, but changes nothing: it neither saves the record nor executes a step.
func (c *Coordinator) Observe(ctx context.Context) (Result, error) {
	c.passMu.Lock()
	defer c.passMu.Unlock()
	record, err := c.config.Store.Load(ctx)
	if err != nil {
		return Result{}, fmt.Errorf("load the cluster record: %w", err)
	}
	spec := c.currentSpec()
	in := c.input(spec, record, c.observe(ctx, spec))
	if err := ctx.Err(); err != nil {
		return Result{At: in.Now}, err
	}
	d := Plan(in)
	result := c.result(in, d, nil)
	result.Progress, _ = progress(record.Rebalance, d.Remaining, c.movesLeft, !d.Health.AllAvailable(), in.Now)
	return result, nil
}

// Tick runs one pass: it polls all nodes, plans, saves the record if the map changed, and executes the steps. It takes
// at most a few call timeouts and is safe to interrupt at any point.
//
// An error means that the whole pass failed, because the store failed or ctx is done. Errors from individual steps are
// in Result.Done.
func (c *Coordinator) Tick(ctx context.Context) (Result, error) {
	c.passMu.Lock()
	defer c.passMu.Unlock()
	spec := c.currentSpec()
	record, err := c.config.Store.Load(ctx)
	if err != nil {
		return Result{At: c.config.Clock(), Blocked: []Blocked{{ReasonRecordUnreadable, err.Error()}}}, fmt.Errorf("load the cluster record: %w",
			err)
	}
	in := c.input(spec, record, c.observe(ctx, spec))
	if err := ctx.Err(); err != nil {
		return Result{At: in.Now}, err
	}
	d, events, err := c.planAndSaveRecord(ctx, &in)
	if err != nil {
		return Result{At: in.Now, Blocked: []Blocked{{ReasonRecordUnreadable, err.Error()}}}, err
	}
	result := c.result(in, d, events)
	progress, totals := progress(in.Record.Rebalance, d.Remaining, c.movesLeft, !d.Health.AllAvailable(), in.Now)
	result.Progress, c.movesLeft = progress, d.Remaining.Moves
	if err := c.saveRebalance(ctx, in.Record, totals); err != nil {
		return result, err
	}
	result.Done = c.execute(ctx, in, d.Steps)
	result.Notes = append(result.Notes, refusedRemovals(result.Done)...)
	result.RequeueAfter = c.requeueAfter(d)
	c.needsTick(d) // update the fingerprint, so the next heartbeat does not signal the same state
	c.log(result)
	return result, ctx.Err()
}

// planAndSaveRecord plans, and saves the record and plans again for as long as the plan changes the record. On return,
// in.Record is the saved record.
func (c *Coordinator) planAndSaveRecord(ctx context.Context, in *Input) (Decision, []Event, error) {
	var events []Event
	for range 4 { // enough for create and publish, or for a change and its consequences
		d := Plan(*in)
		events = append(events, d.Events...)
		if d.NextMap == nil && !d.MarkInitialized {
			c.hints.recordMerges(&d, in.Now)
			return d, events, nil
		}
		record := in.Record.Clone()
		if d.NextMap != nil {
			record.Map, record.ClusterID = d.NextMap, d.NextMap.ClusterID
		}
		if d.MarkInitialized {
			record.Initialized = true
		}
		if err := c.config.Store.Save(ctx, record); err != nil {
			return d, nil, fmt.Errorf("save the cluster record: %w", err)
		}
		in.Record = record
	}
	return Decision{}, events, errors.New("the plan keeps changing the cluster map: this is a bug")
}

// saveRebalance saves the rebalance totals when a rebalance starts, grows or ends.
func (c *Coordinator) saveRebalance(ctx context.Context, record *Record, totals *Rebalance) error {
	was := record.Rebalance
	if was == nil && totals == nil || was != nil && totals != nil && *was == *totals {
		return nil
	}
	record = record.Clone()
	record.Rebalance = totals
	if err := c.config.Store.Save(ctx, record); err != nil {
		return fmt.Errorf("save the cluster record: %w", err)
	}
	return nil
}

func (c *Coordinator) result(in Input, d Decision, events []Event) Result {
	r := Result{
		At: in.Now, Converged: d.Converged, Health: d.Health, Members: d.Members, Blocked: d.Blocked,
		Removable: d.Removable, Kept: d.Kept, Replacements: d.Replacements, Notes: d.Notes, Merges: d.Merges,
		Events:      c.traffic.dropRepeated(events, in.Now),
		Initialized: in.Record.Initialized,
	}
	if m := in.Record.Map; m != nil {
		r.ClusterID, r.Epoch, r.Revision = m.ClusterID, m.Epoch, m.Revision
		r.ReplicationFactor, r.Partitions, r.Format = m.ReplicationFactor, d.Health.Partitions, m.Format()
	}
	return r
}

// requeueAfter returns the delay until the next pass, or 0 to wait for a change.
func (c *Coordinator) requeueAfter(d Decision) time.Duration {
	changes := slices.ContainsFunc(d.Steps, func(s Step) bool { return s.Addresses == nil }) // hints repeat while a link is broken
	switch {
	case d.Converged && len(d.Steps) == 0:
		return 0
	case changes || d.Remaining.Active > 0 || d.Remaining.Cleanups > 0 || d.Remaining.Splits > 0 || d.Remaining.Merges > 0:
		return c.config.PassInterval
	}
	return c.config.HeartbeatInterval
}

func (c *Coordinator) log(r Result) {
	for _, e := range r.Events {
		c.config.Logger.Info("cluster changed", "event", e.Reason, "message", e.Message, "epoch", r.Epoch, "revision", r.Revision)
	}
	for _, s := range r.Done {
		switch {
		case s.Err == nil && c.recent.add(s.Step, r.At):
			c.config.Logger.Debug("step repeated", "step", s.Step.String())
		case s.Err == nil:
			c.config.Logger.Info("step done", "step", s.Step.String(), "why", s.Step.Note)
		case errors.Is(s.Err, cluster.ErrConflict) || errors.Is(s.Err, cluster.ErrNotLeader):
			c.config.Logger.Debug("step is obsolete", "step", s.Step.String(), "error", s.Err)
		default:
			c.config.Logger.Warn("step failed", "step", s.Step.String(), "why", s.Step.Note, "error", s.Err)
		}
	}
}
