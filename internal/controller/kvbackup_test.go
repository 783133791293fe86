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

func TestEveryKVBackupGetsWhatItsBackupIs(t *testing.T) {
	shop := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Backup: &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://acme"}}}}
	shop.Status.ClusterID = "now"
	backup := func(change ...func(*v1alpha1.KVBackup)) *v1alpha1.KVBackup {
		b := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Name: "night"}}
		for _, c := range change {
			c(b)
		}
		return b
	}
	whole := func(b *v1alpha1.KVBackup) {
		b.Status.Taken, b.Status.Backup, b.Status.URL = &metav1.Time{Time: noon}, "now/night", "s3://acme"
	}
	deleted := func(b *v1alpha1.KVBackup) { b.DeletionTimestamp = &metav1.Time{Time: noon} }
	earlier := func(b *v1alpha1.KVBackup) { b.Status.Backup = "before/night" }
	otherPlace := func(b *v1alpha1.KVBackup) { b.Status.URL = "s3://other" }
	place := func(s cluster.BackupsStatus) backupFacts { return backupFacts{kvc: shop, status: &s} }
	has := place(cluster.BackupsStatus{Looked: 1, Backups: []cluster.Backup{{Name: "night"}}})
	half := place(cluster.BackupsStatus{Looked: 1, Backups: []cluster.Backup{{Name: "night", Incomplete: true}}})
	makes := place(cluster.BackupsStatus{Looked: 1, Running: &cluster.BackupProgress{Name: "night"}})
	empty, unread := place(cluster.BackupsStatus{Looked: 1}), place(cluster.BackupsStatus{})
	for name, c := range map[string]struct {
		b    *v1alpha1.KVBackup
		f    backupFacts
		want backupDeed
	}{
		"somebody asks":                           {backup(), empty, deedStart},
		"the last try failed":                     {backup(), half, deedStart},
		"somebody asks before there is a cluster": {backup(), backupFacts{}, deedWait},
		"nobody knows what there is":              {backup(), backupFacts{kvc: shop}, deedWait},
		"it is being made":                        {backup(), makes, deedWait},
		"it is whole":                             {backup(), has, deedShow},
		"it was deleted in the place":             {backup(whole), empty, deedForget},
		"the place was not read yet":              {backup(whole), unread, deedNone},
		"the cluster is gone":                     {backup(whole), backupFacts{}, deedNone},
		"another cluster has the name":            {backup(whole, earlier), empty, deedNone},
		"backups go elsewhere by now":             {backup(whole, otherPlace), empty, deedNone},
		"deleted":                                 {backup(whole, deleted), has, deedDelete},
		"deleted before it was whole":             {backup(deleted), makes, deedDelete},
		"deleted with half a backup":              {backup(deleted), half, deedDelete},
		"deleted, and nobody knows what there is": {backup(whole, deleted), backupFacts{kvc: shop}, deedDelete},
		"deleted after its backup":                {backup(whole, deleted), empty, deedLetGo},
		"deleted after its cluster":               {backup(whole, deleted), backupFacts{}, deedLetGo},
		"deleted, of an earlier cluster":          {backup(whole, earlier, deleted), has, deedLetGo},
	} {
		require.Equal(t, c.want, decideBackup(c.b, c.f), name)
	}
}

func TestBackedUpSaysWhetherTheClusterCouldBeRestored(t *testing.T) {
	place := cluster.BackupPlace{URL: "s3://acme"}
	night := cluster.Backup{Name: "night", Taken: cluster.MillisOf(noon)}
	says := func(change func(*cluster.BackupsStatus)) situation {
		s := calm()
		status := &cluster.BackupsStatus{Settings: cluster.Backups{Place: place}, Looked: 1, Backups: []cluster.Backup{night}}
		change(status)
		s.backups = &backupSight{place: place, status: status}
		return s
	}
	with := func(s situation, change func(*situation)) situation { change(&s); return s }
	well := says(func(*cluster.BackupsStatus) {})
	for name, c := range map[string]struct {
		s          situation
		want, text string
	}{
		"all is well": {well, "True Restorable", "the newest backup was taken at 2026-01-01 12:00:00 UTC"},
		"it was read back": {says(func(s *cluster.BackupsStatus) { s.Backups[0].Verified = cluster.MillisOf(noon.Add(time.Hour)) }),
			"True Restorable", "; a backup was last verified at 2026-01-01 13:00:00 UTC"},
		"half a backup is none": {says(func(s *cluster.BackupsStatus) { s.Backups[0].Incomplete, s.Next = true, cluster.MillisOf(noon) }),
			"False FirstBackup", "the first is scheduled for 2026-01-01 12:00:00 UTC"},
		"no backup, no schedule": {says(func(s *cluster.BackupsStatus) { s.Backups = nil }), "False BackupNotFound", "create a KVBackup"},
		"the bucket is away": {says(func(s *cluster.BackupsStatus) {
			s.Problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "s3 does not answer"}
		}), "False BucketUnreachable", "s3 does not answer. The newest complete backup was taken at 2026-01-01"},
		"it is damaged":                {says(func(s *cluster.BackupsStatus) { s.Backups[0].Damage = "an object is gone" }), "False BackupDamaged", "an object is gone"},
		"nobody has looked":            {says(func(s *cluster.BackupsStatus) { s.Looked = 0 }), "Unknown NotObserved", ""},
		"the place is about to change": {says(func(s *cluster.BackupsStatus) { s.Settings.Place.URL = "s3://old" }), "Unknown NotObserved", "s3://acme"},
		"nobody answers":               {with(well, func(s *situation) { s.backups = &backupSight{place: place, silence: "nobody is there"} }), "Unknown NodesUnreachable", "nobody is there"},
		"stopped":                      {with(well, func(s *situation) { s.restart.stopped = true }), "Unknown Stopped", ""},
		"the cluster starts":           {with(well, func(s *situation) { s.plane = &coordinator.Result{} }), "False Starting", ""},
	} {
		all := conditions(c.s)
		require.Len(t, all, 5, name)
		require.Equal(t, v1alpha1.ConditionBackedUp, all[4].Type)
		require.Equal(t, c.want, string(all[4].Status)+" "+all[4].Reason, name)
		require.Contains(t, all[4].Message, c.text, name)
	}
}

func TestWhatABeginningIsComparedWith(t *testing.T) {
	m := &cluster.Map{Restore: &cluster.Restore{Place: cluster.BackupPlace{URL: "s3://acme"}, Backup: "id/night", Until: 7}}
	wish := cluster.RestoreWish{Place: m.Restore.Place}
	require.True(t, begunWith(m, wish), "the newest one")
	for backup, same := range map[string]bool{"night": true, "id/night": true, "other/night": false, "ight": false, "day": false} {
		wish.Backup = backup
		require.Equal(t, same, begunWith(m, wish), backup)
	}
	require.True(t, begunWith(m, cluster.RestoreWish{Place: m.Restore.Place, At: 7}))
	require.False(t, begunWith(m, cluster.RestoreWish{Place: m.Restore.Place, At: 8}))
	require.False(t, begunWith(&cluster.Map{}, cluster.RestoreWish{}), "it began empty")
}

func TestNodesHearOfAPlaceWhenAllPodsCanReachIt(t *testing.T) {
	bucket := func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{Name: "backup-credentials", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "bucket"}}}}
	}
	s := newScope(&v1alpha1.KVCluster{}, noon)
	s.pods = map[int]*corev1.Pod{0: pod("demo-0", bucket), 1: pod("demo-1")}
	require.True(t, s.podsReachBackups(), "there are to be none")
	s.kvc.Spec.Backup = &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://acme", SecretName: "bucket"}}
	require.False(t, s.podsReachBackups(), "demo-1 is still to be replaced")
	s.pods[1] = pod("demo-1", bucket)
	require.True(t, s.podsReachBackups())
	s.kvc.Spec.Backup.SecretName = "other"
	require.False(t, s.podsReachBackups())
}
