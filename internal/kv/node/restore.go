package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// A cluster can be created from a backup. Its first map then has a Restore field, and each node proceeds as follows:
//
//	PublishMap         returns immediately; the node has not joined yet
//	restoreJob.load    reads the backup, one run of partitions at a time, and writes
//	                   each partition's first snapshot; failures are retried
//	Node.joinRestored  logs the initial replicas, writes the map file and joins
//
// A node that exits before the map file is written starts over. Clients are served once the coordinator has verified
// that every node is complete and says so in the next map.

// restoreRetryDelay is the delay before a failed restore attempt is retried.
const restoreRetryDelay = 5 * time.Second

// restore is the node's state for creating its cluster from a backup.
type restore struct {
	job      atomic.Pointer[restoreJob] // nil if no restore is in progress
	expected atomic.Bool                // the first map is expected to ask for a restore

	mu     sync.Mutex
	copies []cluster.RestoredReplica // initial states of the local replicas; guarded by mu
}

// restoreJob restores the backup named in one initial map.
type restoreJob struct {
	node   *Node
	m      *cluster.Map
	ctx    context.Context
	cancel context.CancelFunc

	mu       sync.Mutex
	progress cluster.RestoreProgress // guarded by mu
	retryAt  int64                   // monotonic; 0 while an attempt is running; guarded by mu
	replaced bool                    // superseded by another cluster's map; guarded by mu

	// The remaining fields are owned by the running attempt.

	loaded map[uint32]*initialReplica // by partition
	logged bool                       // the replicas have been written to the log
}

// hasInitialReplicas reports whether m assigns any initial replicas to this node.
func (n *Node) hasInitialReplicas(m *cluster.Map) bool {
	return slices.ContainsFunc(m.Initial, func(initial []cluster.Replica) bool { return replicaOn(initial, n.id) != nil })
}

func replicaOn(initial []cluster.Replica, id cluster.NodeID) *cluster.Replica {
	if i := slices.IndexFunc(initial, func(r cluster.Replica) bool { return r.Node == id }); i >= 0 {
		return &initial[i]
	}
	return nil
}

// beginRestore starts restoring the backup that m names. A restore in progress for another cluster is superseded, since
// that cluster never started. mapMu must be held.
func (n *Node) beginRestore(m *cluster.Map) error {
	if n.opts.OpenRestore == nil {
		return fmt.Errorf("this node cannot restore backups: %w", cluster.ErrInvalid)
	}
	if before := n.restore.job.Load(); before != nil {
		if before.m.ClusterID == m.ClusterID {
			return nil
		}
		before.supersede()
	}
	r := &restoreJob{node: n, m: m, loaded: map[uint32]*initialReplica{}}
	r.progress.ClusterID = m.ClusterID
	r.ctx, r.cancel = n.context()
	n.restore.job.Store(r)
	n.logger.Info("restoring a backup", "backup", m.Restore.Backup, "place", m.Restore.Place.URL, "cluster", m.ClusterID)
	n.background(r.attempt)
	return nil
}

// retryRestore restarts a failed restore when its retry is due.
func (n *Node) retryRestore(now int64) {
	r := n.restore.job.Load()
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
		n.background(r.attempt)
	}
}

// attempt continues the restore until it completes or fails.
func (r *restoreJob) attempt() {
	n := r.node
	err := r.load()
	if err == nil {
		err = n.joinRestored(r)
	}
	now := n.clock.Monotonic()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		r.cancel()
	case r.replaced:
		r.removeSnapshots()
	case r.ctx.Err() == nil: // otherwise the node is stopping
		problem := backup.ProblemOf(err)
		n.logger.Error("failed to restore the backup; will retry", "reason", problem.Reason, "error", problem.Message)
		r.progress.Problem = problem
		r.retryAt = now + restoreRetryDelay.Nanoseconds()
	}
}

// supersede cancels the restore of a cluster that never started. mapMu must be held.
func (r *restoreJob) supersede() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replaced = true
	r.cancel()
	if r.retryAt != 0 {
		r.removeSnapshots()
	} // otherwise the running attempt cleans up
}

// joinRestored joins the cluster with the loaded replicas.
func (n *Node) joinRestored(r *restoreJob) error {
	n.mapMu.Lock()
	defer n.mapMu.Unlock()
	if err := r.ctx.Err(); err != nil {
		return err // superseded by another cluster
	}
	if err := n.writeMembership(membership{ClusterID: r.m.ClusterID}); err != nil {
		return err
	}
	writes, states := r.initialWrites()
	if !r.logged {
		if err := n.writeAndWait(writes...); err != nil {
			return err
		}
		r.logged = true
	}
	// Once the map file exists, a restart can complete the join from the log.
	if err := writeJSON(n.fs, n.dir, mapFile, r.m); err != nil {
		return err
	}
	for _, w := range writes {
		n.restore.recordInitialState(w.Partition, w.Create)
	}
	if err := n.completeJoin(r.m, writes, states); err != nil {
		return err
	}
	n.applyMap(r.m)
	n.restore.job.Store(nil)
	n.logger.Info("restored this node's part of the backup; waiting for the other nodes", "backup", r.m.Restore.Backup)
	return nil
}

// recordInitialState records the hash of a local replica's initial state, unless that was empty.
func (r *restore) recordInitialState(partition uint32, create []byte) {
	hash := replica.InitialHash(create)
	if hash == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies = append(r.copies, cluster.RestoredReplica{Partition: partition, Hash: hash})
}

// isRestoring reports whether any node has yet to finish restoring the cluster's backup. v may be nil.
func (n *Node) isRestoring(v *view) bool {
	return v != nil && v.restoring || v == nil && (n.restore.job.Load() != nil || n.restore.expected.Load())
}

// AwaitRestore makes a node without a cluster reply LOADING while the backup is still being located.
func (n *Node) AwaitRestore() { n.restore.expected.Store(true) }

// Loading reports whether the cluster is being restored and does not serve clients yet.
func (n *Node) Loading() bool { return n.isRestoring(n.view.Load()) }

// unavailableError returns the error reply for all commands if the node cannot serve yet, or "". v may be nil.
func (n *Node) unavailableError(v *view) string {
	switch {
	case v != nil && !v.restoring:
		return ""
	case n.isRestoring(v):
		return command.ErrRestoring
	}
	return command.ErrNoCluster
}

// restoreProgress returns the progress of the restore, or nil if there is none.
func (n *Node) restoreProgress() *cluster.RestoreProgress {
	v := n.view.Load()
	if work := n.restore.job.Load(); v == nil && work != nil {
		work.mu.Lock()
		defer work.mu.Unlock()
		p := work.progress
		return &p
	}
	if v == nil || !v.restoring {
		return nil
	}
	n.restore.mu.Lock()
	defer n.restore.mu.Unlock()
	size := v.m.Restore.Bytes
	return &cluster.RestoreProgress{ClusterID: v.m.ClusterID, Done: size, Total: size, Finished: true, Copies: slices.Clone(n.restore.copies)}
}

// addRestoreStatus fills in the restore fields of s.
func (n *Node) addRestoreStatus(s *cluster.NodeStatus) {
	if n.opts.OpenRestore != nil {
		s.BackupFormat = backup.Format
	}
	if s.Restore = n.restoreProgress(); s.Restore == nil || !s.Restore.Finished {
		return
	}
	// Report the restored users, so that the next map announces them before any client is served.
	if r := n.replica(operations.UsersPartition); r != nil {
		st := r.Store()
		st.RLock()
		defer st.RUnlock()
		revision, _ := st.Users()
		s.UsersRevision = max(s.UsersRevision, revision)
	}
}

// restoreMessage returns a human-readable description of the restore's progress.
func (n *Node) restoreMessage() string {
	p := n.restoreProgress()
	switch {
	case p == nil && n.view.Load() == nil:
		return "waiting for the backup to restore"
	case p == nil:
		return "the backup has just been restored"
	case p.Problem != nil:
		return "restoring a backup: " + p.Problem.Message
	case p.Finished:
		return "restoring a backup: this node has finished and is waiting for the others"
	}
	return fmt.Sprintf("restoring a backup: %d of %d MB", p.Done>>20, p.Total>>20)
}
