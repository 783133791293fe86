package standby

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/tasks"
)

// session is the state of the active manager. One goroutine works through the phases, and only that one writes the record.
type session struct {
	*Manager
	host      Host
	clusterID string
	id        string
	started   time.Time
	ctx       context.Context
	stop      context.CancelFunc
	tasks     tasks.Group
	isTidying atomic.Bool // see tidyLater

	mu      sync.Mutex
	changed chan struct{} // closed and replaced by update
	shared                // guarded by mu
}

// shared is what the goroutines of a session tell each other.
type shared struct {
	loaded  bool
	record  record
	problem *problem

	// What the other cluster has sent, and when.
	report    Report
	heard     time.Time
	successor *Timeline
	checked   bool // see Notice.Checked
	direct    bool // the last exchange used the HTTP port

	bucketFailure, linkFailure transportFailure

	// lacksConditionalWrites is set if the primary's backup location is known to ignore the condition of a write.
	lacksConditionalWrites bool

	// fenced is set once this session has fenced all partitions in the current phase.
	fenced bool
	// redefined is cluster.Fork.Redefined, on a superseded cluster.
	redefined []string

	// On a primary.
	mailed       Report    // the last one read from the bucket
	standbyHeard time.Time // when record.Standby was accepted, or last reported
	asked        time.Time // when a report last had a request
	latestPoint  string
	// changes counts the points that followed a write, or were taken during a split or merge. revisions is Point.revisions of the latest.
	changes, revisions uint64
	issued             map[string]issuedPoint
	leaseUntil         time.Time
	pace               pace
	answers            []Answer // for the next point
	handled            string   // the ID of the last request
	releasedSeed       string   // see releaseSeed

	// On a standby.
	linkUp    bool
	question  *question
	arranging arrangement
	advanced  time.Time // when it last reached a point, or as a primary logged one
	caughtUp  time.Time // when it last had applied all of the log that was available
	recorded  time.Time // when the record got its point
	// stuckSince is when a problem began that a new copy would resolve, and copyDue is set once it is time for one.
	stuckSince time.Time
	copyDue    bool
	// isAtCopy is set until the standby has advanced from a new copy, and copies counts the times that it has.
	isAtCopy      bool
	copies        int
	backupRequest Request // for a new copy
	usedSeed      string  // the last snapshot that the primary has held for a new copy
	// failover is set once a failover is requested. The former primary's lease has ended at leaseEnded.
	failover   bool
	leaseEnded time.Time
	acceptLoss bool // see cluster.StandbyRequest
	// refusal says why the last request for a failover was refused, and refused when.
	refusal *problem
	refused time.Time
	// switchoverUntil is the time on the primary's clock until which it may act on a request for a switchover, or 0.
	switchoverUntil cluster.Millis
}

func newSession(ctx context.Context, mgr *Manager) *session {
	s := &session{
		Manager: mgr, host: mgr.opts.Host, clusterID: mgr.opts.Host.Map().ClusterID, id: cluster.NewClusterID(), started: time.Now(),
		changed: make(chan struct{}),
	}
	s.ctx, s.stop = context.WithCancel(ctx)
	s.issued = map[string]issuedPoint{}
	return s
}

// update changes the shared state, and wakes the goroutines that wait for a change.
func (s *session) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	close(s.changed)
	s.changed = make(chan struct{})
}

// view returns a copy of the shared state. Its map must not be used.
func (s *session) view() shared {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shared
}

func (s *session) isLoaded() bool { return s.view().loaded }

// await waits until a condition on the shared state holds. It returns cluster.ErrNotLeader if the session ends first.
func (s *session) await(ctx context.Context, condition func() bool) error {
	for {
		s.mu.Lock()
		holds, changed := condition(), s.changed
		s.mu.Unlock()
		if holds {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-s.ctx.Done():
			return errNoManager
		}
	}
}

// pause is like await, but gives up after d.
func (s *session) pause(ctx context.Context, d time.Duration, condition func() bool) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	_ = s.await(ctx, condition) // the caller looks at the state again
}

func (s *session) run() {
	defer s.tasks.Wait()
	s.tasks.Go(s.receiveFromBucket)
	s.tasks.Go((&sender{session: s}).run)
	s.tasks.Go(s.obeySettings)
	s.tasks.Go(s.checkSpareBucket)
	s.tasks.Go(s.checkConditionalWrites)
	var delays backoff
	for s.ctx.Err() == nil {
		err := s.resume()
		failover, follow := s.view().failover, s.host.Map().Settings.Follow
		if s.ctx.Err() != nil || errors.Is(err, errInterrupted) {
			continue
		}
		if s.setProblem(err); s.view().copyDue {
			continue
		}
		delay := delays.after(err, s.view().advanced)
		for ; delay > 0 && s.view().failover == failover && s.host.Map().Settings.Follow == follow; delay -= retryDelay {
			s.pause(s.ctx, retryDelay, func() bool { return s.failover != failover })
		}
	}
}

// errInterrupted means that a phase was abandoned for something more urgent.
var errInterrupted = errors.New("interrupted")

// resume continues from the stored record until something fails.
func (s *session) resume() error {
	err := s.reload(s.ctx)
	for err == nil {
		err = s.runPhase()
	}
	return err
}

// reload reads the record, and increments its version. Steps that were sent earlier then have no effect on a partition that has
// taken a later one.
func (s *session) reload(ctx context.Context) error {
	r, err := s.readRecord(ctx)
	if err != nil {
		return err
	}
	if r.exists() {
		return s.write(ctx, r)
	}
	s.update(func() { s.record, s.loaded = r, true })
	return nil
}

// runPhase works until the record has another phase. A successor or a request for a failover interrupts it.
func (s *session) runPhase() error {
	v := s.view()
	if v.isOvertaken() {
		return s.yield(s.ctx, v.successor)
	}
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	s.tasks.Go(func() {
		if s.await(ctx, func() bool { return s.isOvertaken() || s.failover && !v.failover }) == nil {
			cancel(errInterrupted)
		}
	})
	var err error
	switch v.record.Phase {
	case phasePrimary:
		err = s.lead(ctx)
	case phaseClosing:
		err = s.handOver(ctx)
	case phaseHandedOver:
		err = s.awaitSuccessor(ctx, v.failover)
	case phaseDemoting:
		err = s.demote(ctx)
	case phaseStandby:
		err = s.follow(ctx, v.failover)
	case phasePromoting:
		err = s.promote(ctx)
	case phaseSuperseded:
		err = s.stayFenced(ctx)
	default:
		err = problemf(cluster.StandbyPrimaryTooNew, "a newer version has left replication in the phase %q: upgrade this node", v.record.Phase)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// isOvertaken reports whether the other cluster has begun a timeline that the record does not reflect yet.
func (v *shared) isOvertaken() bool {
	return v.successor != nil && v.successor.supersedes(&v.record.Timeline)
}

// isFencing reports whether the cluster knows that it is no longer the primary, but a partition may still accept writes.
func (v *shared) isFencing() bool {
	return v.isOvertaken() || (v.record.Phase == phaseSuperseded || v.record.Phase == phaseHandedOver) && !v.fenced
}

func (s *session) readRecord(ctx context.Context) (record, error) {
	stored, err := s.execute(ctx, 0, standbysteps.ReadRecord())
	if err != nil {
		return record{}, err
	}
	return parseRecord(stored, s.clusterID)
}

// write stores the next version of a record.
func (s *session) write(ctx context.Context, r record) error {
	r.Version, r.Session = r.Version+1, s.id
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if _, err := s.take(ctx, standbysteps.Step{Op: standbysteps.Record, Version: r.Version}, content, string(r.Phase)); err != nil {
		return err
	}
	before := s.view()
	s.update(func() {
		if !s.loaded || r.Point != nil && (s.record.Point == nil || r.Point.ID != s.record.Point.ID) {
			s.recorded = time.Now()
		}
		if r.Standby != s.record.Standby {
			s.standbyHeard = time.Now()
		}
		if s.record, s.loaded = r, true; r.Phase != before.record.Phase {
			s.problem, s.failover = nil, s.failover && r.role() == cluster.Standby
			s.linkFailure = transportFailure{}
			s.fenced, s.switchoverUntil, s.copyDue, s.stuckSince = false, 0, false, time.Time{}
		}
	})
	if before.loaded && r.Phase != before.record.Phase {
		s.opts.Logger.Info("the cluster's role in replication has changed", "phase", r.Phase, "timeline", r.Timeline.Number,
			"primary", r.Timeline.Primary)
	}
	return nil
}

// change stores the current record as changed by edit.
func (s *session) change(ctx context.Context, edit func(*record)) error {
	r := s.view().record
	edit(&r)
	return s.write(ctx, r)
}

// step takes a step on behalf of the current record.
func (s *session) step(ctx context.Context, step standbysteps.Step, data []byte) (standbysteps.Progress, error) {
	step.Version = s.view().record.Version
	return s.take(ctx, step, data, strconv.Itoa(int(step.Partition)))
}

func (s *session) take(ctx context.Context, step standbysteps.Step, data []byte, detail string) (standbysteps.Progress, error) {
	var progress standbysteps.Progress
	if inject := s.opts.BeforeWrite; inject != nil {
		if err := inject(string(step.Op) + " " + detail); err != nil {
			return progress, err
		}
	}
	content, err := s.execute(ctx, step.Partition, step.Call(data))
	if err != nil {
		return progress, err
	}
	return progress, json.Unmarshal(content, &progress)
}

// execute runs a call whose reply is a bulk string.
func (s *session) execute(ctx context.Context, partition uint32, c *command.Call) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	encoded, err := s.host.Execute(ctx, partition, c)
	if err != nil {
		return nil, err
	}
	if message, failed := bytes.CutPrefix(encoded, []byte("-")); failed {
		return nil, fmt.Errorf("partition %d: %s", partition, bytes.TrimSpace(message))
	}
	content, _ := command.Text(encoded)
	return content, nil
}

// maxConcurrentSteps limits the partitions that a session works on at a time.
const maxConcurrentSteps = 256

// each calls f for several partitions at once. One that fails does not stop the others.
func each(partitions []uint32, f func(partition uint32) error) error {
	var work errgroup.Group
	work.SetLimit(maxConcurrentSteps)
	for _, p := range partitions {
		work.Go(func() error { return f(p) })
	}
	return work.Wait()
}

// stepEach takes a step without arguments in several partitions.
func (s *session) stepEach(ctx context.Context, op standbysteps.Op, partitions []uint32) error {
	return each(partitions, func(p uint32) error {
		_, err := s.step(ctx, standbysteps.Step{Op: op, Partition: p}, nil)
		return err
	})
}
