// Package manager takes, verifies and expires the backups of a running cluster.
//
// Every node runs a Manager, and the one on the leader of partition 0 is active. It takes a backup in these steps; package
// node/backups has the part of each node.
//
//	activeManager.startBackup   on request or on schedule
//	activeManager.runBackup
//	 Snapshotter.Take           pauses writes on all leaders, snapshots their partitions and resumes
//	 SnapshotSet.Upload         starts the uploads on all nodes, and waits for them
//	 commit                     writes the manifest
package manager

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Host is the node on which a Manager runs.
type Host interface {
	Member
	ID() cluster.NodeID
	// Cluster returns the latest cluster map, or nil if there is none yet, and the ID of the node whose manager should
	// be active, or "" if there is none.
	Cluster() (m *cluster.Map, manager cluster.NodeID)
	// Pace returns a function that background work calls between small steps to yield to client requests.
	Pace() (rest func())
	// BorrowMemory reserves the wanted bytes of memory, or as many as the node can spare, until release is called.
	BorrowMemory(wanted int64) (granted int64, release func())
}

// Remote is a client for another node. Its BackupAdmin methods succeed only if that node's manager is active.
type Remote interface {
	Member
	cluster.BackupAdmin
	Close()
}

// Options configures a Manager.
type Options struct {
	Host Host
	// Dial returns a client for another node of the cluster. It connects lazily.
	Dial func(clusterID string, m *cluster.Member) Remote
	// OpenBackups and OpenRestore open a location with the backup and the restore credentials, respectively.
	OpenBackups, OpenRestore func(cluster.BackupLocation) (bucket.Bucket, error)
	// IsStandby, if not nil, reports whether the cluster is not the primary, and so takes no backups.
	IsStandby func() bool
	// KnowsRole, if not nil, reports whether IsStandby can be relied on. A former primary that has just restarted must not take the
	// backup that became due while it was down.
	KnowsRole func() bool
	// CheckPrimary, if not nil, returns an error if the backup location shows that a standby has taken over, which IsStandby may not
	// report yet.
	CheckPrimary func(context.Context, bucket.Bucket) error
	// Hold, if not nil, returns why the cluster must leave its backup location alone, as a copy of the volumes must, or nil.
	Hold func() *cluster.BackupProblem
	// OwnerProblem, if not nil, returns why the cluster cannot store its Owner, or nil.
	OwnerProblem func() *cluster.BackupProblem
	// LogDelay, if not nil, returns why a node is late in archiving its log, or nil.
	LogDelay func() *cluster.BackupProblem
	// Users, if not nil, provides the user lists that are stored in the backup location.
	Users access.Provider
	// FindPrimary serves the requests with cluster.RestoreRequest.Standby.
	FindPrimary func(context.Context, cluster.RestoreRequest) (*cluster.FoundBackup, error)
	// Now returns the node's time. It defaults to time.Now.
	Now     func() time.Time
	Logger  *slog.Logger
	Version string // version of this binary
}

// Manager manages the backups of a cluster. Every node has one, but only the manager on the leader of partition 0 is
// active: it takes scheduled and requested backups, verifies them, and deletes expired ones. The others forward
// requests to it.
//
// All durable state is in the backup location. If a manager stops during a backup, its successor restarts that backup.
// It is safe for two managers to be active briefly: each attempt writes to its own directory, and the manifest can be
// created only once.
type Manager struct {
	opts        Options
	snapshotter Snapshotter
	wake        chan struct{} // signals pending work
	counts      failureCounts
	searches    searches

	usersChanged broadcast

	mu      sync.Mutex
	remotes map[cluster.NodeID]remoteConn // guarded by mu
	active  *activeManager                // nil unless this manager is active; guarded by mu
}

type remoteConn struct {
	address string
	Remote
}

// New returns a manager that is ready to serve requests. Scheduled work is done by Run.
func New(o Options) *Manager {
	if o.Now == nil {
		o.Now = time.Now
	}
	mgr := &Manager{opts: o, wake: make(chan struct{}, 1), remotes: map[cluster.NodeID]remoteConn{}}
	mgr.snapshotter.Cluster, mgr.snapshotter.Now = mgr.members, o.Now
	mgr.snapshotter.History = func() ring.History {
		m, _ := mgr.opts.Host.Cluster()
		if m == nil {
			return ring.History{}
		}
		return m.History
	}
	if o.Users != nil {
		o.Users.OnUsers(func(*access.Users) { mgr.usersChanged.signal() })
	}
	return mgr
}

// tickInterval is how often a manager checks for due work.
const tickInterval = time.Second

// Run performs scheduled work until ctx is canceled.
func (mgr *Manager) Run(ctx context.Context) {
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	for {
		if o := mgr.syncActive(); o != nil {
			o.tick(ctx)
		}
		select {
		case <-ctx.Done():
			if o := mgr.deactivate(); o != nil {
				o.tasks.Wait()
			}
			return
		case <-ticker.C:
		case <-mgr.wake:
		}
	}
}

// wakeUp makes Run check for work immediately.
func (mgr *Manager) wakeUp() {
	select {
	case mgr.wake <- struct{}{}:
	default:
	}
}

// backupsEnabled reports whether the cluster has a backup location and is not being restored. m may be nil.
func backupsEnabled(m *cluster.Map) bool {
	return m != nil && m.Settings.Backups.Location.URL != "" && (m.Restore == nil || m.Restore.Finished)
}

func (mgr *Manager) isStandby() bool { return mgr.opts.IsStandby != nil && mgr.opts.IsStandby() }
func (mgr *Manager) knowsRole() bool { return mgr.opts.KnowsRole == nil || mgr.opts.KnowsRole() }

func (mgr *Manager) hold() *cluster.BackupProblem {
	if mgr.opts.Hold == nil {
		return nil
	}
	return mgr.opts.Hold()
}

func (mgr *Manager) logDelay() *cluster.BackupProblem {
	if mgr.opts.LogDelay == nil {
		return nil
	}
	return mgr.opts.LogDelay()
}

// confirmPrimary returns an error if the cluster has been replaced by its standby. A backup that it completed then would look more
// recent than the new primary's, although it lacks that cluster's writes.
func (mgr *Manager) confirmPrimary(ctx context.Context, location bucket.Bucket) error {
	if mgr.isStandby() {
		return errStandby
	}
	if mgr.opts.CheckPrimary == nil {
		return nil
	}
	return mgr.opts.CheckPrimary(ctx, location)
}

// syncActive activates or deactivates the manager according to the cluster map. It returns nil unless backups are
// enabled and this node is responsible for them.
func (mgr *Manager) syncActive() *activeManager {
	m, managerID := mgr.opts.Host.Cluster()
	if !backupsEnabled(m) || managerID != mgr.opts.Host.ID() || !mgr.knowsRole() || mgr.isStandby() || mgr.hold() != nil {
		mgr.deactivate()
		return nil
	}
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	if o := mgr.active; o != nil {
		if o.settings.Location == m.Settings.Backups.Location {
			o.setSettings(m.Settings.Backups)
			return o
		}
		o.cancel()
	}
	mgr.active = newActiveManager(mgr, m)
	return mgr.active
}

// deactivate cancels and returns the active state, if any. The next active manager restarts an interrupted backup.
func (mgr *Manager) deactivate() *activeManager {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	o := mgr.active
	if mgr.active = nil; o != nil {
		o.cancel()
	}
	return o
}

// members returns the partition count and the nodes that may take part in a snapshot set.
func (mgr *Manager) members() (partitions int, nodes []Peer) {
	m, _ := mgr.opts.Host.Cluster()
	if m == nil {
		return 0, nil
	}
	for i := range m.Members {
		member := &m.Members[i]
		switch {
		case member.ID == mgr.opts.Host.ID():
			nodes = append(nodes, Peer{Member: mgr.opts.Host, Name: member.Name})
		case member.State != cluster.MemberLost:
			nodes = append(nodes, Peer{Member: mgr.Remote(m, member), Name: member.Name})
		}
	}
	return m.Partitions, nodes
}

// Remote returns the client for another node. Clients are cached until the node's address changes.
func (mgr *Manager) Remote(m *cluster.Map, member *cluster.Member) Remote {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	for id, d := range mgr.remotes {
		if m.Member(id) == nil || id == member.ID && d.address != member.PeerAddress {
			d.Close()
			delete(mgr.remotes, id)
		}
	}
	if _, known := mgr.remotes[member.ID]; !known {
		mgr.remotes[member.ID] = remoteConn{address: member.PeerAddress, Remote: mgr.opts.Dial(m.ClusterID, member)}
	}
	return mgr.remotes[member.ID].Remote
}

// Snapshot takes a consistent snapshot of the whole cluster. It works on any node. The caller must close the result.
func (mgr *Manager) Snapshot(ctx context.Context) (*SnapshotSet, error) {
	return mgr.snapshotter.Take(ctx)
}

// Snapshotter returns a Snapshotter for the manager's cluster.
func (mgr *Manager) Snapshotter(p Purpose) *Snapshotter {
	s := mgr.snapshotter
	s.Purpose = p
	return &s
}
