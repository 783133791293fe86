package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Follow names the primary of a cluster that is a standby, or may become one.
type Follow struct {
	cluster.Follow
	// Cluster selects the primary if the location has backups of several clusters; see cluster.RestoreRequest.
	Cluster string `json:"cluster,omitempty"`
	// Credentials is like Backups.Credentials, and Login is a directory with the files user, password and ca.crt for the address.
	Credentials string `json:"credentials,omitempty"`
	Login       string `json:"login,omitempty"`
}

// applyStandby applies the options about replication, and reports whether there are any. A new cluster with a primary begins as its
// standby, and by default backs up to the same location once it is promoted. An existing one keeps its role.
func (c *Cluster) applyStandby(w *desiredState) (changed bool) {
	f := c.options.Follow
	if c.options.MaxLoss != nil {
		w.MaxLossSeconds = int(*c.options.MaxLoss / time.Second)
	}
	if f == nil {
		return c.options.MaxLoss != nil
	}
	if w.Follow = f; c.persisted || !f.IsSet() {
		return true
	}
	w.Restore = &Restore{RestoreRequest: cluster.RestoreRequest{Standby: true, Location: f.Location, Address: f.Address, Cluster: f.Cluster}}
	if c.options.Backups == nil && f.Location.URL != "" {
		w.Backups = &Backups{Credentials: f.Credentials, Backups: cluster.Backups{Location: f.Location, LogSeconds: 1}}
	}
	return true
}

// SetFollowAddress sets the HTTP port of the cluster that this one follows while it is a standby.
func (c *Cluster) SetFollowAddress(address string) error {
	return c.change(func(w *desiredState) error {
		f := *cmp.Or(w.Follow, &Follow{})
		f.Address, w.Follow = address, &f
		return f.CheckAddress()
	})
}

// findPrimary is the part of findBackup for a standby. It waits for a primary that is not ready yet.
func (c *Cluster) findPrimary(ctx context.Context, address string, r cluster.RestoreRequest) error {
	start, warned := time.Now(), ""
	for range findRetries.Attempts(ctx) {
		found, err := c.client(address).FindBackup(ctx, r)
		problem, isProblem := errors.AsType[*cluster.BackupProblem](err)
		switch {
		case ctx.Err() != nil:
		case err == nil && found.Restore.Standby == nil:
			return errors.New("the nodes run a version without standbys, and no cluster was created: upgrade them")
		case err == nil:
			c.log.Info("creating a standby", "snapshot", found.Restore.Backup, "keys", found.Backup.Keys)
			c.restore = &found.Restore
			return nil
		case isAmbiguous(err):
			return fmt.Errorf("no standby was created: %w: use --follow-cluster", err)
		case !isTransient(err) && (!isProblem || problem.Reason != cluster.BackupNotFound):
			return fmt.Errorf("no standby was created: %w", err)
		case err.Error() != warned && (isProblem && time.Since(start) > time.Second || time.Since(start) >= warnAfter):
			warned = err.Error()
			c.log.Warn("cannot create the standby yet; will retry", "error", err)
		}
		c.mu.Lock()
		c.pass.err = err
		c.mu.Unlock()
	}
	return nil
}
