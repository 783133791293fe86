package standby

import (
	"context"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// ReplaceSeed looks for another snapshot if cause, the error from loading a Seed, means that its snapshot is lost. It returns that
// snapshot or nil, and the error to report in place of cause.
func ReplaceSeed(ctx context.Context, access Access, lost *cluster.Restore, cause error) (*cluster.Restore, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	primary, name, _ := strings.Cut(lost.Backup, "/")
	request := cluster.RestoreRequest{Location: lost.Location, Address: lost.Standby.Address, Cluster: primary}
	var m *backup.Manifest
	var err error
	switch reason := backup.ProblemOf(cause).Reason; {
	case request.Address != "" && isRefusal(cause):
		l := newSeedLink(request.Address, access)
		defer l.close()
		m, err = askForSnapshot(ctx, l)
	case request.Address != "" && reason == cluster.BackupBucketUnreachable:
		return nil, &cluster.BackupProblem{Reason: cluster.BackupPrimaryUnreachable, Message: backup.ProblemOf(cause).Message}
	case request.Address == "" && (reason == cluster.BackupNotFound || reason == cluster.BackupDamaged):
		m, err = findBackup(ctx, access, &request)
	default:
		return nil, cause
	}
	if err != nil {
		return nil, err
	}
	if m.Name == name {
		return nil, cause
	}
	next, err := found(m, &request)
	if err != nil {
		return nil, err
	}
	return &next.Restore, notYet("the primary's snapshot %s is lost, so the standby starts again from %s", name, m.Name)
}
