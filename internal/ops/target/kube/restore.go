package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

var _ target.Restorer = (*Cluster)(nil)

// Manifest implements target.Restorer.
func (cl *Cluster) Manifest(ctx context.Context, r target.RestoreOptions) (any, error) {
	kvc := &v1alpha1.KVCluster{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "KVCluster"},
		ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name},
		Spec:       v1alpha1.KVClusterSpec{Access: &v1alpha1.AccessSpec{}},
	}
	if r.Like != "" {
		var other v1alpha1.KVCluster
		err := cl.client.Get(ctx, types.NamespacedName{Namespace: cl.key.Namespace, Name: r.Like}, &other)
		if err != nil {
			return nil, fmt.Errorf("%w: read KVCluster %s/%s, given by --like: %w", target.ErrRefused, cl.key.Namespace, r.Like, err)
		}
		kvc.Spec = specLike(other.Spec, kvc.Name)
	} else {
		given := map[string]bool{
			objects.SettingNodes: r.Nodes != 0, objects.SettingStorage: r.Storage != "", objects.SettingBackup: !ptr.Deref(r.MakeBackups, true),
		}
		names := slices.DeleteFunc(objects.RestorableSettings(), func(name string) bool { return given[name] })
		kvc.Annotations = map[string]string{objects.AnnotationRestoreSettings: strings.Join(names, ",")}
	}
	location := v1alpha1.BackupPlace{
		URL: r.Location.URL, Endpoint: r.Location.Endpoint, Region: r.Location.Region, SecretName: r.Secret, VolumeClaimName: r.Claim,
	}
	kvc.Spec.Restore = &v1alpha1.RestoreSpec{BackupPlace: location, Cluster: r.Cluster, Backup: r.Backup, OldUsers: r.OldUsers}
	if !ptr.Deref(r.MakeBackups, false) {
		kvc.Spec.Backup = nil // a test restore must not write to the original's location
	} else if kvc.Spec.Backup == nil {
		kvc.Spec.Backup = &v1alpha1.BackupSpec{BackupPlace: location, Encryption: v1alpha1.BackupEncryptionSpec{KMSKey: r.Location.KMSKey}}
	}
	if r.At != 0 {
		at := metav1.NewTime(time.UnixMilli(int64(r.At)).UTC())
		kvc.Spec.Restore.Time = &at
	}
	if r.ShiftExpiry {
		kvc.Spec.Restore.Expiry = v1alpha1.ExpiryShift
	}
	if r.Nodes != 0 {
		kvc.Spec.Nodes = int32(r.Nodes)
		if replicas := kvc.Spec.ReplicationFactor; replicas > kvc.Spec.Nodes || replicas == 0 && r.Nodes < 3 {
			kvc.Spec.ReplicationFactor = kvc.Spec.Nodes
		}
	}
	if r.Storage != "" {
		size, err := resource.ParseQuantity(r.Storage)
		if err != nil {
			return nil, fmt.Errorf("%w: %q is not a valid volume size: use a quantity such as 20Gi", target.ErrRefused, r.Storage)
		}
		kvc.Spec.Storage.Size = size
	}
	return kvc, nil
}

// specLike adapts the spec of another KVCluster for a new one with the given name, which must start and run next to it.
func specLike(spec v1alpha1.KVClusterSpec, name string) v1alpha1.KVClusterSpec {
	spec = *spec.DeepCopy()
	spec.Stopped, spec.Paused, spec.Drill, spec.Service.NodePorts = false, false, false, nil
	if spec.ExternalAccess != nil {
		spec.ExternalAccess.FirstNodePort = 0
	}
	if spec.TLS != nil && spec.TLS.Generate != nil {
		spec.TLS.SecretName = name + "-tls"
	}
	return spec
}

// Create implements target.Restorer.
func (cl *Cluster) Create(ctx context.Context, manifest any) error {
	kvc := manifest.(*v1alpha1.KVCluster)
	if conflict := cl.restoreConflict(ctx, kvc); conflict != "" {
		return fmt.Errorf("%w, nothing was created: DataFound: %s", target.ErrRefused, conflict)
	}
	err := cl.client.Create(ctx, kvc)
	switch {
	case apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %s already exists, and a restore creates a new cluster: choose another name, or see ringkv's "+
			"docs/operate/restore.md#restore-under-the-same-name", target.ErrRefused, cl)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("%w: create namespace %s and the credentials Secret in it first: %w", target.ErrRefused, cl.key.Namespace, err)
	}
	return asRefusal(err)
}

// restoreConflict returns objects.RestoreConflict for the record that a deleted KVCluster has left, or "". If the record cannot be
// read, the operator reports the conflict instead.
func (cl *Cluster) restoreConflict(ctx context.Context, kvc *v1alpha1.KVCluster) string {
	var cm corev1.ConfigMap
	if !apierrors.IsNotFound(cl.client.Get(ctx, cl.key, &v1alpha1.KVCluster{})) ||
		cl.client.Get(ctx, types.NamespacedName{Namespace: cl.key.Namespace, Name: objects.RecordName(cl.key.Name)}, &cm) != nil {
		return ""
	}
	record, err := objects.ReadRecord(&cm)
	if err != nil {
		return ""
	}
	return objects.RestoreConflict(kvc, record.Map)
}

// RestoreResult implements target.Restorer.
func (cl *Cluster) RestoreResult(ctx context.Context) (*target.RestoreResult, error) {
	kvc, err := cl.get(ctx)
	if err != nil {
		return nil, err
	}
	status := ptr.Deref(kvc.Status.Restore, v1alpha1.RestoreStatus{})
	out := &target.RestoreResult{
		Backup: status.Backup, Cluster: status.Cluster, ChangedSettings: status.ChangedSettings, MakesBackups: kvc.Spec.Backup != nil,
	}
	for _, c := range status.Candidates {
		source := cluster.BackupSource{
			ClusterID: c.ClusterID, Identity: cluster.Identity{Name: c.Name}, RestoredFrom: c.RestoredFrom,
			Newest: cluster.Backup{Keys: uint64(c.Keys), Taken: cluster.MillisOf(ptr.Deref(c.RestorableUntil, metav1.Time{}).Time)},
		}
		out.Candidates = append(out.Candidates, source.String())
	}
	return out, nil
}
