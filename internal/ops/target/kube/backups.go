package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// backupAdmin manages the backups of a KVCluster. It reads their status from the nodes, but requests changes from the
// operator through KVBackup objects, so a user with read-only access to the nodes can still be allowed to create
// backups.
type backupAdmin struct {
	cluster.BackupAdmin // sends requests to the nodes
	cluster             *Cluster
	pollInterval        time.Duration
}

// Backups implements target.Target.
func (cl *Cluster) Backups() cluster.BackupAdmin {
	return &backupAdmin{BackupAdmin: target.NodeBackups(cl), cluster: cl, pollInterval: 500 * time.Millisecond}
}

// backupTimeout is how long to wait for the operator to act on a KVBackup.
const backupTimeout = time.Minute

// StartBackup implements cluster.BackupAdmin.
func (b *backupAdmin) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	name := cmp.Or(r.Name, time.Now().UTC().Format("2006-01-02-150405"))
	kvBackup := objects.Backup(&v1alpha1.KVCluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: b.cluster.key.Namespace, Name: b.cluster.key.Name},
	}, name)
	err := b.cluster.client.Create(ctx, kvBackup)
	switch {
	case apierrors.IsAlreadyExists(err):
		return nil, fmt.Errorf("%w: backup %s already exists or is in progress (KVBackup %s): choose another name",
			target.ErrRefused, name, kvBackup.Name)
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err), meta.IsNoMatchError(err):
		return nil, fmt.Errorf("%w: %w", target.ErrRefused, err)
	case err != nil:
		return nil, err
	}
	progress := &cluster.BackupProgress{Name: name}
	late := fmt.Errorf("the operator has not started the backup yet: KVBackup %s is kept and will run when the operator is available",
		kvBackup.Name)
	err = b.await(ctx, late, func(ctx context.Context) (bool, error) {
		if s, err := b.BackupsStatus(ctx); err == nil {
			if p := s.Running; p != nil && p.Name == name {
				progress = p
				return true, nil
			}
			if slices.ContainsFunc(s.Backups, func(one cluster.Backup) bool { return one.Name == name && !one.Incomplete }) {
				return true, nil
			}
		}
		if err := b.failure(ctx, kvBackup); err != nil {
			return false, errors.Join(err, client.IgnoreNotFound(b.cluster.client.Delete(ctx, kvBackup))) // or it would run later
		}
		return false, nil
	})
	if err != nil {
		return nil, err
	}
	return progress, nil
}

// await polls until the operator has acted. It returns late if backupTimeout passes or ctx ends first.
func (b *backupAdmin) await(ctx context.Context, late error, acted wait.ConditionWithContextFunc) error {
	err := wait.PollUntilContextTimeout(ctx, b.pollInterval, backupTimeout, true, acted)
	if err == context.Canceled || err == context.DeadlineExceeded { //nolint:errorlint // an error from acted may wrap these, and says more
		return late
	}
	return err
}

// failure returns the reason why a backup cannot be created, or nil if it may still succeed.
func (b *backupAdmin) failure(ctx context.Context, kvBackup *v1alpha1.KVBackup) error {
	if err := b.cluster.client.Get(ctx, client.ObjectKeyFromObject(kvBackup), kvBackup); err != nil {
		return nil // retry on the next poll
	}
	ready := meta.FindStatusCondition(kvBackup.Status.Conditions, v1alpha1.ConditionReady)
	if ready == nil || ready.Status != metav1.ConditionFalse || slices.Contains([]string{"Running", "Waiting", "NotObserved"}, ready.Reason) {
		return nil
	}
	return &cluster.BackupProblem{Reason: cluster.BackupReason(ready.Reason), Message: ready.Message}
}

// DeleteBackup implements cluster.BackupAdmin.
func (b *backupAdmin) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	kvBackup, err := b.findKVBackup(ctx, r.Name)
	if err != nil {
		return err
	}
	force := map[string]string{objects.AnnotationDeleteBackup: "true"}
	if err := b.cluster.mergePatch(ctx, kvBackup, map[string]any{"metadata": map[string]any{"annotations": force}}); err != nil {
		return err
	}
	if err := b.cluster.client.Delete(ctx, kvBackup); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("%w: %w", target.ErrRefused, err)
	}
	late := fmt.Errorf("the operator has not deleted the backup yet, and will keep trying: see the status of KVBackup %s", kvBackup.Name)
	return b.await(ctx, late, func(ctx context.Context) (bool, error) {
		return apierrors.IsNotFound(b.cluster.client.Get(ctx, client.ObjectKeyFromObject(kvBackup), kvBackup)), nil
	})
}

// VerifyBackup implements cluster.BackupAdmin.
func (b *backupAdmin) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	name := r.Name
	if name == "latest" {
		s, err := b.BackupsStatus(ctx)
		if err != nil {
			return nil, err
		}
		if err := target.CheckListed(s); err != nil {
			return nil, err
		}
		newest := target.NewestBackup(s)
		if newest == nil {
			return nil, &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: "there is no complete backup yet"}
		}
		name = newest.Name
	}
	kvBackup, err := b.findKVBackup(ctx, name)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	err = b.cluster.mergePatch(ctx, kvBackup, map[string]any{
		"metadata": map[string]any{"annotations": map[string]string{objects.AnnotationVerify: "true"}},
	})
	if err != nil {
		return nil, err
	}
	late := fmt.Errorf("the operator has not started verifying backup %s yet, and will do so when it can", name)
	err = b.await(ctx, late, func(ctx context.Context) (bool, error) {
		err := b.cluster.client.Get(ctx, client.ObjectKeyFromObject(kvBackup), kvBackup)
		answer, waits := kvBackup.Annotations[objects.AnnotationVerify]
		if why, refused := strings.CutPrefix(answer, objects.VerifyRefused); refused {
			return false, fmt.Errorf("%w: %s", target.ErrRefused, why)
		}
		return err == nil && !waits, nil
	})
	if err != nil {
		return nil, err
	}
	return &cluster.BackupProgress{Name: name, Verifying: true, Started: cluster.MillisOf(start)}, nil
}

// findKVBackup returns the KVBackup object for the named backup.
func (b *backupAdmin) findKVBackup(ctx context.Context, name string) (*v1alpha1.KVBackup, error) {
	var all v1alpha1.KVBackupList
	if err := b.cluster.client.List(ctx, &all, client.InNamespace(b.cluster.key.Namespace)); err != nil {
		return nil, fmt.Errorf("%w: list the KVBackups: %w", target.ErrRefused, err)
	}
	for i := range all.Items {
		if one := &all.Items[i]; one.Spec.Cluster == b.cluster.key.Name && cmp.Or(one.Spec.Backup, one.Name) == name {
			return one, nil
		}
	}
	return nil, &cluster.BackupProblem{
		Reason:  cluster.BackupNotFound,
		Message: fmt.Sprintf("backup %s has no KVBackup: the operator creates one when it discovers the backup", name),
	}
}
