package kvbackup

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// CreateFinal creates a KVBackup that outlives its KVCluster.
func (r *Reconciler) CreateFinal(ctx context.Context, kvc *v1alpha1.KVCluster, made *cluster.Backup) error {
	b := objects.Backup(kvc, made.Name)
	err := r.Create(ctx, b, client.FieldOwner(kubeutil.FieldOwner))
	switch {
	case meta.IsNoMatchError(err), apierrors.IsForbidden(err): // the CRD or RBAC role is outdated
		return nil
	case client.IgnoreAlreadyExists(err) != nil:
		return fmt.Errorf("create KVBackup %s: %w", b.Name, err)
	}
	if err != nil {
		if err := r.Reader.Get(ctx, client.ObjectKeyFromObject(b), b); err != nil {
			return client.IgnoreNotFound(err)
		}
	}
	return r.writeBackupStatus(ctx, b, kvBackupStatus(kvc, made), backupReadyCondition(made))
}

// ReleaseAll removes the finalizers from a KVCluster's KVBackups. Without the cluster their backups cannot be
// deleted, and the operator may be uninstalled next.
func (r *Reconciler) ReleaseAll(ctx context.Context, kvc *v1alpha1.KVCluster) error {
	var all v1alpha1.KVBackupList
	err := r.Reader.List(ctx, &all, client.InNamespace(kvc.Namespace))
	if meta.IsNoMatchError(err) || apierrors.IsForbidden(err) {
		return nil // no finalizer can have been added
	}
	if err != nil {
		return fmt.Errorf("list KVBackups: %w", err)
	}
	var failures []error
	for i := range all.Items {
		if all.Items[i].Spec.Cluster == kvc.Name {
			failures = append(failures, kubeutil.SetFinalizer(ctx, r, &all.Items[i], false))
		}
	}
	return errors.Join(failures...)
}
