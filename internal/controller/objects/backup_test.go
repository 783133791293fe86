package objects

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

func TestBackupMounts(t *testing.T) {
	backup, restore := BackupMounts{SecretName: "bucket"}, BackupMounts{ClaimName: "shared"}
	live := convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), StatefulSetInput{Image: "one", Backup: backup, Restore: restore}))
	golden(t, "backup-pod", live.Spec.Template)
	require.Equal(t, backup, BackupMountsOf(live))
	require.Equal(t, restore, RestoreMountsOf(live))

	after := StatefulSetInput{Image: "one", Backup: backup, Live: live}
	require.Equal(t, live.Spec.Template, convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), after)).Spec.Template,
		"a completed restore restarts no pod")
	after.Image = "two"
	require.Equal(t, BackupMounts{}, RestoreMountsOf(convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), after))),
		"the next rollout drops the restore mounts")
}

func TestFinishedRestoreDoesNotRestartPods(t *testing.T) {
	restore := BackupMounts{AwaitRestore: true} // with workload identity, nothing is mounted
	live := convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), StatefulSetInput{Image: "one", Restore: restore}))
	require.Contains(t, live.Spec.Template.Spec.Containers[0].Env, corev1.EnvVar{Name: "RINGKV_AWAIT_RESTORE", Value: "true"})
	after := convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), StatefulSetInput{Image: "one", Live: live}))
	require.Equal(t, live.Spec.Template, after.Spec.Template)
}

func TestFileURLCannotEscapeVolume(t *testing.T) {
	for url, want := range map[string]string{
		"s3://acme/shop": "s3://acme/shop", "file:///": "file:///backups",
		"file:///a/b/": "file:///backups/a/b", "file:///../data": "file:///backups/data",
	} {
		require.Equal(t, want, BackupURL(url))
	}
	require.Equal(t, "file:///restore/a", RestoreURL("file:///a"))
}

func TestBackupNamesAreValidAndUnique(t *testing.T) {
	seen := map[string]string{}
	for _, name := range []string{"night", "Night", "night_1", "night.1", "night-1", "20261223T030000Z", "_", "-"} {
		object := BackupName("shop", name)
		require.Empty(t, validation.IsDNS1123Subdomain(object), object)
		require.Empty(t, seen[object], "%s and %s", seen[object], name)
		seen[object] = name
	}
	require.Equal(t, "shop.night-1", BackupName("shop", "night-1"))
}
