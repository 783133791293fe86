package targettest

import (
	"context"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Backups is an in-memory cluster.BackupAdmin whose operations complete immediately.
type Backups struct {
	Status cluster.BackupsStatus
	Err    error // returned by StartBackup, VerifyBackup and DeleteBackup
	// Damage is the result that verification records.
	Damage string
}

var _ cluster.BackupAdmin = (*Backups)(nil)

// NewBackups returns Backups with a history of backups and verifications before At.
func NewBackups() *Backups {
	at := cluster.MillisOf(At)
	const minute, day = 60_000, 24 * 60 * 60_000
	return &Backups{Status: cluster.BackupsStatus{
		Settings: cluster.Backups{Location: cluster.BackupLocation{URL: "file:///backups"}, Schedule: "0 3 * * *"},
		ListedAt: at, Next: at + day - 4*minute,
		Backups: []cluster.Backup{
			{Name: "half", ClusterID: "c1", Taken: at - minute, Incomplete: true},
			{
				Name: "nightly", ClusterID: "c1", Taken: at - 4*minute, Keys: 1616, Bytes: 103_424, Stored: 40_000, Partitions: 16, Version: "v1",
				RestorableTo: at - 4000,
			},
			{
				Name: "before-release", ClusterID: "c1", Taken: at - 2*day, Keys: 1600, Bytes: 102_400, Stored: 39_000, Partitions: 16, Version: "v1",
				Verified: at - day, RestorableTo: at - 2*day,
			},
		},
	}}
}

// BackupsStatus implements cluster.BackupAdmin.
func (b *Backups) BackupsStatus(context.Context) (*cluster.BackupsStatus, error) {
	s := b.Status
	s.Backups = slices.Clone(s.Backups)
	return &s, nil
}

// StartBackup implements cluster.BackupAdmin.
func (b *Backups) StartBackup(_ context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	if b.Err != nil {
		return nil, b.Err
	}
	made := cluster.Backup{Name: r.Name, ClusterID: r.ClusterID, Taken: cluster.MillisOf(At), Keys: 1616, Bytes: 103_424}
	b.Status.Backups = append([]cluster.Backup{made}, b.Status.Backups...)
	return &cluster.BackupProgress{Name: r.Name, Started: made.Taken}, nil
}

// VerifyBackup implements cluster.BackupAdmin.
func (b *Backups) VerifyBackup(_ context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	i := slices.IndexFunc(b.Status.Backups, func(one cluster.Backup) bool {
		return one.Name == r.Name || r.Name == "latest" && !one.Incomplete
	})
	if i < 0 && b.Err == nil {
		b.Err = &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: "there is no backup " + r.Name}
	}
	if b.Err != nil {
		return nil, b.Err
	}
	one := &b.Status.Backups[i]
	one.Verified, one.Damage = cluster.MillisOf(At), b.Damage
	return &cluster.BackupProgress{Name: one.Name, Verifying: true, Started: one.Verified}, nil
}

// DeleteBackup implements cluster.BackupAdmin.
func (b *Backups) DeleteBackup(_ context.Context, r cluster.NamedBackup) error {
	b.Status.Backups = slices.DeleteFunc(b.Status.Backups, func(one cluster.Backup) bool { return one.Name == r.Name })
	return b.Err
}

// FindBackup implements cluster.BackupAdmin.
func (b *Backups) FindBackup(context.Context, cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	return nil, &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: "nothing is kept here"}
}
