package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// fakeBackups simulates a backup location and the nodes' backup manager.
type fakeBackups struct {
	made     []cluster.Backup
	running  *cluster.BackupProgress    // runs until the test calls addComplete
	problem  *cluster.BackupProblem     // fails every access to the location
	looked   cluster.Millis             // last successful scan; still reported after a failure
	settings map[string]cluster.Backups // the settings that backups record, by cluster ID
	slow     int                        // number of searches that time out
}

// addComplete adds a complete backup and ends any running one.
func (p *fakeBackups) whole(clusterID, name string) {
	p.running = nil
	p.made = append(p.made, cluster.Backup{
		Name: name, ClusterID: clusterID, Taken: cluster.MillisOf(time.Now()), Keys: 1234, Bytes: 3 << 20, Stored: 1 << 20, Version: "simulated",
		Identity: p.settings[clusterID].Identity,
	})
}

func (p *fakeBackups) names() (out []string) {
	for _, b := range p.made {
		out = append(out, b.Name)
	}
	return out
}

// withBackups calls change with the backup state locked.
func (k *fakeKube) place(change func(p *fakeBackups)) {
	k.inside(func(k *fakeKube) { change(&k.backups) })
}

var _ cluster.BackupAdmin = (*guardedNode)(nil)

// backupCall checks that the node is reachable and accepts the operator, then calls do with the backup state locked.
func (n *guardedNode) visit(ctx context.Context, do func(p *fakeBackups, clusterID string) error) error {
	status, err := n.Admin.Status(ctx)
	if err != nil { // the node is stopped or partitioned
		return err
	}
	if _, err := n.guard(ctx); err != nil {
		return err
	}
	n.kube.inside(func(k *fakeKube) { err = do(&k.backups, status.ClusterID) })
	return err
}

// BackupsStatus implements cluster.BackupAdmin.
func (n *guardedNode) BackupsStatus(ctx context.Context) (*cluster.BackupsStatus, error) {
	s := &cluster.BackupsStatus{}
	n.kube.inside(func(k *fakeKube) { s.Settings = k.maps[n.pod].Backups })
	return s, n.visit(ctx, func(p *fakeBackups, clusterID string) error {
		if p.problem == nil {
			p.looked = cluster.MillisOf(time.Now())
		}
		s.Problem, s.Running, s.Looked = p.problem, p.running, p.looked
		for _, other := range p.sources() {
			if other.Earlier = other.Identity == s.Settings.Identity; other.ClusterID != clusterID {
				s.Others = append(s.Others, other)
			}
		}
		for _, b := range p.made {
			if b.ClusterID == clusterID {
				s.Backups = append(s.Backups, b)
			}
		}
		return nil
	})
}

// StartBackup implements cluster.BackupAdmin.
func (n *guardedNode) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	progress := &cluster.BackupProgress{Started: cluster.MillisOf(time.Now()), Done: 1, Total: 2}
	return progress, n.visit(ctx, func(p *fakeBackups, _ string) error {
		switch {
		case p.problem != nil:
			return p.problem
		case p.running != nil:
			return cluster.ErrConflict
		}
		if progress.Name = r.Name; r.Name == "" {
			progress.Name = fmt.Sprintf("at-%d", progress.Started)
		}
		p.running = progress
		return nil
	})
}

// VerifyBackup implements cluster.BackupAdmin.
func (n *guardedNode) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	return &cluster.BackupProgress{Name: r.Name, Verifying: true}, n.visit(ctx, func(p *fakeBackups, _ string) error {
		for i := range p.made {
			if p.made[i].Name == r.Name {
				p.made[i].Verified = cluster.MillisOf(time.Now())
			}
		}
		return nil
	})
}

// DeleteBackup implements cluster.BackupAdmin.
func (n *guardedNode) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	return n.visit(ctx, func(p *fakeBackups, _ string) error {
		if p.problem != nil {
			return p.problem
		}
		p.made = slices.DeleteFunc(p.made, func(b cluster.Backup) bool { return b.Name == r.Name && b.ClusterID == r.ClusterID })
		return nil
	})
}

// FindBackup implements cluster.BackupAdmin.
func (n *guardedNode) FindBackup(ctx context.Context, wish cluster.RestoreWish) (*cluster.FoundBackup, error) {
	found := &cluster.FoundBackup{}
	return found, n.visit(ctx, func(p *fakeBackups, _ string) error {
		if p.problem != nil {
			return p.problem
		}
		if p.slow > 0 {
			p.slow--
			return context.DeadlineExceeded
		}
		sources := slices.DeleteFunc(p.sources(), func(s cluster.BackupSource) bool { return wish.Cluster != "" && !s.Matches(wish.Cluster) })
		switch {
		case len(sources) == 0 && wish.IfExists:
			found.None = true
			return nil
		case len(sources) > 1:
			return &cluster.BackupProblem{Reason: cluster.BackupAmbiguous, Message: "there are several"}
		}
		for _, b := range p.made {
			if len(sources) == 1 && b.ClusterID == sources[0].ClusterID && (wish.Backup == "" || wish.Backup == b.Name) {
				found.Backup, found.Spec = b, p.settings[b.ClusterID].Spec
				found.Restore = cluster.Restore{Place: wish.Place, Backup: b.ClusterID + "/" + b.Name}
			}
		}
		if found.Backup.Name == "" {
			return &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: "there is no backup " + wish.Backup}
		}
		return nil
	})
}

// ListLocation implements cluster.BackupLister.
func (n *guardedNode) ListLocation(ctx context.Context, _ cluster.ListLocation) (*cluster.BackupLocation, error) {
	location := &cluster.BackupLocation{}
	return location, n.visit(ctx, func(p *fakeBackups, _ string) error {
		location.Clusters = p.sources()
		return nil
	})
}

// sources returns the clusters that have backups, most recent first.
func (p *fakeBackups) sources() (out []cluster.BackupSource) {
	for _, b := range slices.Backward(p.made) {
		if !slices.ContainsFunc(out, func(s cluster.BackupSource) bool { return s.ClusterID == b.ClusterID }) {
			out = append(out, cluster.BackupSource{ClusterID: b.ClusterID, Identity: b.Identity, Newest: b, Backups: 1})
		}
	}
	return out
}
