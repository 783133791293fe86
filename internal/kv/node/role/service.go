// Package role is a node's part in the replication to a standby cluster. It knows the cluster's role, decides whether the node may
// accept writes as a primary, and serves and retains the log for the standby. Package standby has the Manager that drives it.
package role

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Router sends calls to partitions, and knows the cluster.
type Router interface {
	Route(*replica.Request)
	// Map returns the current cluster map, or nil before the node has joined a cluster.
	Map() *cluster.Map
	Leader(partition uint32) cluster.NodeID
}

// Replicas is the set of replicas on the node.
type Replicas interface {
	service.Replicas
	// Visit calls fn for every replica on the goroutine that owns it, one at a time, and waits.
	Visit(fn func(*replica.Replica))
}

// Origin knows whether a copy of the volumes has taken over from the cluster; see origin.Service.
type Origin interface {
	IsReplaced() bool
	IsChecking() bool
}

// Config holds what a Service depends on.
type Config struct {
	Runtime  *service.Runtime
	Router   Router
	Replicas Replicas
	Origin   Origin
	Log      *wal.Log
	Ledger   *capacity.Ledger
	Stalls   *stall.Tracker
	Spools   *spool.Dir
	// SlotMap returns the partitions that the router knows of.
	SlotMap func() *ring.SlotMap
	// StartArchiveRound and FlushArchive are as in standby.Host.
	StartArchiveRound func()
	FlushArchive      func() (ended func() bool)
	// Restarted is set if the node was a member before this process started.
	Restarted bool
}

// Service implements standby.Host. It is safe for concurrent use.
type Service struct {
	service.Base
	c Config
	*shipper
	room
	permit permit

	isStandby   atomic.Bool
	isClosing   atomic.Bool // the manager is fencing the partitions for a switchover
	involved    atomic.Bool
	busyUntil   atomic.Int64        // monotonic
	formatLimit atomic.Pointer[int] // nil until the first notice
	stalled     int64               // Stalls.InCommands at the last Tick, which owns it

	mu        sync.Mutex
	status    *cluster.StandbyStatus // the last one from the manager; this and the following fields are guarded by mu
	askedAt   int64                  // monotonic
	onDemoted func()
}

var _ standby.Host = (*Service)(nil)

// New returns the service of a node.
func New(c Config) *Service {
	s := &Service{
		c: c, shipper: &shipper{rt: c.Runtime, replicas: c.Replicas, log: c.Log}, room: room{c.Ledger, c.Runtime.Clock, c.Spools},
	}
	s.permit.start(c.Runtime.Clock, c.Restarted)
	s.expect(true) // until the replicas or the manager show that there is no standby
	return s
}

// busyFor is how long after the last report of a long command the cluster counts as busy.
const busyFor = 300 * time.Millisecond

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	m := s.Map()
	if m == nil {
		return
	}
	if elapsed := s.c.Stalls.InCommands(); elapsed != s.stalled {
		s.stalled = elapsed
		s.busyUntil.Store(now + busyFor.Nanoseconds())
	}
	s.expire(now)
	s.SetMap(m)
}

// LeaderChanged implements service.Service.
func (s *Service) LeaderChanged(_ uint32, leading bool) {
	if leading {
		s.permit.noteLeadership()
	}
}

// SetMap applies the settings. It also derives the role from the local replicas, which know it even if partition 0 has no leader.
func (s *Service) SetMap(m *cluster.Map) {
	s.permit.tick(time.Duration(m.Settings.MaxLossSeconds) * time.Second)
	all := s.c.Replicas.All()
	writable, closed, unseen := false, false, len(all)
	for _, r := range all {
		r.State().TryView(func(st *store.Store) {
			if unseen--; st.MetadataCount(store.Replication) > 0 && st.Slots.Extent() != store.Frozen {
				writable, closed = writable || st.Access() == store.Writable, closed || st.Access() != store.Writable
			}
		})
	}
	if writable || closed || m.BeganAsStandby() || m.Settings.MaxLossSeconds > 0 {
		s.involved.Store(true)
	} else if unseen == 0 && !s.IsInvolved() {
		s.expect(false)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.status != nil && (s.status.Role == cluster.Superseded || s.c.Runtime.Clock.Monotonic()-s.askedAt < statusLifetime.Nanoseconds()):
		s.isStandby.Store(s.status.Role != cluster.Primary)
	case writable || closed:
		s.isStandby.Store(!writable)
	case s.status == nil:
		s.isStandby.Store(m.BeganAsStandby())
	}
}

// statusLifetime is how long the manager's status counts as current.
const statusLifetime = 3 * time.Second

// IsStandby reports whether the cluster is not the primary, as far as this node knows.
func (s *Service) IsStandby() bool { return s.isStandby.Load() }

// MayBeStandby is like IsStandby, but is also true while a switchover is stopping the writes. A partition may then already say that the
// cluster is not the primary. It is true after a restart as well, because the local replicas may have missed a switchover.
func (s *Service) MayBeStandby() bool {
	return s.isClosing.Load() || s.DelaysReadiness() || s.IsStandby()
}

// OnDemoted registers a function that is called when the cluster has stopped being the primary. It must not block.
func (s *Service) OnDemoted(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onDemoted = f
}

// NoteDemotion calls the function of OnDemoted, for a cluster that a copy has replaced.
func (s *Service) NoteDemotion() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.onDemoted != nil {
		s.onDemoted()
	}
}

// Learn implements standby.Host.
func (s *Service) Learn(ask func() (*standby.Notice, error)) {
	asked := s.permit.now()
	notice, err := ask()
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if asked.monotonic < s.askedAt {
		return
	}
	before, now := s.status, notice.Status
	s.status, s.askedAt = now, asked.monotonic
	s.isStandby.Store(now != nil && now.Role != cluster.Primary)
	s.isClosing.Store(now != nil && now.Reason == cluster.StandbySwitchingOver)
	s.permit.grant(asked, notice)
	if s.formatLimit.Store(&notice.FormatLimit); now != nil {
		s.involved.Store(true)
	}
	if s.expect(notice.KeepLog); notice.Copying {
		s.renew()
	}
	if s.IsStandby() && !notice.KeepLog && now.Reason != cluster.StandbySwitchingOver { // no cluster reads this one's log any more
		s.release()
	}
	if before != nil && before.Role == cluster.Primary && s.IsStandby() && s.onDemoted != nil {
		s.onDemoted()
	}
}

// NeedsNotices implements standby.Host.
func (s *Service) NeedsNotices() bool { return s.IsInvolved() || s.FormatLimit() > 0 }

// FormatLimit returns cluster.NodeStatus.FormatLimit. A node that has just been upgraded assumes an old standby until it knows better,
// because its replicas may still be loading.
func (s *Service) FormatLimit() int {
	m, limit := s.Map(), s.formatLimit.Load()
	switch {
	case m == nil || m.Format() >= formats.Latest:
		return 0
	case limit == nil:
		return m.Format()
	}
	return *limit
}

// Status returns the state of replication, or nil if the cluster has never had or been a standby.
func (s *Service) Status() *cluster.StandbyStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	age := time.Duration(s.c.Runtime.Clock.Monotonic() - s.askedAt)
	if s.status == nil && !s.IsStandby() {
		return nil
	}
	if s.status == nil {
		return new(cluster.UnconfirmedStatus())
	}
	status := *s.status
	if age > statusLifetime && status.Role != cluster.Superseded {
		status.Reason, status.Message, status.Reshapes = cluster.StandbyUnavailable, "this node cannot reach the leader of partition 0", nil
		if status.Point != 0 {
			status.LagSeconds += age.Seconds()
		}
	}
	return &status
}

// IsWritable reports whether this node accepts writes for the primary and, if not, why.
func (s *Service) IsWritable() (bool, string) {
	if s.IsStandby() {
		return false, "this cluster is not the primary"
	}
	if refusal := s.permit.refusal(); refusal != "" && s.IsInvolved() {
		return false, refusal
	}
	return true, ""
}

// Confirmed returns the monotonic time up to which the standby has confirmed the log. It returns false without maxLoss.
func (s *Service) Confirmed() (at int64, ok bool) {
	end, m := s.permit.lease.Load(), s.Map()
	if end == nil || m == nil {
		return 0, false
	}
	return end.monotonic - (time.Duration(m.Settings.MaxLossSeconds) * time.Second).Nanoseconds(), true
}

// IsChecking reports whether the node has restarted, and refuses commands until it knows that no standby has taken over.
func (s *Service) IsChecking() bool { return !s.permit.checked.Load() && s.IsInvolved() }

// DelaysReadiness is IsChecking for a limited time. A node that leads nothing can still forward commands.
func (s *Service) DelaysReadiness() bool {
	return s.IsChecking() && !s.permit.isOverdue(&s.permit.started)
}

// Refuses reports whether a call must not reach the local leader of a partition, and if so sets its error reply.
func (s *Service) Refuses(partition uint32, c *command.Call) bool {
	if refusal := s.refusalOfOrigin(c); refusal != "" {
		c.Out.Reset()
		c.Out.Error(refusal)
		return true
	}
	if s.permit.isUnlimited() || !beginsChange(c) && (!s.IsChecking() || !needsLatest(c)) {
		return false
	}
	if !s.decideCheck(partition) {
		return false
	}
	refusal := s.permit.refusal()
	if refusal != "" {
		c.Out.Reset()
		c.Out.Error(refusal)
	}
	return refusal != ""
}

// refusalOfOrigin returns the error reply for a write to a cluster that a copy has replaced, or may have, or "". The node that received the
// write from its client may not know that yet.
func (s *Service) refusalOfOrigin(c *command.Call) string {
	isReplaced := s.c.Origin.IsReplaced()
	switch {
	case !isReplaced && !s.c.Origin.IsChecking(), !beginsChange(c):
		return ""
	case isReplaced:
		return command.ErrStandbyWrite
	}
	return errCheckingOrigin
}

// HasChecked reports whether the node, if it leads partition 0, is done looking for a standby that took over while it was down.
// Only then is IsStandby more than a guess.
func (s *Service) HasChecked() bool { return s.decideCheck(0) && s.permit.checked.Load() }

// decideCheck skips the check for a successor if the local replica of a partition shows that the cluster has never had a standby. It
// returns false if that replica has yet to apply its log.
func (s *Service) decideCheck(partition uint32) bool {
	r := s.c.Replicas.Get(partition)
	if r == nil || s.permit.checked.Load() {
		return true
	}
	_, leading := r.Leadership() // first, so that the state is at least as new
	involved := false
	r.State().View(func(st *store.Store) { involved = st.MetadataCount(store.Replication) > 0 })
	if leading && !involved {
		s.permit.checked.Store(true)
	}
	return leading || involved
}

// beginsChange reports whether a command decides a change of data. A transaction does so when it commits, so one that only reads can
// take its locks. Other priority commands complete what was decided earlier.
func beginsChange(c *command.Call) bool {
	if c.Spec.Step == command.StepCommit {
		return twophase.CommitsWrites(c.Args)
	}
	return c.Spec.IsWrite() && c.Spec.Step != command.StepLock && c.Spec.Flags&command.Priority == 0 && !c.ContinuesMerge()
}

// needsLatest reports whether a command reads keys, and its client has not asked for stale data.
func needsLatest(c *command.Call) bool { return !c.Spec.IsWrite() && c.StandbyRefusal() != "" }

// HasChangedPrimary reports whether there has been a switchover or failover.
func (s *Service) HasChangedPrimary() bool {
	status := s.Status()
	return status != nil && status.Timeline > 1
}

// IsSuperseded reports whether a standby has taken over by a failover.
func (s *Service) IsSuperseded() bool {
	status := s.Status()
	return status != nil && status.Role == cluster.Superseded
}

// ID implements standby.Host.
func (s *Service) ID() cluster.NodeID { return s.c.Runtime.ID }

// Map implements standby.Host.
func (s *Service) Map() *cluster.Map { return s.c.Router.Map() }

// SlotMap implements standby.Host.
func (s *Service) SlotMap() *ring.SlotMap { return s.c.SlotMap() }

// Leader implements standby.Host.
func (s *Service) Leader(partition uint32) cluster.NodeID { return s.c.Router.Leader(partition) }

// IsInvolved reports whether the cluster may have or be a standby.
func (s *Service) IsInvolved() bool { return s.involved.Load() }

// IsBusy implements standby.Host.
func (s *Service) IsBusy() bool { return s.c.Runtime.Clock.Monotonic() < s.busyUntil.Load() }

// LogTime implements standby.Host.
func (s *Service) LogTime() cluster.Millis {
	if r := s.c.Replicas.Get(0); r != nil {
		return cluster.Millis(r.Time())
	}
	return 0
}

// Backlog implements standby.Host. The log also gives up its backlog for the space that snapshots need.
func (s *Service) Backlog() wal.Backlog {
	b := s.c.Log.Backlog()
	b.Limit = min(b.Limit, max(s.c.Ledger.MinStorage(s.c.Runtime.Clock.Monotonic()), b.Bytes))
	return b
}

// StartArchiveRound implements standby.Host.
func (s *Service) StartArchiveRound() { s.c.StartArchiveRound() }

// FlushArchive implements standby.Host.
func (s *Service) FlushArchive() (ended func() bool) { return s.c.FlushArchive() }

// stepTimeout allows for an election.
const stepTimeout = 3 * time.Second

// Execute implements standby.Host.
func (s *Service) Execute(ctx context.Context, partition uint32, c *command.Call) ([]byte, error) {
	timeout := stepTimeout + peer.TransferTime(batch.CommandSize(c.Args))
	s.c.Router.Route(&replica.Request{Call: c, Partition: partition, Deadline: s.c.Runtime.Clock.Monotonic() + timeout.Nanoseconds()})
	select {
	case <-c.Done():
		return c.Out.Buf, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
