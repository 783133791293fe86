package backup

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Host is the node on which a Manager runs.
type Host interface {
	Member
	ID() cluster.NodeID
	// Cluster returns the latest cluster map, or nil if there is none yet, and the ID of the node whose manager should
	// be active, or "" if there is none.
	Cluster() (m *cluster.Map, keeper cluster.NodeID)
	// HasMemoryFor reports whether the node can allocate this many more bytes.
	HasMemoryFor(bytes uint64) bool
	// Pace returns a function that background work calls between small steps to yield to client requests.
	Pace() (rest func())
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
	OpenBackups, OpenRestore func(cluster.BackupDestination) (bucket.Bucket, error)
	Logger                   *slog.Logger
	Version                  string // version of this binary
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

	mu      sync.Mutex
	remotes map[cluster.NodeID]remoteConn // guarded by mu
	active  *activeManager                // nil unless this manager is active; guarded by mu
}

type remoteConn struct {
	address string
	Remote
}

// NewManager returns a manager that is ready to serve requests. Scheduled work is done by Run.
func NewManager(o Options) *Manager {
	k := &Manager{opts: o, wake: make(chan struct{}, 1), remotes: map[cluster.NodeID]remoteConn{}}
	k.snapshotter.Cluster = k.members
	k.snapshotter.Splits = func() []ring.Split {
		m, _ := k.opts.Host.Cluster()
		if m == nil {
			return nil
		}
		return m.Splits
	}
	return k
}

// tickInterval is how often a manager checks for due work.
const tickInterval = time.Second

// Run performs scheduled work until ctx is canceled.
func (k *Manager) Run(ctx context.Context) {
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	for {
		if o := k.syncActive(); o != nil {
			o.tick(ctx)
		}
		select {
		case <-ctx.Done():
			if o := k.deactivate(); o != nil {
				o.tasks.Wait()
			}
			return
		case <-ticker.C:
		case <-k.wake:
		}
	}
}

// wakeUp makes Run check for work immediately.
func (k *Manager) wakeUp() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// backupsEnabled reports whether the cluster has a backup location and is not being restored. m may be nil.
func backupsEnabled(m *cluster.Map) bool {
	return m != nil && m.Settings.Backups.Place.URL != "" && (m.Restore == nil || m.Restore.Finished)
}

// syncActive activates or deactivates the manager according to the cluster map. It returns nil unless backups are
// enabled and this node is responsible for them.
func (k *Manager) syncActive() *activeManager {
	m, managerID := k.opts.Host.Cluster()
	if !backupsEnabled(m) || managerID != k.opts.Host.ID() {
		k.deactivate()
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if o := k.active; o != nil {
		if o.settings.Place == m.Settings.Backups.Place {
			o.setSettings(m.Settings.Backups)
			return o
		}
		o.cancel()
	}
	k.active = newActiveManager(k, m)
	return k.active
}

// deactivate cancels and returns the active state, if any. The next active manager restarts an interrupted backup.
func (k *Manager) deactivate() *activeManager {
	k.mu.Lock()
	defer k.mu.Unlock()
	o := k.active
	if k.active = nil; o != nil {
		o.cancel()
	}
	return o
}

// members returns the partition count and the nodes that may take part in a snapshot set.
func (k *Manager) members() (partitions int, nodes []Peer) {
	m, _ := k.opts.Host.Cluster()
	if m == nil {
		return 0, nil
	}
	for i := range m.Members {
		member := &m.Members[i]
		switch {
		case member.ID == k.opts.Host.ID():
			nodes = append(nodes, Peer{Member: k.opts.Host, Name: member.Name})
		case member.State != cluster.MemberLost:
			nodes = append(nodes, Peer{Member: k.remote(m, member), Name: member.Name})
		}
	}
	return m.Partitions, nodes
}

// remote returns the client for another node. Clients are cached until the node's address changes.
func (k *Manager) remote(m *cluster.Map, member *cluster.Member) Remote {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, d := range k.remotes {
		if m.Member(id) == nil || id == member.ID && d.address != member.PeerAddress {
			d.Close()
			delete(k.remotes, id)
		}
	}
	if _, known := k.remotes[member.ID]; !known {
		k.remotes[member.ID] = remoteConn{address: member.PeerAddress, Remote: k.opts.Dial(m.ClusterID, member)}
	}
	return k.remotes[member.ID].Remote
}

// Snapshot takes a consistent snapshot of the whole cluster. It works on any node. The caller must close the result.
func (k *Manager) Snapshot(ctx context.Context) (*SnapshotSet, error) { return k.snapshotter.Take(ctx) }
