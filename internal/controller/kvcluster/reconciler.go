// Package kvcluster reconciles KVClusters into Kubernetes objects. It runs each cluster's coordinator, which moves the
// data, and acts on its results.
//
// The operator is off the data path. While it is down, nodes keep serving with their last cluster map, and after a
// restart it observes them before it acts.
package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// tickTimeout bounds how long one reconcile pass waits for the nodes.
const tickTimeout = 8 * time.Second

// Reconciler reconciles KVClusters.
type Reconciler struct {
	client.Client
	// Reader reads from the API server, bypassing the cache.
	Reader client.Reader
	Events events.EventRecorder
	// Dial returns a client for a node's admin service. It is called for every request and must not connect by itself.
	Dial func(owner types.NamespacedName, peers *nodeclient.Peers, slot coordinator.MemberSlot) cluster.Admin
	// DefaultImage is the image of a new cluster that does not set spec.image.
	DefaultImage string
	// ManageSecrets allows the operator to create Secrets and to update those it created.
	ManageSecrets bool
	// Namespace is the operator's own namespace, or empty if unknown.
	Namespace string
	Clock     func() time.Time
	Nodes     *nodeclient.Pool
	Secrets   *secrets.Store
	Backups   KVBackups
	// TLSChanged receives a KVCluster when the Secrets of its KVUsers need other TLS keys.
	TLSChanged chan<- event.GenericEvent

	applier *applier
	runners *runnerSet
}

// KVBackups is what the deletion of a KVCluster needs from the KVBackup reconciler.
type KVBackups interface {
	// CreateFinal creates the KVBackup for the final backup of a KVCluster.
	CreateFinal(ctx context.Context, kvc *v1alpha1.KVCluster, made *cluster.Backup) error
	// ReleaseAll removes the finalizers from the KVBackups of a KVCluster.
	ReleaseAll(ctx context.Context, kvc *v1alpha1.KVCluster) error
}

// phase is one step of a reconcile pass.
type phase func(ctx context.Context, s *scope) error

// Reconcile runs one reconcile pass for a KVCluster.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (result ctrl.Result, err error) {
	kvc := &v1alpha1.KVCluster{}
	if err := r.Get(ctx, req.NamespacedName, kvc); err != nil {
		if apierrors.IsNotFound(err) {
			r.runners.stop(req.NamespacedName)
			err = r.releaseLeftClaims(ctx, req.NamespacedName)
		}
		return ctrl.Result{}, err
	}
	s := newScope(kvc, r.Clock())
	defer func() {
		wait, statusErr := r.writeStatus(ctx, s)
		switch err = errors.Join(err, statusErr); {
		case err == nil:
			result.RequeueAfter = kubeutil.Sooner(s.requeueAfter, wait)
		case errors.Is(err, nodeclient.ErrBusy), errors.Is(err, errDeleted), errors.Is(err, errRecordRebuilt), apierrors.IsConflict(err):
			// A stale cache or a busy namespace is transient, so retry soon.
			result, err = ctrl.Result{RequeueAfter: 100 * time.Millisecond}, nil
		}
	}()
	if !kvc.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, r.delete(ctx, s)
	}
	if kvc.Spec.Paused {
		return ctrl.Result{}, r.reconcilePaused(ctx, s)
	}
	// Observe and decide. Each phase depends on the previous ones, so an error ends the pass. The status is still
	// written.
	for _, p := range []phase{
		r.addFinalizer,
		r.observe,          // Kubernetes objects
		r.closeBudgetEarly, // if pods or volumes are being deleted
		r.reportDisruption, // likewise
		r.decideAccess,     // what applies without spec.access
		r.reconcilePeerTLS, // certificates of the nodes and the operator
		r.coordinate,       // node status and the next data moves
		r.checkMachines,    // of the nodes that are down
		r.decideSize,       // number of pods
		r.addPodsInGroups,  // so that they are scheduled in order
		r.decideStop,       // no pods if spec.stopped is set
	} {
		if err := p(ctx, s); err != nil {
			return ctrl.Result{}, err
		}
	}
	// Act. A failing phase does not stop the others: it leaves the state they depend on unchanged.
	var failures []error
	for _, p := range []phase{
		r.handleMissingPods,
		r.holdClaims,            // of the members, against deletion
		r.declareOrigin,         // whether the volumes are a copy
		r.markBeforeShrinking,   // volumes of departed nodes
		r.applyExternalServices, // one per pod, with spec.externalAccess
		r.generateCertificate,   // with spec.tls.generate
		r.reconcileCertificate,  // TLS for clients
		r.reconcileAccess,       // default user and access mode
		r.deleteLeftoverUsers,   // whose KVUsers are gone
		r.comparePasswords,      // with those inherited from another cluster
		r.announceClientTLS,     // to the KVUser reconciler
		r.observeBackups,        // backup status and mounts
		r.checkImage,            // whether the nodes may get a new image
		r.checkPlacement,        // replicas that share a machine
		r.decideSecurity,        // security settings of the pods
		r.applyObjects,          // StatefulSet, Services and the rest
		r.growVolumes,           // if storage.size was raised
		r.restartPods,           // at most one, if the template changed or a file system cannot grow while mounted
		r.rescueVolumes,         // whose claims were deleted
		r.replaceVolume,         // at most one, if a pod is annotated, its claim deleted, its machine gone, or the storage class changed
		r.adoptSecrets,          // after an orphaning deletion
		r.prepareForDeletion,    // objects that must outlive the KVCluster
		r.applyMetadata,         // labels and annotations of claims and Secrets
		r.labelRole,             // primary or standby
		reportSuperseded,        // after a failover
		r.chooseRequeue,         // time of the next pass
	} {
		failures = append(failures, p(ctx, s))
	}
	return ctrl.Result{}, errors.Join(failures...)
}

// markBeforeShrinking marks or deletes the claims of departed nodes. If that fails, no pod is removed, because the
// proof that its volume is empty would be lost.
func (r *Reconciler) markBeforeShrinking(ctx context.Context, s *scope) error {
	if s.maintenance.stopped {
		return nil // no node leaves a stopped cluster
	}
	err := r.reconcileDepartedClaims(ctx, s)
	if err != nil {
		s.replicas = max(s.replicas, s.liveReplicas())
	}
	return err
}

// reconcileCertificate checks the certificate of spec.tls. If the check fails, pods keep their current certificate and
// none is restarted.
func (r *Reconciler) reconcileCertificate(ctx context.Context, s *scope) error {
	err := r.checkCertificate(ctx, s)
	if err != nil {
		s.noCertificate = "cannot read the certificate right now"
		if s.statefulSet != nil {
			s.tls = objects.TLSOf(s.statefulSet)
		}
	}
	return err
}

// chooseRequeue sets the requeue delay. It follows the coordinator while work is pending. Otherwise it polls rarely,
// because changes trigger a pass anyway.
func (r *Reconciler) chooseRequeue(_ context.Context, s *scope) error {
	switch {
	case s.maintenance.stopped:
		s.requeueAfter = kubeutil.IdleRequeueInterval
	case s.locked:
		s.requeueAfter = time.Second / 2
	case s.result == nil:
		s.requeueAfter = 2 * time.Second
	case s.result.RequeueAfter > 0:
		s.requeueAfter = s.result.RequeueAfter
	case s.checkingImage != "" || s.maintenance.replacing != "" || len(s.deletedClaims()) > 0 || s.awaitsCollector:
		s.requeueAfter = 2 * time.Second
	case len(s.refusals) > 0 || len(s.maintenance.pending) > 0 || len(s.growing) > 0 || s.securityPending || s.replicas != s.wanted(),
		len(s.maintenance.machines) > 0:
		s.requeueAfter = 5 * time.Second
	case s.backups != nil && s.backups.status != nil && s.backups.status.Running != nil:
		s.requeueAfter = nodeclient.BackupFastPollInterval
	case s.accessSpec != nil, s.kvc.Spec.Backup != nil:
		s.requeueAfter = secrets.PollInterval
	default:
		s.requeueAfter = kubeutil.IdleRequeueInterval
	}
	if status := s.standby(); status != nil && (status.Role != cluster.Primary || status.HasLag()) {
		s.requeueAfter = min(s.requeueAfter, standbyPollInterval)
	}
	if s.hold() != nil {
		s.requeueAfter = min(s.requeueAfter, holdPollInterval)
	}
	s.requeueAfter = kubeutil.Sooner(s.requeueAfter, s.routing.remaining)
	s.requeueAfter = kubeutil.Sooner(s.requeueAfter, s.warmUp.remaining)
	return nil
}

// SetupWithManager registers the reconciler and its watches.
func (r *Reconciler) SetupWithManager(mgr manager.Manager, concurrency int) error {
	r.applier = newApplier(r.Client, r.Reader)
	r.runners = newRunnerSet(r, mgr.GetLogger())
	if err := mgr.Add(r.runners); err != nil {
		return fmt.Errorf("add the coordinators: %w", err)
	}
	ofLabel := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
		name := o.GetLabels()[objects.LabelInstance]
		if name == "" {
			return nil
		}
		return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: o.GetNamespace(), Name: name}}}
	})
	err := ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.KVCluster{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Owns(&appsv1.StatefulSet{}).
		Owns(&corev1.Service{}).
		Owns(&corev1.ServiceAccount{}).
		Owns(&policyv1.PodDisruptionBudget{}).
		Owns(&networkingv1.NetworkPolicy{}).
		Watches(&corev1.Pod{}, ofLabel).
		Watches(&corev1.PersistentVolumeClaim{}, ofLabel).
		Watches(&v1alpha1.KVUser{}, handler.EnqueueRequestsFromMapFunc(clusterIfPasswordsDiffer)).
		WatchesRawSource(source.Channel(r.runners.wake, &handler.TypedEnqueueRequestForObject[client.Object]{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrency}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	return nil
}
