package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestBackedUpCondition(t *testing.T) {
	destination := cluster.BackupLocation{URL: "s3://acme"}
	night := cluster.Backup{Name: "night", Taken: cluster.MillisOf(noon)}
	withStatus := func(change func(*cluster.BackupsStatus)) conditionInput {
		s := healthyCluster()
		status := &cluster.BackupsStatus{Settings: cluster.Backups{Location: destination}, ListedAt: 1, Backups: []cluster.Backup{night}}
		change(status)
		s.backups = &backupObservation{location: destination, status: status}
		return s
	}
	with := func(s conditionInput, change func(*conditionInput)) conditionInput { change(&s); return s }
	healthy := withStatus(func(*cluster.BackupsStatus) {})
	for name, c := range map[string]struct {
		s          conditionInput
		want, text string
	}{
		"healthy": {healthy, "True Restorable", "the newest backup was taken at 2026-01-01 12:00:00 UTC"},
		"it was verified": {withStatus(func(s *cluster.BackupsStatus) { s.Backups[0].Verified = cluster.MillisOf(noon.Add(time.Hour)) }),
			"True Restorable", "; a backup was last verified at 2026-01-01 13:00:00 UTC"},
		"only an incomplete backup": {withStatus(func(s *cluster.BackupsStatus) {
			s.Backups[0].Incomplete, s.Next = true,
				cluster.MillisOf(noon)
		}),
			"False FirstBackup", "the first is scheduled for 2026-01-01 12:00:00 UTC"},
		"no backup, no schedule": {withStatus(func(s *cluster.BackupsStatus) { s.Backups = nil }), "False BackupNotFound", "create a KVBackup"},
		"the bucket is unreachable": {withStatus(func(s *cluster.BackupsStatus) {
			s.Problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "s3 does not answer"}
		}), "False BucketUnreachable", "s3 does not answer. The newest complete backup was taken at 2026-01-01"},
		"the bucket has been unreachable since a restart": {withStatus(func(s *cluster.BackupsStatus) {
			s.ListedAt, s.Backups, s.Problem = 0, nil, &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable}
		}), "False BucketUnreachable", "have not read s3://acme yet"},
		"the pods may lack their new identity": {with(withStatus(func(s *cluster.BackupsStatus) {
			s.Problem = &cluster.BackupProblem{Reason: cluster.BackupCredentialsRefused}
		}), func(s *conditionInput) { s.backups.annotatesAccount = true }), "False CredentialsRefused", "kubectl rollout restart"},
		"it is damaged": {withStatus(func(s *cluster.BackupsStatus) { s.Backups[0].Damage = "an object is gone" }),
			"False BackupDamaged", "an object is gone"},
		"the location was not read yet": {withStatus(func(s *cluster.BackupsStatus) { s.ListedAt = 0 }), "Unknown NotObserved", ""},
		"the location is about to change": {withStatus(func(s *cluster.BackupsStatus) { s.Settings.Location.URL = "s3://old" }),
			"Unknown NotObserved",
			"s3://acme"},
		"no node responds": {with(healthy, func(s *conditionInput) {
			s.backups = &backupObservation{location: destination, fetchError: "connection refused"}
		}), "Unknown NodesUnreachable", "connection refused"},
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

func TestPodsHaveBackupMounts(t *testing.T) {
	bucket := func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{Name: "backup-credentials",
			VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "bucket"}}}}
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
