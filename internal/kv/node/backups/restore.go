package backups

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// restoreRetryDelay is the delay before a failed restore attempt is retried.
const restoreRetryDelay = 5 * time.Second

// RestoreConfig holds what a Restorer depends on.
type RestoreConfig struct {
	Runtime *service.Runtime
	Memory  Memory
	FS      vfs.FS
	Dir     string // the data directory
	Log     *wal.Log
	// NewStore, if set, returns an empty store to restore into. Tiered is set if that keeps its values on the volume.
	NewStore func() *store.Store
	Tiered   bool
	// Eviction has the node's default settings. For EvictionThreshold, see capacity.Ledger.
	Eviction          eviction.Settings
	EvictionThreshold func(other int64) int64
	// Open is nil if the node cannot restore backups.
	Open Opener
	// Standby opens the primary if the cluster begins as a standby.
	Standby standby.Access
	// Join makes the node a member of the cluster, with the restored replicas. It must fail if ctx has ended, and must
	// not overlap with a call of Restorer.Begin. It is retried with the same argument.
	Join func(ctx context.Context, r *Restored) error
}

// Restored is a node's part of a backup, loaded and ready to start.
type Restored struct {
	Map    *cluster.Map
	Writes []*wal.Write            // create the replicas
	States map[uint32]*store.Store // by partition
	// Logged is set by RestoreConfig.Join once Writes are in the log, so that a retry does not append them again.
	Logged bool
}

// Restorer creates the node's initial replicas from a backup. It is safe for concurrent use.
type Restorer struct {
	service.Base
	rt     *service.Runtime
	config RestoreConfig

	job      atomic.Pointer[restoreJob] // nil if no restore is in progress
	expected atomic.Bool                // the first map is expected to ask for a restore

	mu       sync.Mutex
	replicas []cluster.RestoredReplica // initial states of the local replicas; guarded by mu
}

// NewRestorer returns an idle Restorer.
func NewRestorer(c RestoreConfig) *Restorer { return &Restorer{rt: c.Runtime, config: c} }

// Expect announces that the node's first map will ask for a restore.
func (rs *Restorer) Expect() { rs.expected.Store(true) }

// IsPending reports whether a node that has not joined a cluster is restoring a backup or expects to.
func (rs *Restorer) IsPending() bool { return rs.job.Load() != nil || rs.expected.Load() }

// IsNeeded reports whether a node that joins with m must first restore replicas, or wait for the other nodes to do so.
func (rs *Restorer) IsNeeded(m *cluster.Map) bool {
	if m.Restore == nil {
		return false
	}
	return m.IsTentative() || rs.job.Load() != nil ||
		slices.ContainsFunc(m.Initial, func(initial []cluster.Replica) bool { return replicaOn(initial, rs.rt.ID) != nil })
}

// restoreJob restores the backup named in one initial map.
type restoreJob struct {
	restorer *Restorer
	m        *cluster.Map
	ctx      context.Context
	cancel   context.CancelFunc

	mu       sync.Mutex
	progress cluster.RestoreProgress // guarded by mu
	retryAt  int64                   // monotonic; 0 while an attempt is running; guarded by mu
	replaced bool                    // superseded by another cluster's map; guarded by mu

	// The remaining fields are owned by the running attempt.

	loaded map[uint32]*initialReplica // by partition
	result *Restored                  // nil until all replicas are loaded
}

func replicaOn(initial []cluster.Replica, id cluster.NodeID) *cluster.Replica {
	if i := slices.IndexFunc(initial, func(r cluster.Replica) bool { return r.Node == id }); i >= 0 {
		return &initial[i]
	}
	return nil
}

// Begin starts restoring the backup that m names. A restore in progress for another cluster is superseded, since
// that cluster never started.
func (rs *Restorer) Begin(m *cluster.Map) error {
	if rs.config.Open == nil && !m.BeganAsStandby() {
		return fmt.Errorf("this node cannot restore backups: %w", cluster.ErrInvalid)
	}
	if before := rs.job.Load(); before != nil {
		if before.m.ClusterID == m.ClusterID {
			before.joinIfLoaded(m)
			return nil
		}
		before.supersede()
	}
	r := &restoreJob{restorer: rs, m: m, loaded: map[uint32]*initialReplica{}}
	r.progress.ClusterID = m.ClusterID
	r.ctx, r.cancel = rs.rt.Context()
	rs.job.Store(r)
	rs.rt.Logger.Info("restoring a backup", "backup", m.Restore.Backup, "place", m.Restore.Location.URL, "cluster", m.ClusterID)
	rs.rt.Background(r.attempt)
	return nil
}

// joinIfLoaded continues a tentative restore that waits for the final map.
func (r *restoreJob) joinIfLoaded(m *cluster.Map) {
	r.mu.Lock()
	due := r.progress.Loaded && !m.IsTentative()
	if due { // no attempt is running
		r.m, r.result.Map, r.progress.Loaded = m, m, false
	}
	r.mu.Unlock()
	if due {
		r.restorer.rt.Background(r.attempt)
	}
}

// Tick implements service.Service. It restarts a failed restore when its retry is due.
func (rs *Restorer) Tick(now int64) {
	r := rs.job.Load()
	if r == nil {
		return
	}
	r.mu.Lock()
	due := r.retryAt != 0 && r.retryAt <= now
	if due {
		r.retryAt = 0
	}
	r.mu.Unlock()
	if due {
		rs.rt.Background(r.attempt)
	}
}

// attempt continues the restore until it completes or fails.
func (r *restoreJob) attempt() {
	s := r.restorer
	var replacement *cluster.Restore
	err := r.loadAndJoin()
	if err != nil && r.m.IsTentative() && r.ctx.Err() == nil {
		replacement, err = standby.ReplaceSeed(r.ctx, s.config.Standby, r.m.Restore, err)
	}
	now := s.rt.Clock.Monotonic()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch r.progress.Replacement = replacement; {
	case err == nil && !r.m.IsTentative():
		r.cancel()
		s.job.Store(nil)
		s.rt.Logger.Info("restored this node's part of the backup; waiting for the other nodes", "backup", r.m.Restore.Backup)
	case r.replaced:
		r.removeSnapshots()
	case err == nil:
		r.progress.Loaded = true
	case r.ctx.Err() == nil: // otherwise the node is stopping
		problem := backup.ProblemOf(err)
		s.rt.Logger.Error("failed to restore the backup; will retry", "reason", problem.Reason, "error", problem.Message)
		r.progress.Problem = problem
		r.retryAt = now + restoreRetryDelay.Nanoseconds()
	}
}

func (r *restoreJob) loadAndJoin() error {
	if r.result == nil {
		if err := r.load(); err != nil {
			return err
		}
		r.result = r.collect()
	}
	if r.m.IsTentative() {
		return nil
	}
	return r.restorer.config.Join(r.ctx, r.result)
}

// supersede cancels the restore of a cluster that never started.
func (r *restoreJob) supersede() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replaced = true
	r.cancel()
	if r.retryAt != 0 || r.progress.Loaded {
		r.removeSnapshots()
	} // otherwise the running attempt cleans up
}

// RecordInitialState records the hash of a local replica's initial state, unless that was empty.
func (rs *Restorer) RecordInitialState(partition uint32, create []byte) {
	hash := replica.InitialHash(create)
	if hash == "" {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.replicas = append(rs.replicas, cluster.RestoredReplica{Partition: partition, Hash: hash})
}

// Progress returns the progress of the restore, or nil if there is none. m is the node's map, or nil before it has joined.
func (rs *Restorer) Progress(m *cluster.Map) *cluster.RestoreProgress {
	if work := rs.job.Load(); m == nil && work != nil {
		work.mu.Lock()
		defer work.mu.Unlock()
		p := work.progress
		return &p
	}
	if m == nil || m.Restore == nil || m.Restore.Finished {
		return nil
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	size := m.Restore.Bytes
	return &cluster.RestoreProgress{ClusterID: m.ClusterID, Done: size, Total: size, Finished: true, Replicas: slices.Clone(rs.replicas)}
}

// Describe returns a human-readable description of the restore's progress.
func (rs *Restorer) Describe(m *cluster.Map) string {
	p := rs.Progress(m)
	switch {
	case p == nil && m == nil:
		return "waiting for the backup to restore"
	case p == nil:
		return "the backup has just been restored"
	case p.Problem != nil:
		return "restoring a backup: " + p.Problem.Message
	case p.Finished || p.Loaded:
		return "restoring a backup: this node has finished and is waiting for the others"
	case p.Total == 0 && p.Done > 0:
		return fmt.Sprintf("restoring a backup: %d MB of its log downloaded", p.Done>>20)
	}
	return fmt.Sprintf("restoring a backup: %d of %d MB", p.Done>>20, p.Total>>20)
}
