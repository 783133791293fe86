package standby

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/internal/tasks"
)

// Host is the node on which a Manager runs.
type Host interface {
	ID() cluster.NodeID
	// Map returns the current cluster map, or nil before the node has joined a cluster. The other methods need one.
	Map() *cluster.Map
	// SlotMap returns the partitions that the node routes to, and Leader the leader of one, or "".
	SlotMap() *ring.SlotMap
	Leader(partition uint32) cluster.NodeID
	// Execute runs a call on a partition, and returns the reply.
	Execute(ctx context.Context, partition uint32, c *command.Call) ([]byte, error)
	// NeedsNotices reports whether the cluster may have or be a standby.
	NeedsNotices() bool
	// LogTime returns the time of the latest entry in the node's replica of partition 0.
	LogTime() cluster.Millis
	// IsBusy reports whether a long command or transaction is running in the cluster.
	IsBusy() bool
	// Fits reports whether the nodes have memory for that many more bytes of data.
	Fits(bytes int64) bool
	// MayStage reports whether they have memory for one entry of that size.
	MayStage(bytes int64) bool
	// HasSpace reports whether their volumes can hold that many more bytes.
	HasSpace(bytes int64) bool
	// NewSpool returns a buffer for the primary's log.
	NewSpool() *spool.Spool
	// Learn calls ask, and applies its result.
	Learn(ask func() (*Notice, error))
	// ReadLog returns entries from the node's own log.
	ReadLog(*LogRequest) (*LogReply, error)
	// Backlog returns how much of that log is kept only for the standby or the archive.
	Backlog() wal.Backlog
	// Definitions returns a digest of each user, function library and setting in the node's replica of partition 0. The keys are as in
	// cluster.Fork.Redefined.
	Definitions() (map[string]string, error)
	// StartArchiveRound makes the node archive its log soon.
	StartArchiveRound()
	// FlushArchive makes it do so at once. The result reports whether the attempt has ended.
	FlushArchive() (ended func() bool)
}

// Peer is a client for another node, or for another cluster.
type Peer interface {
	// Call is the counterpart of Manager.Call.
	Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error)
}

// Options configures a Manager.
type Options struct {
	Host    Host
	Access  Access
	Backups *manager.Manager
	// Dial returns a client for another node of the cluster.
	Dial func(m *cluster.Map, member *cluster.Member) Peer
	// Now returns the node's time.
	Now    func() time.Time
	Logger *slog.Logger
	// BeforeWrite, if not nil, is called before a session takes a step that has the given description. Tests use it to inject faults.
	BeforeWrite func(description string) error
}

// Manager is a node's endpoint for replication. It is safe for concurrent use.
type Manager struct {
	opts    Options
	session atomic.Pointer[session] // nil unless this node leads partition 0
	seeds   seeds
}

// NewManager returns a manager that does nothing until Run is called.
func NewManager(o Options) *Manager { return &Manager{opts: o} }

const (
	// tickInterval is how often a manager checks whether it should have a session.
	tickInterval = 100 * time.Millisecond
	// noticeInterval is how often a node asks the active manager for a Notice.
	noticeInterval = 250 * time.Millisecond
	// callTimeout bounds a call that has nothing to wait for.
	callTimeout = 3 * time.Second
	// probeTimeout is how long the bucket or the other cluster may be silent before it counts as down. It allows for a lost request,
	// which urgentTimeout does not.
	probeTimeout, urgentTimeout = 2*retry.DefaultHedgeDelay + time.Second, time.Second
	// forwardTimeout is how long a call waits for partition 0 to get a leader.
	forwardTimeout = 10 * time.Second
)

// Run does the manager's work until ctx ends.
func (mgr *Manager) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { mgr.seeds.expire(ctx) })
	running.Go(func() {
		for tasks.Sleep(ctx, noticeInterval) == nil {
			if mgr.opts.Host.Map() != nil && mgr.opts.Host.NeedsNotices() {
				mgr.refresh(ctx)
			}
		}
	})
	for tasks.Sleep(ctx, tickInterval) == nil {
		switch s, leads := mgr.session.Load(), mgr.leads(); {
		case s == nil && leads:
			s = newSession(ctx, mgr)
			mgr.session.Store(s)
			running.Go(s.run)
		case s != nil && !leads:
			mgr.session.Store(nil)
			s.stop()
		}
	}
}

func (mgr *Manager) leads() bool {
	host := mgr.opts.Host
	m := host.Map()
	return m != nil && !m.NeedsUpgrade() && (m.Restore == nil || m.Restore.Finished) && host.Leader(0) == host.ID()
}

// refresh passes the active manager's Notice to this node.
func (mgr *Manager) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	mgr.opts.Host.Learn(func() (*Notice, error) { return call[Notice](ctx, mgr.node(mgr.opts.Host.Leader(0)), callNotice, nil) })
}

// node returns a client for a member, which may be this node.
func (mgr *Manager) node(id cluster.NodeID) Peer {
	m := mgr.opts.Host.Map()
	switch member := m.Member(id); {
	case id == mgr.opts.Host.ID():
		return mgr
	case member == nil:
		return peerFunc(func(context.Context, string, []byte) (io.ReadCloser, error) { return nil, errNoManager })
	default:
		return mgr.opts.Dial(m, member)
	}
}

// eachNode calls f for all members at once, except those that are lost, and returns the errors.
func (mgr *Manager) eachNode(f func(member *cluster.Member, node Peer) error) error {
	members := mgr.opts.Host.Map().Members
	errs := make([]error, len(members))
	var calls sync.WaitGroup
	for i := range members {
		if member := &members[i]; member.State != cluster.MemberLost {
			calls.Go(func() {
				if err := f(member, mgr.node(member.ID)); err != nil {
					errs[i] = fmt.Errorf("node %s: %w", member.Name, err)
				}
			})
		}
	}
	calls.Wait()
	return errors.Join(errs...)
}

// tellNodes makes a call on all nodes that respond quickly. The others catch up by themselves.
func (mgr *Manager) tellNodes(ctx context.Context, name string, request any) {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	_ = mgr.eachNode(func(_ *cluster.Member, node Peer) error {
		_, err := call[struct{}](ctx, node, name, request)
		return err
	})
}

var errNoManager = fmt.Errorf("replication is managed by the leader of partition 0, which has no leader: %w", cluster.ErrNotLeader)

// forward makes a call on the active manager, and retries it while the leader changes.
func (mgr *Manager) forward(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	host := mgr.opts.Host
	switch m := host.Map(); {
	case m == nil || m.Restore != nil && !m.Restore.Finished:
		return nil, fmt.Errorf("this cluster is still being created: try again when it is ready: %w", cluster.ErrConflict)
	case m.NeedsUpgrade():
		return nil, fmt.Errorf("%s: %w", command.OldFormatReason, cluster.ErrConflict)
	}
	var until time.Time
	for {
		reply, err := mgr.node(host.Leader(0)).Call(ctx, name, body)
		if until.IsZero() {
			until = time.Now().Add(forwardTimeout)
		}
		if !manager.IsRetryable(err) || time.Now().After(until) || tasks.Sleep(ctx, tickInterval) != nil {
			return reply, err
		}
	}
}

// Standby implements cluster.StandbyAdmin.
func (mgr *Manager) Standby(ctx context.Context, r cluster.StandbyRequest) (*cluster.StandbyResult, error) {
	return call[cluster.StandbyResult](ctx, peerFunc(mgr.forward), callAct, r)
}
