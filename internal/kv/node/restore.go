package node

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/backups"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// joinRestored joins the cluster with the replicas that were loaded from a backup; see backups.RestoreConfig.
func (n *Node) joinRestored(ctx context.Context, r *backups.Restored) error {
	n.mapMu.Lock()
	defer n.mapMu.Unlock()
	if err := ctx.Err(); err != nil {
		return err // superseded by another cluster
	}
	if err := n.writeMembership(membership{ClusterID: r.Map.ClusterID}); err != nil {
		return err
	}
	if !r.Logged {
		if err := n.writeAndWait(r.Writes...); err != nil {
			return err
		}
		r.Logged = true
	}
	// Once the map file exists, a restart can complete the join from the log.
	if err := writeJSON(n.fs, n.dir, mapFile, r.Map); err != nil {
		return err
	}
	for _, w := range r.Writes {
		n.restorer.RecordInitialState(w.Partition, w.Create)
	}
	if err := n.completeJoin(r.Map, r.Writes, r.States); err != nil {
		return err
	}
	n.applyMap(r.Map)
	return nil
}

// AwaitRestore makes a node without a cluster reply LOADING while the backup is still being located.
func (n *Node) AwaitRestore() { n.restorer.Expect() }

// LoadingError returns the reply to clients while the cluster is being restored or has too old a format, and otherwise "".
func (n *Node) LoadingError() string { return n.router.LoadingError(n.router.View()) }

// addRestoreStatus fills in the restore fields of s.
func (n *Node) addRestoreStatus(s *cluster.NodeStatus) {
	if n.opts.OpenRestore != nil {
		s.BackupFormat = backup.Format
	}
	if s.Restore = n.restorer.Progress(n.router.Map()); s.Restore == nil || !s.Restore.Finished {
		return
	}
	// Report the restored users, so that the next map announces them before any client is served.
	if r := n.replica(operations.UsersPartition); r != nil {
		revision, _ := r.State().Users()
		s.UsersRevision = max(s.UsersRevision, revision)
	}
}
