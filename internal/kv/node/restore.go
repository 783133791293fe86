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

// A cluster can begin with a backup: then its first map has a Restore, and a node takes that map
// like this:
//
//	PublishMap          returns at once; the node still belongs to no cluster
//	restoring.load      reads the backup, a run of partitions at a time, and writes the first
//	                    snapshot of each; what fails is tried again
//	Node.enterRestored  puts all first replicas into the log, then the map beside it, and joins
//
// A node that ends before the map is on its volume begins anew. Clients are served when the
// coordinator has found that all nodes have all of it, and says so in the next map.

// restorePause is how long a node waits before it tries again what did not work.
const restorePause = 5 * time.Second

// restore is what a node knows of the backup that its cluster begins with.
type restore struct {
	work    atomic.Pointer[restoring] // nil: there is none under way
	awaited atomic.Bool               // the first map is expected to ask for a restore

	mu     sync.Mutex
	copies []cluster.RestoredCopy // with which the replicas here began; guarded by mu
}

// restoring is the work for one first map.
type restoring struct {
	node *Node
	m    *cluster.Map
	ctx  context.Context
	end  context.CancelFunc

	mu       sync.Mutex
	progress cluster.RestoreProgress // guarded by mu
	again    int64                   // monotonic, when to try again; 0: it is under way; guarded by mu
	replaced bool                    // another cluster has taken the place of this one; guarded by mu

	// These belong to the attempt under way.

	first  map[uint32]*firstCopy // what is ready, by partition
	logged bool                  // it is in the log
}

// isFirst tells whether a first map has this node begin with replicas.
func (n *Node) isFirst(m *cluster.Map) bool {
	return slices.ContainsFunc(m.Initial, func(initial []cluster.Replica) bool { return replicaOn(initial, n.id) != nil })
}

func replicaOn(initial []cluster.Replica, id cluster.NodeID) *cluster.Replica {
	if i := slices.IndexFunc(initial, func(r cluster.Replica) bool { return r.Node == id }); i >= 0 {
		return &initial[i]
	}
	return nil
}

// beginRestore loads what a first map asks for. If it loads for another one, that cluster never
// started, and this one takes its place. mapMu is held.
func (n *Node) beginRestore(m *cluster.Map) error {
	if n.opts.OpenRestore == nil {
		return fmt.Errorf("this node cannot restore backups: %w", cluster.ErrInvalid)
	}
	if before := n.restore.work.Load(); before != nil {
		if before.m.ClusterID == m.ClusterID {
			return nil
		}
		before.giveWay()
	}
	r := &restoring{node: n, m: m, first: map[uint32]*firstCopy{}}
	r.progress.ClusterID = m.ClusterID
	r.ctx, r.end = n.context()
	n.restore.work.Store(r)
	n.logger.Info("restoring a backup", "backup", m.Restore.Backup, "place", m.Restore.Place.URL, "cluster", m.ClusterID)
	n.background(r.attempt)
	return nil
}

// keepRestoring tries again what did not work.
func (n *Node) keepRestoring(now int64) {
	r := n.restore.work.Load()
	if r == nil {
		return
	}
	r.mu.Lock()
	due := r.again != 0 && r.again <= now
	if due {
		r.again = 0
	}
	r.mu.Unlock()
	if due {
		n.background(r.attempt)
	}
}

// attempt goes on with the work until it is done or something is in the way.
func (r *restoring) attempt() {
	n := r.node
	err := r.load()
	if err == nil {
		err = n.enterRestored(r)
	}
	now := n.clock.Monotonic()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		r.end()
	case r.replaced:
		r.forget()
	case r.ctx.Err() == nil: // else the node stops
		problem := backup.ProblemOf(err)
		n.logger.Error("failed to restore the backup; will retry", "reason", problem.Reason, "error", problem.Message)
		r.progress.Problem = problem
		r.again = now + restorePause.Nanoseconds()
	}
}

// giveWay ends the work for a cluster that never started. mapMu is held.
func (r *restoring) giveWay() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replaced = true
	r.end()
	if r.again != 0 {
		r.forget()
	} // else the attempt under way does it
}

// enterRestored makes the node a member of the cluster, with all that was loaded.
func (n *Node) enterRestored(r *restoring) error {
	n.mapMu.Lock()
	defer n.mapMu.Unlock()
	if err := r.ctx.Err(); err != nil {
		return err // another cluster has taken its place
	}
	if err := n.writeMembership(membership{ClusterID: r.m.ClusterID}); err != nil {
		return err
	}
	writes, states := r.begin()
	if !r.logged {
		if err := n.writeAndWait(writes...); err != nil {
			return err
		}
		r.logged = true
	}
	// From here on a start goes on with the map: all that it needs is in the log.
	if err := writeJSON(n.fs, n.dir, mapFile, r.m); err != nil {
		return err
	}
	for _, w := range writes {
		n.restore.began(w.Partition, w.Create)
	}
	if err := n.enter(r.m, writes, states); err != nil {
		return err
	}
	n.useMap(r.m)
	n.restore.work.Store(nil)
	n.logger.Info("restored this node's part of the backup; waiting for the other nodes", "backup", r.m.Restore.Backup)
	return nil
}

// began notes the state with which a replica here began, if that was not empty.
func (r *restore) began(partition uint32, create []byte) {
	hash := replica.BeganWith(create)
	if hash == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies = append(r.copies, cluster.RestoredCopy{Partition: partition, Hash: hash})
}

// isRestoring tells whether this node or another one still has to load the cluster's backup. v may
// be nil.
func (n *Node) isRestoring(v *view) bool {
	return v != nil && v.closed || v == nil && (n.restore.work.Load() != nil || n.restore.awaited.Load())
}

// AwaitRestore makes a node without a cluster answer LOADING already while the backup is looked for.
func (n *Node) AwaitRestore() { n.restore.awaited.Store(true) }

// Loading reports whether the cluster is being restored, and serves no client yet.
func (n *Node) Loading() bool { return n.isRestoring(n.view.Load()) }

// serviceProblem returns the error reply for all commands, or "". v may be nil.
func (n *Node) serviceProblem(v *view) string {
	switch {
	case v != nil && !v.closed:
		return ""
	case n.isRestoring(v):
		return command.ErrRestoring
	}
	return command.ErrNoCluster
}

// restoreProgress returns how far the node is with a backup; nil: there is none to load.
func (n *Node) restoreProgress() *cluster.RestoreProgress {
	v := n.view.Load()
	if work := n.restore.work.Load(); v == nil && work != nil {
		work.mu.Lock()
		defer work.mu.Unlock()
		p := work.progress
		return &p
	}
	if v == nil || !v.closed {
		return nil
	}
	n.restore.mu.Lock()
	defer n.restore.mu.Unlock()
	size := v.m.Restore.Bytes
	return &cluster.RestoreProgress{ClusterID: v.m.ClusterID, Done: size, Total: size, Finished: true, Copies: slices.Clone(n.restore.copies)}
}

// tellRestore puts into a status what concerns backups that a cluster begins with.
func (n *Node) tellRestore(s *cluster.NodeStatus) {
	if n.opts.OpenRestore != nil {
		s.BackupFormat = backup.Format
	}
	if s.Restore = n.restoreProgress(); s.Restore == nil || !s.Restore.Finished {
		return
	}
	// The next map has to say that there are users before anybody is served.
	if r := n.replica(operations.UsersPartition); r != nil {
		st := r.Store()
		st.RLock()
		defer st.RUnlock()
		revision, _ := st.Users()
		s.UsersRevision = max(s.UsersRevision, revision)
	}
}

// restoreReport says how far the node is, for people.
func (n *Node) restoreReport() string {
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
