// Package kvbackup reconciles KVBackups.
package kvbackup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/units"
)

// Reconciler keeps the KVBackups of a KVCluster in sync with the backups in its backup location. Requests name
// the KVCluster, which may no longer exist.
type Reconciler struct {
	client.Client
	// Reader reads from the API server, bypassing the cache.
	Reader client.Reader
	Events events.EventRecorder
	Clock  func() time.Time
	Nodes  *nodeclient.Pool

	mu          sync.Mutex
	lastAttempt map[types.UID]time.Time // time of the last backup request, by KVBackup
}

// Reconcile reconciles all KVBackups of one KVCluster.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	kvc, err := kubeutil.Find(ctx, r, &v1alpha1.KVCluster{}, req.Namespace, req.Name)
	if err != nil {
		return ctrl.Result{}, err
	}
	var all v1alpha1.KVBackupList
	if err := r.List(ctx, &all, client.InNamespace(req.Namespace)); err != nil {
		return ctrl.Result{}, fmt.Errorf("list KVBackups: %w", err)
	}
	facts, err := r.observeState(ctx, kvc)
	if errors.Is(err, nodeclient.ErrBusy) {
		return ctrl.Result{RequeueAfter: time.Second}, nil
	}
	var result ctrl.Result
	var failures []error
	shown := map[string]bool{}
	var mine []*v1alpha1.KVBackup
	for i := range all.Items {
		if b := &all.Items[i]; b.Spec.Cluster == req.Name {
			mine = append(mine, b)
		}
	}
	facts.pruning = decidePruning(mine, facts, r.Clock())
	if err := r.recordKept(ctx, mine, facts.pruning); err != nil {
		return ctrl.Result{}, err
	}
	for _, b := range mine {
		shown[backupOf(b)] = true
		again, err := r.reconcileBackup(ctx, b, facts)
		if err == nil && b.Labels[objects.LabelManagedBy] == objects.Manager {
			err = kubeutil.PreventPruning(ctx, r, b) // releases before 0.3.0 did not set the annotations
		}
		failures = append(failures, err)
		result.RequeueAfter = kubeutil.Sooner(result.RequeueAfter, again)
	}
	if facts.kvc != nil {
		result.RequeueAfter = kubeutil.Sooner(result.RequeueAfter, kubeutil.IdleRequeueInterval)
		if facts.status == nil {
			result.RequeueAfter = kubeutil.Sooner(result.RequeueAfter, nodeclient.BackupPollInterval)
		}
		failures = append(failures, r.createMissingKVBackups(ctx, facts, shown))
	}
	if err := errors.Join(failures...); err != nil {
		return ctrl.Result{}, err
	}
	return result, nil
}

// createMissingKVBackups creates a KVBackup for every complete backup that has none.
func (r *Reconciler) createMissingKVBackups(ctx context.Context, f backupState, shown map[string]bool) error {
	if f.status == nil || r.Nodes.Of(f.kvc).IsScanStale(f.status.ListedAt) {
		return nil
	}
	var failures []error
	for _, found := range f.status.Backups {
		if found.Incomplete || shown[found.Name] {
			continue
		}
		b := objects.Backup(f.kvc, found.Name)
		b.Finalizers = []string{kubeutil.Finalizer}
		err := r.Create(ctx, b, client.FieldOwner(kubeutil.FieldOwner))
		if client.IgnoreAlreadyExists(err) != nil && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			failures = append(failures, fmt.Errorf("create KVBackup %s: %w", b.Name, err))
		}
	}
	return errors.Join(failures...)
}

// observeState fetches the backup status from the nodes of kvc, which may be nil. A failure is both returned and
// described in the state.
func (r *Reconciler) observeState(ctx context.Context, kvc *v1alpha1.KVCluster) (backupState, error) {
	switch {
	case kvc == nil || !kvc.DeletionTimestamp.IsZero():
		return backupState{why: health.Problemf(health.NoSuchCluster, "the KVCluster does not exist in this namespace")}, nil
	case kvc.Spec.Backup == nil:
		return backupState{why: health.Problemf(health.NoPlace, "KVCluster %s has no backup location: set spec.backup", kvc.Name)}, nil
	}
	f := backupState{kvc: kvc}
	status, err := r.Nodes.Of(kvc).BackupStatus(ctx, nodeclient.BackupFastPollInterval)
	location := objects.BackupLocation(&kvc.Spec.Backup.BackupPlace, kvc.Spec.Backup.Encryption, objects.BackupURL)
	switch {
	case err != nil:
		f.why = health.Problemf(health.NodesUnreachable, "cannot get the list of backups from the nodes of KVCluster %s: %v",
			kvc.Name, err)
		if c := meta.FindStatusCondition(kvc.Status.Conditions, v1alpha1.ConditionBackedUp); c != nil && c.Status == metav1.ConditionFalse {
			f.why = health.Problemf(c.Reason, "%s", c.Message) // for example, the image is too old
		}
	case status.Settings.Location != location:
		f.why = health.Problemf(health.NotObserved, "the nodes have not read %s yet", kvc.Spec.Backup.URL)
	default:
		f.status = status
	}
	return f, err
}

// reconcileBackup performs the action chosen by decideBackup. It returns the requeue delay, or 0 for none.
func (r *Reconciler) reconcileBackup(ctx context.Context, b *v1alpha1.KVBackup, f backupState) (time.Duration, error) {
	action := decideBackup(b, f)
	if b.DeletionTimestamp.IsZero() { // without its KVCluster, the backup cannot be deleted
		if err := kubeutil.SetFinalizer(ctx, r, b, f.kvc != nil && action != backupActionDeleteObject); err != nil {
			return 0, err
		}
	}
	switch action {
	case backupActionUpdateStatus:
		found := f.find(backupOf(b))
		if err := r.writeBackupStatus(ctx, b, kvBackupStatus(f.kvc, found), backupReadyCondition(found)); err != nil {
			return 0, err
		}
		return r.verifyIfRequested(ctx, b, f)
	case backupActionWait:
		why, again := condition.False(f.why.Reason, "%s", f.why.Message), nodeclient.BackupFastPollInterval
		if f.status != nil {
			why = condition.False(health.Running, "%s", progressOf(f.status.Running, r.Clock()))
		} else if f.kvc == nil {
			again = 0 // a KVCluster event triggers the next pass
		}
		return again, r.writeBackupStatus(ctx, b, b.Status, why)
	case backupActionStart:
		return r.startBackup(ctx, b, f)
	case backupActionDeleteObject:
		return 0, client.IgnoreNotFound(r.Delete(ctx, b, client.Preconditions{UID: &b.UID}))
	case backupActionDeleteBackup:
		return r.deleteBackup(ctx, b, f)
	case backupActionRelease:
		return 0, kubeutil.SetFinalizer(ctx, r, b, false)
	}
	return 0, nil
}

// verifyIfRequested starts verification of a backup if objects.AnnotationVerify is set. The result appears in the KVBackup's
// status.
func (r *Reconciler) verifyIfRequested(ctx context.Context, b *v1alpha1.KVBackup, f backupState) (time.Duration, error) {
	desired := b.Annotations[objects.AnnotationVerify]
	if desired == "" || strings.HasPrefix(desired, objects.VerifyRefused) {
		return 0, nil
	}
	nodes := r.Nodes.Of(f.kvc)
	_, err := nodeclient.CallAny(ctx, nodes.Client().ForBucket(),
		func(ctx context.Context, n cluster.BackupAdmin) (*cluster.BackupProgress, error) {
			return n.VerifyBackup(ctx, cluster.NamedBackup{ClusterID: f.kvc.Status.ClusterID, Name: backupOf(b)})
		})
	before := b.DeepCopy()
	switch {
	case errors.Is(err, nodeclient.ErrBusy), errors.Is(err, cluster.ErrConflict):
		return nodeclient.BackupFastPollInterval, nil // another backup or verification is running
	case err != nil:
		b.Annotations[objects.AnnotationVerify] = objects.VerifyRefused + err.Error()
	default:
		delete(b.Annotations, objects.AnnotationVerify)
		nodes.InvalidateBackupStatus()
	}
	if err := r.Patch(ctx, b, client.MergeFrom(before)); err != nil {
		return 0, client.IgnoreNotFound(fmt.Errorf("record the response to the verification request of KVBackup %s: %w", b.Name, err))
	}
	return nodeclient.BackupFastPollInterval, nil
}

// progressOf describes the progress of a backup.
func progressOf(p *cluster.BackupProgress, now time.Time) string {
	if p == nil || p.Total == 0 || p.Done == 0 {
		return "the backup is in progress"
	}
	message := fmt.Sprintf("the backup is %d%% complete", min(99, 100*p.Done/p.Total))
	if took := now.Sub(time.UnixMilli(int64(p.Started))); took > 0 && p.Done < p.Total {
		message += fmt.Sprintf(", about %s left", (time.Duration(float64(took) / float64(p.Done) * float64(p.Total-p.Done))).Round(time.Second))
	}
	return message
}

// startBackup requests a backup, at most once per nodeclient.BackupRetryInterval.
func (r *Reconciler) startBackup(ctx context.Context, b *v1alpha1.KVBackup, f backupState) (time.Duration, error) {
	r.mu.Lock()
	wait := nodeclient.BackupRetryInterval - r.Clock().Sub(r.lastAttempt[b.UID])
	if wait <= 0 {
		maps.DeleteFunc(r.lastAttempt, func(_ types.UID, at time.Time) bool { return r.Clock().Sub(at) >= nodeclient.BackupRetryInterval })
		r.lastAttempt[b.UID] = r.Clock()
	}
	r.mu.Unlock()
	if wait > 0 {
		return wait, nil
	}
	nodes := r.Nodes.Of(f.kvc)
	_, err := nodeclient.CallAny(ctx, nodes.Client().ForBucket(),
		func(ctx context.Context, n cluster.BackupAdmin) (*cluster.BackupProgress, error) {
			return n.StartBackup(ctx, cluster.StartBackup{ClusterID: f.kvc.Status.ClusterID, Name: backupOf(b)})
		})
	nodes.InvalidateBackupStatus()
	problem, known := errors.AsType[*cluster.BackupProblem](err)
	again := nodeclient.BackupRetryInterval
	var why condition.Value
	switch {
	case err == nil:
		why, again = condition.False(health.Running, "the backup is in progress"), nodeclient.BackupFastPollInterval
	case errors.Is(err, nodeclient.ErrBusy), errors.Is(err, cluster.ErrConflict):
		r.mu.Lock()
		delete(r.lastAttempt, b.UID)
		r.mu.Unlock()
		why, again = condition.False(string(coordinator.ReasonWaiting), "waiting for another backup to finish"), nodeclient.BackupFastPollInterval
	case known:
		why = condition.False(string(problem.Reason), "%s. Retrying every %s", problem.Message, nodeclient.BackupRetryInterval)
	default:
		why = condition.False(health.NodesUnreachable, "cannot request a backup from the nodes of KVCluster %s right now: %v",
			f.kvc.Name, err)
	}
	return again, r.writeBackupStatus(ctx, b, b.Status, why)
}

// backupDeleteTimeout is how long a KVBackup waits for its backup to be deleted.
const backupDeleteTimeout = time.Minute

// deleteBackup deletes the backup of a deleted KVBackup, unless the namespace or CRD is being deleted or the backup is
// protected (see pruneDecision). If the location stays unreachable, the KVBackup is released anyway; a new one is
// created for the backup once the location is reachable.
func (r *Reconciler) deleteBackup(ctx context.Context, b *v1alpha1.KVBackup, f backupState) (time.Duration, error) {
	deletedParent, err := r.deletedParent(ctx, b.Namespace)
	if err == nil && deletedParent != "" {
		r.Events.Eventf(b, nil, corev1.EventTypeNormal, "BackupKept", "Delete", "backup %s is kept in %s: deleting %s does not delete backups",
			backupOf(b), f.kvc.Spec.Backup.URL, deletedParent)
		return 0, kubeutil.SetFinalizer(ctx, r, b, false)
	}
	if found := f.find(backupOf(b)); err == nil && !forcedDeletion(b) {
		switch {
		case f.status == nil || f.status.ListedAt == 0:
			err = errors.New("it may be one of the last backups, and the nodes have not listed them")
		case found == nil || !nodeclient.IsRestorable(found):
		case f.pruning.wait > 0:
			return f.pruning.wait, nil
		case f.pruning.keepReason != "":
			const message = "backup %s is kept in %s because %s. To delete it anyway: kubectl kv backup rm %s"
			for _, about := range []client.Object{b, f.kvc} {
				r.Events.Eventf(about, nil, corev1.EventTypeWarning, "BackupKept", "Delete", message,
					found.Name, f.kvc.Spec.Backup.URL, f.pruning.keepReason, found.Name)
			}
			return 0, kubeutil.SetFinalizer(ctx, r, b, false)
		}
	}
	if err == nil {
		nodes := r.Nodes.Of(f.kvc)
		_, err = nodeclient.CallAny(ctx, nodes.Client().ForBucket(), func(ctx context.Context, n cluster.BackupAdmin) (struct{}, error) {
			return struct{}{}, n.DeleteBackup(ctx, cluster.NamedBackup{ClusterID: f.kvc.Status.ClusterID, Name: backupOf(b)})
		})
		nodes.InvalidateBackupStatus()
	}
	problem, known := errors.AsType[*cluster.BackupProblem](err)
	switch {
	case err == nil, known && problem.Reason == cluster.BackupNotFound:
		return 0, kubeutil.SetFinalizer(ctx, r, b, false)
	case errors.Is(err, nodeclient.ErrBusy), r.Clock().Sub(b.DeletionTimestamp.Time) < backupDeleteTimeout,
		errors.Is(err, cluster.ErrConflict) && f.running(backupOf(b)):
		return nodeclient.BackupFastPollInterval, r.writeBackupStatus(ctx, b, b.Status,
			condition.False(health.Deleting, "the backup cannot be deleted yet: %v", err))
	}
	if f.status != nil {
		r.Nodes.Of(f.kvc).MarkScanStale(f.status.ListedAt)
	}
	r.Events.Eventf(b, nil, corev1.EventTypeWarning, "BackupKept", "Delete",
		"backup %s is kept in %s because it cannot be deleted right now: %v", backupOf(b), f.kvc.Spec.Backup.URL, err)
	return 0, kubeutil.SetFinalizer(ctx, r, b, false)
}

// deletedParent returns the kind and name of the namespace or the KVBackup CRD if it is being deleted, and ""
// otherwise. Either deletion removes all KVBackups, and the backups must survive it.
func (r *Reconciler) deletedParent(ctx context.Context, namespace string) (string, error) {
	deletedParent, err := kubeutil.DescribeIfDeleted(ctx, r.Reader, "v1", "Namespace", namespace)
	if deletedParent != "" || err != nil {
		return deletedParent, err
	}
	return kubeutil.DescribeIfDeleted(ctx, r.Reader, "apiextensions.k8s.io/v1", "CustomResourceDefinition",
		"kvbackups."+v1alpha1.GroupVersion.Group)
}

// kvBackupStatus builds the status of a KVBackup whose backup exists.
func kvBackupStatus(kvc *v1alpha1.KVCluster, found *cluster.Backup) v1alpha1.KVBackupStatus {
	return v1alpha1.KVBackupStatus{
		Backup: found.ClusterID + "/" +
			found.Name, URL: kvc.Spec.Backup.URL, Taken: objects.APITime(found.Taken), Verified: objects.APITime(found.Verified),
		Keys: int64(found.Keys), Size: units.Bytes(found.Bytes), StoredBytes: int64(found.Stored),
	}
}

func backupReadyCondition(found *cluster.Backup) condition.Value {
	if found.Damage != "" {
		return condition.False(string(cluster.BackupDamaged), "the backup cannot be restored: %s", found.Damage)
	}
	return condition.True(health.Restorable, "the backup is complete")
}

// writeBackupStatus updates the status of a KVBackup, unless it has changed since it was read. The KVCluster finalizer
// also writes the status of the final backup, and has newer information.
func (r *Reconciler) writeBackupStatus(
	ctx context.Context, b *v1alpha1.KVBackup, next v1alpha1.KVBackupStatus, ready condition.Value,
) error {
	before := b.DeepCopy()
	next.ObservedGeneration, next.Conditions = b.Generation, before.DeepCopy().Status.Conditions
	c := ready.WithType(v1alpha1.ConditionReady)
	c.ObservedGeneration, c.LastTransitionTime = b.Generation, metav1.NewTime(r.Clock().Truncate(time.Second))
	meta.SetStatusCondition(&next.Conditions, c)
	if equality.Semantic.DeepEqual(before.Status, next) {
		return nil
	}
	b.Status = next
	if err := r.Status().Patch(ctx, b, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("write the status of KVBackup %s: %w", b.Name, err))
	}
	return nil
}

// SetupWithManager registers the reconciler and its watches.
func (r *Reconciler) SetupWithManager(mgr manager.Manager, concurrency int) error {
	r.lastAttempt = map[types.UID]time.Time{}
	request := func(namespace, name string) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}}
	}
	ofBackup := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
		return request(o.GetNamespace(), o.(*v1alpha1.KVBackup).Spec.Cluster)
	})
	relevantChange := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, after := e.ObjectOld.(*v1alpha1.KVCluster), e.ObjectNew.(*v1alpha1.KVCluster)
		return before.Status.ClusterID != after.Status.ClusterID || before.DeletionTimestamp.IsZero() != after.DeletionTimestamp.IsZero() ||
			!equality.Semantic.DeepEqual(before.Spec.Backup, after.Spec.Backup) ||
			!equality.Semantic.DeepEqual(before.Status.Backup, after.Status.Backup) ||
			meta.IsStatusConditionTrue(before.Status.Conditions, v1alpha1.ConditionBackedUp) != meta.IsStatusConditionTrue(after.Status.Conditions,
				v1alpha1.ConditionBackedUp)
	}}
	err := ctrl.NewControllerManagedBy(mgr).Named("kvbackup").
		Watches(&v1alpha1.KVBackup{}, ofBackup,
			builder.WithPredicates(predicate.Or(predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}))).
		Watches(&v1alpha1.KVCluster{}, &handler.EnqueueRequestForObject{}, builder.WithPredicates(relevantChange)).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrency}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the KVBackup controller: %w", err)
	}
	return nil
}
