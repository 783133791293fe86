package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// Restore selects the backup from which a new cluster is bootstrapped.
type Restore struct {
	cluster.RestoreRequest
	// Credentials is like Backups.Credentials, for the location to restore from.
	Credentials string `json:"credentials,omitempty"`
}

// checkRestore rejects a restore into an existing cluster. Repeating the original command is allowed and resumes the
// restore.
func (c *Cluster) checkRestore(w *desiredState) error {
	wanted := c.options.Restore
	switch {
	case wanted == nil || w.Restore != nil && *w.Restore == *wanted:
		return nil
	case c.persisted && wanted.IfExists: // applies only if no cluster exists yet
		return nil
	case c.persisted:
		return fmt.Errorf("%s already contains a cluster, and a restore creates a new one: choose another directory with --dir", c.options.Dir)
	}
	w.Restore = wanted
	return nil
}

// findRetryInterval is the delay between attempts to find the backup.
const findRetryInterval = 200 * time.Millisecond

// findBackup resolves the backup to restore. It blocks until then, so that a new cluster cannot bootstrap without it.
// It retries transient errors and returns only permanent ones.
func (c *Cluster) findBackup(ctx context.Context) error {
	c.mu.Lock()
	wanted, address := c.desired.Restore, c.desired.Members[0].peerAddress(c.options.Port)
	c.mu.Unlock()
	if wanted == nil {
		return nil
	}
	record, err := coordinator.NewFileStore(filepath.Join(c.options.Dir, "coordinator.json")).Load(ctx)
	if err != nil || record.Map != nil {
		return err // after bootstrap the map records the backup
	}
	if wanted.Standby {
		return c.findPrimary(ctx, address, wanted.RestoreRequest)
	}
	for start, warned := time.Now(), false; ; {
		found, err := c.client(address).FindBackup(ctx, wanted.RestoreRequest)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil && found.None:
			c.log.Warn("no backup to restore, starting an empty cluster", "location", wanted.Location.URL)
			return nil
		case err == nil && !selects(wanted.Cluster, &found.Backup):
			return fmt.Errorf("restore failed: the node selected backup %s, which does not belong to cluster %s; upgrade the nodes",
				found.Restore.Backup, wanted.Cluster)
		case isAmbiguous(err) && wanted.Cluster != "":
			return fmt.Errorf("restore failed, and no cluster was created: %w: pass the cluster ID to --restore-cluster", err)
		case isAmbiguous(err):
			return fmt.Errorf("restore failed, and no cluster was created: %w: add --restore-cluster", err)
		case err == nil:
			c.log.Info("restoring", "backup", found.Restore.Backup, "taken", time.UnixMilli(int64(found.Backup.Taken)).UTC(), "keys",
				found.Backup.Keys,
				"restorePoint", time.UnixMilli(int64(max(found.Backup.Taken, found.Restore.Until))).UTC())
			if found.Restore.Until != 0 && wanted.At == 0 {
				c.log.Warn("restoring the newest backup and the archived log after it, including any deletions; "+
					"use --restore-backup or --restore-time for an earlier state",
					"backup", found.Restore.Backup, "restorePoint", time.UnixMilli(int64(found.Restore.Until)).UTC())
			}
			c.restore = &found.Restore
			return nil
		case !isTransient(err):
			return fmt.Errorf("restore failed, and no cluster was created: %w", err)
		case !warned && time.Since(start) >= warnAfter:
			c.log.Warn("cannot search for the backup yet", "error", err)
			warned = true
		}
		c.mu.Lock()
		c.pass.err = err
		c.mu.Unlock()
		select {
		case <-ctx.Done():
		case <-time.After(findRetryInterval):
		}
	}
}

// selects reports whether a backup can be of the selected cluster. Nodes of earlier releases ignore the selection.
func selects(selector string, b *cluster.Backup) bool {
	return selector == "" || (&cluster.BackupSource{ClusterID: b.ClusterID, Identity: b.Identity}).Matches(selector)
}

func isAmbiguous(err error) bool {
	problem, ok := errors.AsType[*cluster.BackupProblem](err)
	return ok && problem.Reason == cluster.BackupAmbiguous
}

// isTransient reports whether a failed backup search may succeed later, because the node is still starting or cannot
// reach the backup location.
func isTransient(err error) bool {
	if problem, ok := errors.AsType[*cluster.BackupProblem](err); ok {
		return problem.Reason == cluster.BackupBucketUnreachable
	}
	_, ok := errors.AsType[*url.Error](err)
	return ok
}

// Restoring returns the combined restore progress of the nodes, or nil if there is no restore or it has finished.
func Restoring(nodes []*cluster.NodeStatus) *cluster.RestoreProgress {
	all := cluster.RestoreProgress{Finished: true}
	for _, n := range nodes {
		if n == nil || n.Restore == nil {
			continue
		}
		all.Done, all.Total = all.Done+n.Restore.Done, all.Total+n.Restore.Total
		all.Finished = all.Finished && n.Restore.Finished
		if all.Problem == nil {
			all.Problem = n.Restore.Problem
		}
	}
	if all.Finished {
		return nil
	}
	return &all
}
