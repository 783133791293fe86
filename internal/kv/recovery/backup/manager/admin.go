package manager

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/tasks"
)

// forwardTimeout is how long a request waits for an active manager.
const forwardTimeout = 5 * time.Second

var _ cluster.BackupAdmin = (*Manager)(nil)

// forward runs call against the active manager, local or remote, and retries while leadership changes.
func forward[A any](ctx context.Context, mgr *Manager, call func(context.Context, cluster.BackupAdmin) (A, error)) (A, error) {
	for until := time.Now().Add(forwardTimeout); ; {
		m, managerID := mgr.opts.Host.Cluster()
		var result A
		if m == nil {
			return result, fmt.Errorf("this node is not part of a cluster yet: %w", cluster.ErrWrongCluster)
		}
		err := fmt.Errorf("backups are managed by the leader of partition 0, which has no leader: %w", cluster.ErrNotLeader)
		if managerID == mgr.opts.Host.ID() {
			result, err = call(ctx, LocalAdmin{mgr})
		} else if member := m.Member(managerID); member != nil {
			result, err = call(ctx, mgr.Remote(m, member))
		}
		if !IsRetryable(err) || time.Now().After(until) {
			return result, err
		}
		if tasks.Sleep(ctx, 100*time.Millisecond) != nil {
			return result, err
		}
	}
}

// IsRetryable reports whether err means that the request had no effect and may soon succeed on another node.
func IsRetryable(err error) bool {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return true
	}
	return errors.Is(err, cluster.ErrNotLeader)
}

// BackupsStatus implements cluster.BackupAdmin.
func (mgr *Manager) BackupsStatus(ctx context.Context) (*cluster.BackupsStatus, error) {
	return forward(ctx, mgr, func(ctx context.Context, a cluster.BackupAdmin) (*cluster.BackupsStatus, error) {
		return a.BackupsStatus(ctx)
	})
}

// StartBackup implements cluster.BackupAdmin.
func (mgr *Manager) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	return forward(ctx, mgr, func(ctx context.Context, a cluster.BackupAdmin) (*cluster.BackupProgress, error) {
		return a.StartBackup(ctx, r)
	})
}

// VerifyBackup implements cluster.BackupAdmin.
func (mgr *Manager) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	return forward(ctx, mgr, func(ctx context.Context, a cluster.BackupAdmin) (*cluster.BackupProgress, error) {
		return a.VerifyBackup(ctx, r)
	})
}

// DeleteBackup implements cluster.BackupAdmin.
func (mgr *Manager) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	_, err := forward(ctx, mgr, func(ctx context.Context, a cluster.BackupAdmin) (struct{}, error) {
		return struct{}{}, a.DeleteBackup(ctx, r)
	})
	return err
}

// FindBackup implements cluster.BackupAdmin. It runs on any node. If ctx is canceled, the search continues and a later
// call gets its result.
func (mgr *Manager) FindBackup(ctx context.Context, r cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	return mgr.searches.wait(ctx, r, func(ctx context.Context) (*cluster.FoundBackup, error) {
		if r.Standby && mgr.opts.FindPrimary != nil {
			return mgr.opts.FindPrimary(ctx, r)
		}
		location, err := mgr.opts.OpenRestore(r.Location)
		if err != nil {
			return nil, backup.ProblemOf(err)
		}
		found, _, err := backup.Find(ctx, location, r)
		if err != nil {
			return nil, backup.ProblemOf(err)
		}
		return found, nil
	})
}

// ListLocation implements cluster.BackupLister.
func (mgr *Manager) ListLocation(ctx context.Context, r cluster.ListLocation) (*cluster.LocationListing, error) {
	open := mgr.opts.OpenBackups
	if r.ForRestore {
		open = mgr.opts.OpenRestore
	}
	location, err := open(r.Location)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	sources, err := backup.Sources(ctx, location, "")
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	return &cluster.LocationListing{Clusters: sources}, nil
}

// LocalAdmin serves requests forwarded by other nodes. It returns cluster.ErrNotLeader if the manager is not active.
type LocalAdmin struct{ *Manager }

func (a LocalAdmin) requireActive() (*activeManager, error) {
	m, managerID := a.opts.Host.Cluster()
	switch {
	case m == nil || managerID != a.opts.Host.ID():
		return nil, fmt.Errorf("another node is the backup manager: %w", cluster.ErrNotLeader)
	case m.Settings.Backups.Location.URL == "":
		return nil, errNoLocation
	case !a.knowsRole():
		return nil, fmt.Errorf("this node has just started, and is checking whether a standby has taken over: try again in a few seconds: %w",
			cluster.ErrNotLeader)
	case a.isStandby():
		return nil, errStandby
	}
	if hold := a.hold(); hold != nil {
		return nil, hold
	}
	if m.Restore != nil && !m.Restore.Finished {
		return nil, fmt.Errorf("this cluster is still being restored: try again when the restore has finished: %w", cluster.ErrConflict)
	}
	if o := a.syncActive(); o != nil {
		return o, nil
	}
	return nil, fmt.Errorf("this node is no longer the backup manager: %w", cluster.ErrNotLeader)
}

var errStandby = fmt.Errorf("this cluster is not the primary, and only the primary takes backups: %w", cluster.ErrConflict)

var errNoLocation = fmt.Errorf("this cluster has no backup location: set spec.backup in its KVCluster, or start it with --backup: %w",
	cluster.ErrInvalid)

// BackupsStatus implements cluster.BackupAdmin.
func (a LocalAdmin) BackupsStatus(ctx context.Context) (*cluster.BackupsStatus, error) {
	o, err := a.requireActive()
	if errors.Is(err, errNoLocation) || errors.Is(err, errStandby) {
		return &cluster.BackupsStatus{}, nil
	}
	if hold, ok := errors.AsType[*cluster.BackupProblem](err); ok {
		m, _ := a.opts.Host.Cluster()
		return &cluster.BackupsStatus{Settings: m.Settings.Backups, Problem: hold}, nil
	}
	if err != nil {
		return nil, err
	}
	a.wakeUp()
	select {
	case <-o.refreshedOnce:
	case <-ctx.Done(): // the status shows that no refresh has completed
	case <-time.After(forwardTimeout):
	}
	s := o.status()
	if delay := a.logDelay(); delay != nil && (s.Problem == nil || s.Problem.Reason == cluster.BackupLogBehind) {
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupLogBehind, Message: delay.Message}
	}
	if s.Problem == nil && a.opts.OwnerProblem != nil {
		s.Problem = a.opts.OwnerProblem()
	}
	return s, nil
}

// StartBackup implements cluster.BackupAdmin.
func (a LocalAdmin) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	o, err := a.activeFor(r.ClusterID)
	if err != nil {
		return nil, err
	}
	if r.Name != "" {
		if err := backup.CheckName(r.Name); err != nil {
			return nil, fmt.Errorf("%w: %w", err, cluster.ErrInvalid)
		}
	}
	return o.startBackup(ctx, backup.StartMarker{Name: r.Name, DiscardsFuture: r.DiscardFuture})
}

// VerifyBackup implements cluster.BackupAdmin.
func (a LocalAdmin) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	o, err := a.activeFor(r.ClusterID)
	if err != nil {
		return nil, err
	}
	if err := o.refresh(ctx); err != nil {
		return nil, backup.ProblemOf(err)
	}
	b, err := o.lookup(r.Name)
	if err != nil {
		return nil, err
	}
	return o.startVerifying(ctx, b)
}

// DeleteBackup implements cluster.BackupAdmin.
func (a LocalAdmin) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	o, err := a.activeFor(r.ClusterID)
	if err != nil {
		return err
	}
	if r.Name == backup.Latest {
		return fmt.Errorf("the name of the backup to delete is required: %w", cluster.ErrInvalid)
	}
	if err := o.refresh(ctx); err != nil {
		return backup.ProblemOf(err)
	}
	return o.deleteOnRequest(ctx, r.Name)
}

// activeFor is like requireActive, but also checks the cluster ID.
func (a LocalAdmin) activeFor(clusterID string) (*activeManager, error) {
	o, err := a.requireActive()
	if err == nil && o.clusterID != clusterID {
		err = fmt.Errorf("this node belongs to cluster %q, but the request is for %q: %w", o.clusterID, clusterID, cluster.ErrWrongCluster)
	}
	return o, err
}
