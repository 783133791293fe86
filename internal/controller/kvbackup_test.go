package controller

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

func TestDecideBackup(t *testing.T) {
	shop := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Backup: &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://acme"}}}}
	shop.Status.ClusterID = "now"
	backup := func(change ...func(*v1alpha1.KVBackup)) *v1alpha1.KVBackup {
		b := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Name: "night"}}
		for _, c := range change {
			c(b)
		}
		return b
	}
	completed := func(b *v1alpha1.KVBackup) {
		b.Status.Taken, b.Status.Backup, b.Status.URL = &metav1.Time{Time: noon}, "now/night", "s3://acme"
	}
	deleted := func(b *v1alpha1.KVBackup) { b.DeletionTimestamp = &metav1.Time{Time: noon} }
	earlier := func(b *v1alpha1.KVBackup) { b.Status.Backup = "before/night" }
	otherLocation := func(b *v1alpha1.KVBackup) { b.Status.URL = "s3://other" }
	stateOf := func(s cluster.BackupsStatus) backupState { return backupState{kvc: shop, status: &s} }
	present := stateOf(cluster.BackupsStatus{Looked: 1, Backups: []cluster.Backup{{Name: "night"}}})
	incomplete := stateOf(cluster.BackupsStatus{Looked: 1, Backups: []cluster.Backup{{Name: "night", Incomplete: true}}})
	running := stateOf(cluster.BackupsStatus{Looked: 1, Running: &cluster.BackupProgress{Name: "night"}})
	empty, unread := stateOf(cluster.BackupsStatus{Looked: 1}), stateOf(cluster.BackupsStatus{})
	for name, c := range map[string]struct {
		b    *v1alpha1.KVBackup
		f    backupState
		want backupAction
	}{
		"somebody asks":                           {backup(), empty, backupActionStart},
		"the last try failed":                     {backup(), incomplete, backupActionStart},
		"somebody asks before there is a cluster": {backup(), backupState{}, backupActionWait},
		"nobody knows what there is":              {backup(), backupState{kvc: shop}, backupActionWait},
		"it is being made":                        {backup(), running, backupActionWait},
		"it is whole":                             {backup(), present, backupActionUpdateStatus},
		"it was deleted in the place":             {backup(completed), empty, backupActionDeleteObject},
		"the place was not read yet":              {backup(completed), unread, backupActionNone},
		"the cluster is gone":                     {backup(completed), backupState{}, backupActionNone},
		"another cluster has the name":            {backup(completed, earlier), empty, backupActionNone},
		"backups go elsewhere by now":             {backup(completed, otherLocation), empty, backupActionNone},
		"deleted":                                 {backup(completed, deleted), present, backupActionDeleteBackup},
		"deleted before it was whole":             {backup(deleted), running, backupActionDeleteBackup},
		"deleted with half a backup":              {backup(deleted), incomplete, backupActionDeleteBackup},
		"deleted, and nobody knows what there is": {backup(completed, deleted), backupState{kvc: shop}, backupActionDeleteBackup},
		"deleted after its backup":                {backup(completed, deleted), empty, backupActionRelease},
		"deleted after its cluster":               {backup(completed, deleted), backupState{}, backupActionRelease},
		"deleted, of an earlier cluster":          {backup(completed, earlier, deleted), present, backupActionRelease},
	} {
		require.Equal(t, c.want, decideBackup(c.b, c.f), name)
	}
}

func TestBackedUpCondition(t *testing.T) {
	place := cluster.BackupDestination{URL: "s3://acme"}
	night := cluster.Backup{Name: "night", Taken: cluster.MillisOf(noon)}
	withStatus := func(change func(*cluster.BackupsStatus)) conditionInput {
		s := healthyCluster()
		status := &cluster.BackupsStatus{Settings: cluster.Backups{Place: place}, Looked: 1, Backups: []cluster.Backup{night}}
		change(status)
		s.backups = &backupObservation{location: place, status: status}
		return s
	}
	with := func(s conditionInput, change func(*conditionInput)) conditionInput { change(&s); return s }
	healthy := withStatus(func(*cluster.BackupsStatus) {})
	for name, c := range map[string]struct {
		s          conditionInput
		want, text string
	}{
		"all is well": {healthy, "True Restorable", "the newest backup was taken at 2026-01-01 12:00:00 UTC"},
		"it was read back": {withStatus(func(s *cluster.BackupsStatus) { s.Backups[0].Verified = cluster.MillisOf(noon.Add(time.Hour)) }),
			"True Restorable", "; a backup was last verified at 2026-01-01 13:00:00 UTC"},
		"half a backup is none": {withStatus(func(s *cluster.BackupsStatus) { s.Backups[0].Incomplete, s.Next = true, cluster.MillisOf(noon) }),
			"False FirstBackup", "the first is scheduled for 2026-01-01 12:00:00 UTC"},
		"no backup, no schedule": {withStatus(func(s *cluster.BackupsStatus) { s.Backups = nil }), "False BackupNotFound", "create a KVBackup"},
		"the bucket is away": {withStatus(func(s *cluster.BackupsStatus) {
			s.Problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "s3 does not answer"}
		}), "False BucketUnreachable", "s3 does not answer. The newest complete backup was taken at 2026-01-01"},
		"it is damaged":                {withStatus(func(s *cluster.BackupsStatus) { s.Backups[0].Damage = "an object is gone" }), "False BackupDamaged", "an object is gone"},
		"nobody has looked":            {withStatus(func(s *cluster.BackupsStatus) { s.Looked = 0 }), "Unknown NotObserved", ""},
		"the place is about to change": {withStatus(func(s *cluster.BackupsStatus) { s.Settings.Place.URL = "s3://old" }), "Unknown NotObserved", "s3://acme"},
		"nobody answers": {with(healthy, func(s *conditionInput) {
			s.backups = &backupObservation{location: place, fetchError: "nobody is there"}
		}), "Unknown NodesUnreachable", "nobody is there"},
		"stopped":            {with(healthy, func(s *conditionInput) { s.maintenance.stopped = true }), "Unknown Stopped", ""},
		"the cluster starts": {with(healthy, func(s *conditionInput) { s.result = &coordinator.Result{} }), "False Starting", ""},
	} {
		all := conditions(c.s)
		require.Len(t, all, 5, name)
		require.Equal(t, v1alpha1.ConditionBackedUp, all[4].Type)
		require.Equal(t, c.want, string(all[4].Status)+" "+all[4].Reason, name)
		require.Contains(t, all[4].Message, c.text, name)
	}
}

func TestRestoredFrom(t *testing.T) {
	m := &cluster.Map{Restore: &cluster.Restore{Place: cluster.BackupDestination{URL: "s3://acme"}, Backup: "id/night", Until: 7}}
	desired := cluster.RestoreRequest{Place: m.Restore.Place}
	require.True(t, restoredFrom(m, desired), "the newest backup")
	for backup, same := range map[string]bool{"night": true, "id/night": true, "other/night": false, "ight": false, "day": false} {
		desired.Backup = backup
		require.Equal(t, same, restoredFrom(m, desired), backup)
	}
	require.True(t, restoredFrom(m, cluster.RestoreRequest{Place: m.Restore.Place, At: 7}))
	require.False(t, restoredFrom(m, cluster.RestoreRequest{Place: m.Restore.Place, At: 8}))
	require.False(t, restoredFrom(&cluster.Map{}, cluster.RestoreRequest{}), "the cluster started empty")
}

func TestPodsHaveBackupMounts(t *testing.T) {
	bucket := func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{Name: "backup-credentials", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "bucket"}}}}
	}
	s := newScope(&v1alpha1.KVCluster{}, noon)
	s.pods = map[int]*corev1.Pod{0: newTestPod("demo-0", bucket), 1: newTestPod("demo-1")}
	require.True(t, s.podsHaveBackupMounts(), "no mounts are required")
	s.kvc.Spec.Backup = &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://acme", SecretName: "bucket"}}
	require.False(t, s.podsHaveBackupMounts(), "demo-1 has not been replaced yet")
	s.pods[1] = newTestPod("demo-1", bucket)
	require.True(t, s.podsHaveBackupMounts())
	s.kvc.Spec.Backup.SecretName = "other"
	require.False(t, s.podsHaveBackupMounts())
}
