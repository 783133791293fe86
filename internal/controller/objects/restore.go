package objects

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// RestoreRequest converts spec.restore, which must be set.
func RestoreRequest(kvc *v1alpha1.KVCluster) cluster.RestoreRequest {
	spec := kvc.Spec.Restore
	desired := cluster.RestoreRequest{
		Location: BackupLocation(&spec.BackupPlace, v1alpha1.BackupEncryptionSpec{}, RestoreURL),
		Cluster:  spec.Cluster, As: cluster.Identity{Namespace: kvc.Namespace, Name: kvc.Name}, Backup: spec.Backup,
		ShiftExpiry: spec.Expiry == v1alpha1.ExpiryShift, OldUsers: spec.OldUsers,
	}
	if spec.Time != nil {
		desired.At = cluster.MillisOf(spec.Time.Time)
	}
	if spec.IfNoBackup == v1alpha1.IfNoBackupStartEmpty {
		desired.IfExists, desired.Cluster = true, cmp.Or(spec.Cluster, desired.As.String())
	}
	return desired
}

// RestoreConflict returns why a new KVCluster cannot be restored while the data of an earlier one with the map m exists, or "".
func RestoreConflict(kvc *v1alpha1.KVCluster, m *cluster.Map) string {
	if spec := kvc.Spec.Restore; m == nil || spec == nil || spec.IfNoBackup == v1alpha1.IfNoBackupStartEmpty ||
		restoredFrom(m, RestoreRequest(kvc)) {
		return ""
	}
	return fmt.Sprintf("data from an earlier KVCluster %s still exists, and a restore does not overwrite it. To use that data, create the "+
		"KVCluster without spec.restore. To restore, choose another name, or set the old volumes aside: see ringkv's "+
		"docs/operate/restore.md#restore-under-the-same-name", kvc.Name)
}

// restoredFrom reports whether the cluster was initialized from the requested backup.
func restoredFrom(m *cluster.Map, desired cluster.RestoreRequest) bool {
	startedAt := m.Restore
	// The map does not have the source's name, so a selection by name cannot be confirmed.
	return startedAt != nil && startedAt.Location.URL == desired.Location.URL &&
		(desired.Cluster == "" || strings.HasPrefix(startedAt.Backup, desired.Cluster+"/")) &&
		(desired.Backup == "" || desired.Backup == startedAt.Backup || strings.HasSuffix(startedAt.Backup, "/"+desired.Backup)) &&
		(desired.At == 0 || startedAt.Until == 0 || desired.At == startedAt.Until)
}

// SurvivedRestore reports whether an object in the namespace of a restored KVCluster was already there at the restore point. One that was
// created later may stand in for an object that was lost with the cluster, and says nothing about what has been revoked.
func SurvivedRestore(kvc *v1alpha1.KVCluster, o metav1.Object) bool {
	restore, created := kvc.Status.Restore, o.GetCreationTimestamp()
	if restore == nil || restore.Time == nil || restore.Cluster != kvc.Namespace+"/"+kvc.Name {
		return false
	}
	return !created.IsZero() && created.Before(restore.Time)
}
