package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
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
	if wanted != nil && wanted.IfExists && !c.hasNameFor(wanted) {
		if !c.persisted {
			return errNoName
		}
		c.log.Warn("this command cannot recover the cluster if its directory is lost", "error", errNoName)
	}
	switch {
	case wanted == nil || w.Restore != nil && *w.Restore == *wanted:
		return nil
	case c.persisted && wanted.IfExists: // applies only if no cluster exists yet
		return nil
	case c.persisted && w.Restore != nil && w.Restore.At != 0 && w.Restore.At != wanted.At:
		return fmt.Errorf("%s already contains a cluster, which was to be restored to %s. To start it, or to resume that restore, omit the "+
			"--restore flags. To restore again, choose another directory with --dir, and note that a relative --restore-time now means a later time",
			c.options.Dir, time.UnixMilli(int64(w.Restore.At)).UTC().Format(time.RFC3339Nano))
	case c.persisted:
		return fmt.Errorf("%s already contains a cluster, and a restore creates a new one: choose another directory with --dir", c.options.Dir)
	}
	if w.Restore = wanted; !w.External {
		return wanted.checkMounted()
	}
	return nil
}

var errNoName = errors.New("--restore-if-exists needs a name that no other cluster in the location has: add --backup-cluster-name NAME, " +
	"or --restore-cluster if this cluster takes no backups. To see the names of existing backups, run kvctl backup ls --from LOCATION")

// hasNameFor reports whether the user has said whose backups an optional restore loads. A cluster that takes backups needs a name of
// its own, because the next recovery must find those.
func (c *Cluster) hasNameFor(r *Restore) bool {
	if b := c.options.Backups; b != nil && b.Location.URL != "" {
		return b.Identity.Name != ""
	}
	return r.Cluster != "" || strings.Contains(r.Backup, "/")
}

// checkMounted returns an error if the location is a directory whose parent is missing, as on a share that is not mounted. If it were
// created as the backup location, it would seem to have no backups.
func (r *Restore) checkMounted() error {
	u, err := url.Parse(r.Location.URL)
	if err != nil || u.Scheme != "file" || !r.IfExists {
		return nil //nolint:nilerr // the node reports an invalid URL
	}
	if _, err := os.Stat(filepath.Dir(filepath.Clean(u.Path))); err != nil {
		return fmt.Errorf("cannot tell whether %s has a backup: %w: mount the volume or, if this is the first start, create the directory",
			u.Path, err)
	}
	return nil
}

// restoreRequest completes the request with the new cluster's name. Like the operator, an optional restore defaults to the backups
// with that name. The defaults are not saved, so that a later version can resume the restore.
func (c *Cluster) restoreRequest(w *desiredState) (cluster.RestoreRequest, error) {
	r := w.Restore.RestoreRequest
	var err error
	if w.Backups != nil && w.Backups.Identity.Name != "" {
		r.As = w.Backups.Identity
	} else {
		r.As, err = c.directoryIdentity()
	}
	if r.IfExists && r.Cluster == "" && !strings.Contains(r.Backup, "/") {
		r.Cluster = r.As.String()
	}
	return r, err
}

// startEmpty reports that an optional restore has found no backup. It fails if the user seems to have meant another cluster's.
func (c *Cluster) startEmpty(ctx context.Context, address string, wanted cluster.RestoreRequest) error {
	var others []string
	if l, err := c.client(address).ListLocation(ctx, cluster.ListLocation{Location: wanted.Location, ForRestore: true}); err == nil {
		for i := range l.Clusters {
			others = append(others, l.Clusters[i].String())
		}
	}
	switch {
	case len(others) == 0:
		c.log.Warn("no backup to restore, starting an empty cluster", "location", wanted.Location.URL)
	case wanted.Backup != "" || wanted.At != 0:
		return fmt.Errorf("restore failed, and no cluster was created: %s has no backup of cluster %s: select one with --restore-cluster: %s",
			wanted.Location.URL, wanted.Cluster, strings.Join(others, "; "))
	default:
		c.log.Warn("no backup to restore, starting an empty cluster; to restore another cluster, use a new --dir and --restore-cluster",
			"location", wanted.Location.URL, "cluster", wanted.Cluster, "others", strings.Join(others, "; "))
	}
	return nil
}

// findRetries spaces the attempts to find the backup.
var findRetries = retry.Schedule{Delay: 200 * time.Millisecond}

// findBackup resolves the backup to restore. It blocks until then, so that a new cluster cannot bootstrap without it.
// It retries transient errors and returns only permanent ones.
func (c *Cluster) findBackup(ctx context.Context) error {
	c.mu.Lock()
	desired, address := *c.desired, c.desired.Members[0].peerAddress(c.options.Port)
	c.mu.Unlock()
	if desired.Restore == nil {
		return nil
	}
	record, err := coordinator.NewFileStore(filepath.Join(c.options.Dir, recordFile)).Load(ctx)
	if err != nil || record.Map != nil {
		return err // after bootstrap the map records the backup
	}
	if desired.Restore.Standby {
		return c.findPrimary(ctx, address, desired.Restore.RestoreRequest)
	}
	wanted, err := c.restoreRequest(&desired)
	if err != nil {
		return err
	}
	start, warned := time.Now(), false
	for range findRetries.Attempts(ctx) {
		found, err := c.client(address).FindBackup(ctx, wanted)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil && found.None:
			return c.startEmpty(ctx, address, wanted)
		case err == nil && found.Replaces == "" && !selects(wanted.Cluster, &found.Backup):
			return fmt.Errorf("restore failed: the node selected backup %s, which does not belong to cluster %s; upgrade the nodes",
				found.Restore.Backup, wanted.Cluster)
		case isAmbiguous(err) && wanted.Cluster != "":
			return fmt.Errorf("restore failed, and no cluster was created: %w: pass the cluster ID to --restore-cluster", err)
		case isAmbiguous(err):
			return fmt.Errorf("restore failed, and no cluster was created: %w: add --restore-cluster", err)
		case err == nil:
			c.reportRestorePoint(wanted, found)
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
	}
	return nil
}

// reportRestorePoint logs what is going to be restored. The default log level shows only the warnings.
func (c *Cluster) reportRestorePoint(wanted cluster.RestoreRequest, found *cluster.FoundBackup) {
	point := time.UnixMilli(int64(max(found.Backup.Taken, found.Restore.Until))).UTC()
	log := c.log.With("backup", found.Restore.Backup, "restorePoint", point)
	if users := cmp.Or(found.Restore.Users.Record, found.Restore.Users.Backup); users != "" {
		log = log.With("latestUsers", users)
	}
	log.Info("restoring", "taken", time.UnixMilli(int64(found.Backup.Taken)).UTC(), "keys", found.Backup.Keys)
	if found.Replaces != "" {
		c.log.Warn("the selected cluster has been recovered before, so its latest successor is restored",
			"selected", found.Replaces, "successor", found.Backup.ClusterID)
	}
	switch {
	case found.Restore.Until == 0:
		log.Warn("restoring a backup without any later writes")
	case wanted.At == 0:
		log.Warn("restoring the newest backup and the archived log after it, including any deletions; " +
			"use --restore-backup or --restore-time for an earlier state")
	default:
		log.Warn("restoring to a point in time, without any later writes")
	}
}

// selects reports whether a backup can be of the selected cluster. Nodes of releases before 0.3.0 ignore the selection.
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
		all.AddBytes(n.Restore)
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
