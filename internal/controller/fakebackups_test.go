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
	backups   []cluster.Backup
	running   *cluster.BackupProgress    // runs until the test calls addComplete
	problem   *cluster.BackupProblem     // fails every access to the location
	scannedAt cluster.Millis             // last successful scan; still reported after a failure
	settings  map[string]cluster.Backups // the settings that backups record, by cluster ID
	slow      int                        // number of searches that time out
}

// addComplete adds a complete backup and ends any running one.
func (f *fakeBackups) addComplete(clusterID, name string) {
	f.running = nil
	f.backups = append(f.backups, cluster.Backup{
		Name: name, ClusterID: clusterID, Taken: cluster.MillisOf(time.Now()), Keys: 1234, Bytes: 3 << 20, Stored: 1 << 20, Version: "simulated",
		Identity: f.settings[clusterID].Identity,
	})
}

func (f *fakeBackups) names() (out []string) {
	for _, b := range f.backups {
		out = append(out, b.Name)
	}
	return out
}

// withBackups calls change with the backup state locked.
func (k *fakeKube) withBackups(change func(p *fakeBackups)) {
	k.withNodeState(func(k *fakeKube) { change(&k.backups) })
}

var _ cluster.BackupAdmin = (*fakeNode)(nil)

// backupCall checks that the node is reachable and accepts the operator, then calls do with the backup state locked.
func (n *fakeNode) backupCall(ctx context.Context, do func(p *fakeBackups, clusterID string) error) error {
	status, err := n.Admin.Status(ctx)
	if err != nil { // the node is stopped or partitioned
		return err
	}
	if _, err := n.checkPeerTLS(ctx); err != nil {
		return err
	}
	n.kube.withNodeState(func(k *fakeKube) { err = do(&k.backups, status.ClusterID) })
	return err
}

// BackupsStatus implements cluster.BackupAdmin.
func (n *fakeNode) BackupsStatus(ctx context.Context) (*cluster.BackupsStatus, error) {
	s := &cluster.BackupsStatus{}
	n.kube.withNodeState(func(k *fakeKube) { s.Settings = k.maps[n.pod].Backups })
	return s, n.backupCall(ctx, func(p *fakeBackups, clusterID string) error {
		if p.problem == nil {
			p.scannedAt = cluster.MillisOf(time.Now())
		}
		s.Problem, s.Running, s.ListedAt = p.problem, p.running, p.scannedAt
		for _, other := range p.sources() {
			if other.Earlier = other.Identity == s.Settings.Identity; other.ClusterID != clusterID {
				s.Others = append(s.Others, other)
			}
		}
		for _, b := range p.backups {
			if b.ClusterID == clusterID {
				s.Backups = append(s.Backups, b)
			}
		}
		return nil
	})
}

// StartBackup implements cluster.BackupAdmin.
func (n *fakeNode) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	progress := &cluster.BackupProgress{Started: cluster.MillisOf(time.Now()), Done: 1, Total: 2}
	return progress, n.backupCall(ctx, func(p *fakeBackups, _ string) error {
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
func (n *fakeNode) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	return &cluster.BackupProgress{Name: r.Name, Verifying: true}, n.backupCall(ctx, func(p *fakeBackups, _ string) error {
		for i := range p.backups {
			if p.backups[i].Name == r.Name {
				p.backups[i].Verified = cluster.MillisOf(time.Now())
			}
		}
		return nil
	})
}

// DeleteBackup implements cluster.BackupAdmin.
func (n *fakeNode) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	return n.backupCall(ctx, func(p *fakeBackups, _ string) error {
		if p.problem != nil {
			return p.problem
		}
		p.backups = slices.DeleteFunc(p.backups, func(b cluster.Backup) bool { return b.Name == r.Name && b.ClusterID == r.ClusterID })
		return nil
	})
}

// FindBackup implements cluster.BackupAdmin.
func (n *fakeNode) FindBackup(ctx context.Context, desired cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	found := &cluster.FoundBackup{}
	return found, n.backupCall(ctx, func(p *fakeBackups, _ string) error {
		if p.problem != nil {
			return p.problem
		}
		if p.slow > 0 {
			p.slow--
			return context.DeadlineExceeded
		}
		sources := slices.DeleteFunc(p.sources(), func(s cluster.BackupSource) bool {
			return desired.Cluster != "" && !s.Matches(desired.Cluster)
		})
		switch {
		case len(sources) == 0 && desired.IfExists:
			found.None = true
			return nil
		case len(sources) > 1:
			return &cluster.BackupProblem{Reason: cluster.BackupAmbiguous, Message: "there are several"}
		}
		for _, b := range p.backups {
			if len(sources) == 1 && b.ClusterID == sources[0].ClusterID && (desired.Backup == "" || desired.Backup == b.Name) {
				found.Backup, found.Spec = b, p.settings[b.ClusterID].Spec
				found.Restore = cluster.Restore{Location: desired.Location, Backup: b.ClusterID + "/" + b.Name}
				if desired.Standby {
					found.Restore.Standby = &cluster.StandbyStart{Partitions: 4}
				}
			}
		}
		if found.Backup.Name == "" {
			return &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: "there is no backup " + desired.Backup}
		}
		return nil
	})
}

// ListLocation implements cluster.BackupLister.
func (n *fakeNode) ListLocation(ctx context.Context, _ cluster.ListLocation) (*cluster.LocationListing, error) {
	location := &cluster.LocationListing{}
	return location, n.backupCall(ctx, func(p *fakeBackups, _ string) error {
		location.Clusters = p.sources()
		return nil
	})
}

// sources returns the clusters that have backups, most recent first.
func (f *fakeBackups) sources() (out []cluster.BackupSource) {
	for _, b := range slices.Backward(f.backups) {
		if !slices.ContainsFunc(out, func(s cluster.BackupSource) bool { return s.ClusterID == b.ClusterID }) {
			out = append(out, cluster.BackupSource{ClusterID: b.ClusterID, Identity: b.Identity, Newest: b, Backups: 1})
		}
	}
	return out
}
