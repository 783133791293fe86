package kube

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// fakeOperator returns interceptors that act on KVBackups immediately. If refuse is not empty, they reject creation and
// verification with that reason.
func fakeOperator(p *fakePods, refuse string) interceptor.Funcs {
	return interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			b := o.(*v1alpha1.KVBackup)
			if refuse != "" {
				meta.SetStatusCondition(&b.Status.Conditions, metav1.Condition{
					Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: refuse, Message: "no bucket",
				})
				return c.Create(ctx, b, opts...)
			}
			if err := c.Create(ctx, b, opts...); err != nil {
				return err
			}
			_, err := p.backups.StartBackup(ctx, cluster.StartBackup{Name: b.Spec.Backup})
			return err
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, _ ...client.DeleteOption) error {
			if refuse == "" && o.GetAnnotations()[objects.AnnotationDeleteBackup] != "true" {
				return errors.New("the operator would keep the newest backup")
			}
			return c.Delete(ctx, o)
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, _ ...client.PatchOption) error {
			b := o.(*v1alpha1.KVBackup)
			if data, err := patch.Data(b); err != nil || !strings.Contains(string(data), objects.AnnotationVerify) {
				return c.Patch(ctx, b, patch)
			}
			if refuse == "" {
				_, err := p.backups.VerifyBackup(ctx, cluster.NamedBackup{Name: b.Spec.Backup})
				return err
			}
			b.Annotations = map[string]string{"ringkv.dev/verify": "refused: " + refuse}
			return c.Update(ctx, b)
		},
	}
}

// TestBackupOperationsUseKVBackups checks that changes go through KVBackup objects, because the viewer certificate does
// not allow requesting them from the nodes.
func TestBackupOperationsUseKVBackups(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	k, c, p := open(t, observed, "demo", kvc, record)
	k.client = interceptor.NewClient(c.(client.WithWatch), fakeOperator(p, ""))
	b := k.Backups()
	b.(*backupAdmin).pollInterval = time.Millisecond
	made, err := b.StartBackup(t.Context(), cluster.StartBackup{Name: "Before_Release"})
	require.NoError(t, err)
	require.Equal(t, "Before_Release", made.Name)
	_, err = b.StartBackup(t.Context(), cluster.StartBackup{Name: "Before_Release"})
	require.ErrorIs(t, err, target.ErrRefused)

	p.backups.Damage = "an object is missing"
	read, err := b.VerifyBackup(t.Context(), cluster.NamedBackup{Name: "latest"})
	require.NoError(t, err)
	require.Equal(t, "Before_Release", read.Name)
	s, err := b.BackupsStatus(t.Context())
	require.NoError(t, err)
	require.Equal(t, "an object is missing", s.Backups[0].Damage)

	require.NoError(t, b.DeleteBackup(t.Context(), cluster.NamedBackup{Name: "Before_Release"}))
	require.ErrorContains(t, b.DeleteBackup(t.Context(), cluster.NamedBackup{Name: "Before_Release"}), "backup Before_Release has no KVBackup")
}

func TestRejectedBackupIsReportedAndDeleted(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	k, c, p := open(t, observed, "demo", kvc, record, &v1alpha1.KVBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "nightly"}, Spec: v1alpha1.KVBackupSpec{Cluster: "demo", Backup: "nightly"},
	})
	k.client = interceptor.NewClient(c.(client.WithWatch), fakeOperator(p, "BucketNotFound"))
	b := k.Backups()
	b.(*backupAdmin).pollInterval = time.Millisecond
	_, err := b.StartBackup(t.Context(), cluster.StartBackup{Name: "x"})
	require.EqualError(t, err, "no bucket")
	_, err = b.VerifyBackup(t.Context(), cluster.NamedBackup{Name: "latest"})
	require.ErrorContains(t, err, "BucketNotFound")
	var all v1alpha1.KVBackupList
	require.NoError(t, c.List(t.Context(), &all))
	require.Len(t, all.Items, 1, "the failed KVBackup is deleted so that it does not run later")
}

func TestCreateClusterFromBackup(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	kvc.Spec.Stopped = true
	kvc.Spec.Backup = &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://acme/shop"}}
	_, c, _ := open(t, observed, "demo", kvc, record)
	k, err := New(t.Context(), c, nil, "shop", "shop-b")
	require.NoError(t, err)
	at := time.Date(2026, 12, 21, 13, 3, 0, 0, time.UTC)
	options := target.RestoreOptions{
		RestoreRequest: cluster.RestoreRequest{
			Location: cluster.BackupLocation{URL: "s3://acme/shop"}, At: cluster.MillisOf(at), ShiftExpiry: true, OldUsers: true,
		},
		Secret: "shop-bucket", Nodes: 2, Storage: "20Gi", Like: "demo",
	}
	manifest, err := k.Manifest(t.Context(), options)
	require.NoError(t, err)
	require.NoError(t, k.Create(t.Context(), manifest))
	var made v1alpha1.KVCluster
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "shop-b"}, &made))
	require.EqualValues(t, []int32{2, 2, 16}, []int32{made.Spec.Nodes, made.Spec.ReplicationFactor, made.Spec.Partitions})
	require.False(t, made.Spec.Stopped)
	require.Equal(t, "20Gi", made.Spec.Storage.Size.String())
	require.True(t, made.Spec.Restore.Time.Time.Equal(at))
	require.Equal(t, v1alpha1.ExpiryShift, made.Spec.Restore.Expiry)
	require.True(t, objects.RestoreRequest(&made).OldUsers)
	require.Nil(t, made.Spec.Backup, "a trial restore takes no backups")
	require.Empty(t, made.Annotations, "the settings come from demo, not from the backup")

	rendered, err := k.Manifest(t.Context(), target.RestoreOptions{RestoreRequest: options.RestoreRequest, Nodes: 5, MakeBackups: new(true)})
	require.NoError(t, err)
	spec, settings := rendered.(*v1alpha1.KVCluster).Spec, rendered.(*v1alpha1.KVCluster).Annotations[objects.AnnotationRestoreSettings]
	require.Equal(t, spec.Restore.BackupPlace, spec.Backup.BackupPlace, "backups go to the restore location")
	require.Subset(t, strings.Split(settings, ","), []string{"backup", "resources", "storage.size"})
	require.NotContains(t, strings.Split(settings, ","), "nodes")

	again, err := k.Manifest(t.Context(), options)
	require.NoError(t, err)
	require.ErrorIs(t, k.Create(t.Context(), again), target.ErrRefused)
	for _, wrong := range []target.RestoreOptions{{Like: "nobody"}, {Storage: "much"}} {
		_, err := k.Manifest(t.Context(), wrong)
		require.ErrorIs(t, err, target.ErrRefused)
	}
}
