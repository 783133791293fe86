package kvbackup

import (
	"cmp"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// backupOf returns the name of the backup that a KVBackup represents.
func backupOf(b *v1alpha1.KVBackup) string { return cmp.Or(b.Spec.Backup, b.Name) }

// backupState is the input to decisions about the KVBackups of one KVCluster.
type backupState struct {
	kvc *v1alpha1.KVCluster // nil if the cluster is gone or has no spec.backup; see why
	why health.Finding
	// status is the nodes' view of the location in spec.backup. If it is nil, why gives the reason.
	status  *cluster.BackupsStatus
	pruning pruneDecision
}

func (s backupState) find(name string) *cluster.Backup {
	if s.status == nil {
		return nil
	}
	for i, b := range s.status.Backups {
		if b.Name == name {
			return &s.status.Backups[i]
		}
	}
	return nil
}

// running reports whether the named backup is being taken.
func (s backupState) running(name string) bool {
	return s.status != nil && s.status.Running != nil && s.status.Running.Name == name && !s.status.Running.Verifying
}

// isForeign reports whether a KVBackup represents a backup of an earlier KVCluster with this name, or one in a previous
// location. Such KVBackups are left unchanged.
func (s backupState) isForeign(b *v1alpha1.KVBackup) bool {
	return b.Status.Taken != nil && (b.Status.Backup != s.kvc.Status.ClusterID+"/"+backupOf(b) || b.Status.URL != s.kvc.Spec.Backup.URL)
}

// backupAction is the action to take for one KVBackup.
type backupAction string

const (
	backupActionNone         backupAction = ""
	backupActionUpdateStatus backupAction = "show"    // describe the backup in the status
	backupActionWait         backupAction = "wait"    // report the reason for waiting
	backupActionStart        backupAction = "start"   // request the backup
	backupActionDeleteObject backupAction = "forget"  // the backup is gone: delete the KVBackup
	backupActionDeleteBackup backupAction = "delete"  // the KVBackup is being deleted: delete the backup
	backupActionRelease      backupAction = "release" // remove the finalizer and keep any backup
)

// decideBackup chooses the action for a KVBackup. The first matching row applies:
//
//	KVBackup        KVCluster and location        action
//	being deleted   gone or different             release
//	being deleted   the backup is absent          release
//	being deleted   -                             delete the backup
//	had a backup    gone, different or unknown    none: keep the last status
//	-               gone or unknown               wait
//	-               the backup is complete        update the status
//	-               the backup is running         wait
//	had a backup    not scanned yet               none
//	had a backup    the backup is absent          delete the object
//	-               -                             start
func decideBackup(b *v1alpha1.KVBackup, f backupState) backupAction {
	name, had, deleted := backupOf(b), b.Status.Taken != nil, !b.DeletionTimestamp.IsZero()
	found := f.find(name)
	switch {
	case deleted && (f.kvc == nil || f.isForeign(b)):
		return backupActionRelease
	case deleted && f.status != nil && f.status.ListedAt > 0 && found == nil && !f.running(name):
		return backupActionRelease
	case deleted:
		return backupActionDeleteBackup
	case had && (f.kvc == nil || f.status == nil || f.isForeign(b)):
		return backupActionNone
	case f.status == nil:
		return backupActionWait
	case found != nil && !found.Incomplete:
		return backupActionUpdateStatus
	case f.running(name):
		return backupActionWait
	case had && f.status.ListedAt == 0:
		return backupActionNone
	case had:
		return backupActionDeleteObject
	}
	return backupActionStart
}
