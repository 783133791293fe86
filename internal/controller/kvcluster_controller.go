// Package controller reconciles KVClusters into Kubernetes objects. It runs each cluster's coordinator, which moves the
// data, and acts on its results.
//
// The operator is off the data path. While it is down, nodes keep serving with their last cluster map, and after a
// restart it observes them before it acts.
package controller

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
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// The rights of the manager; config/rbac and the chart are made from these.
//
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvclusters,verbs=get;list;watch;update;patch
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvclusters/status,verbs=update;patch
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvclusters/finalizers,verbs=update
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvusers,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvusers/status,verbs=patch
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvusers/finalizers,verbs=update
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvbackups,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=ringkv.dev,resources=kvbackups/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get
// +kubebuilder:rbac:groups=apiextensions.k8s.io,resources=customresourcedefinitions,resourceNames=kvbackups.ringkv.dev,verbs=get
// +kubebuilder:rbac:groups=apps,resources=statefulsets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=services;serviceaccounts,verbs=get;list;watch;create;patch
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=networking.k8s.io,resources=networkpolicies,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;create;update;patch;delete
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch;delete
// +kubebuilder:rbac:groups="",resources=pods/eviction,verbs=create
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims,verbs=get;list;watch;patch;delete
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;create;patch
// +kubebuilder:rbac:groups="",resources=nodes,verbs=get;list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=storageclasses,verbs=get
// +kubebuilder:rbac:groups="",resources=events,verbs=list
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// tickTimeout bounds how long one reconcile pass waits for the nodes.
const tickTimeout = 8 * time.Second

// idleRequeueInterval is how often a converged cluster is reconciled in the absence of events.
const idleRequeueInterval = time.Minute

// Reconciler reconciles KVClusters. All fields except Clock are required.
type Reconciler struct {
	client.Client
	// Reader reads from the API server, bypassing the cache.
	Reader client.Reader
	Events events.EventRecorder
	// Dial returns a client for a node's admin service. It is called for every request and must not connect by itself.
	Dial func(owner types.NamespacedName, peers *Peers, seat coordinator.MemberSlot) cluster.Admin
	// DefaultImage is the image of a new cluster that does not set spec.image.
	DefaultImage string
	// ManageSecrets allows the operator to create Secrets and to update those it created.
	ManageSecrets bool
	// Namespace is the operator's own namespace, or empty if unknown.
	Namespace string
	// Clock defaults to time.Now.
	Clock func() time.Time

	applier *applier
	runners *runnerSet
	limiter *namespaceLimiter
	secrets *secretStore
}

// phase is one step of a reconcile pass.
type phase func(ctx context.Context, s *scope) error

// errBusy ends a pass early because the namespace has reached its worker limit. The pass is retried shortly.
var errBusy = errors.New("other KVClusters in the namespace are waiting for their nodes")

// Reconcile runs one reconcile pass for a KVCluster.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (result ctrl.Result, err error) {
	kvc := &v1alpha1.KVCluster{}
	if err := r.Get(ctx, req.NamespacedName, kvc); err != nil {
		if apierrors.IsNotFound(err) {
			r.runners.stop(req.NamespacedName)
		}
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	s := newScope(kvc, r.Clock())
	defer func() {
		wait, statusErr := r.writeStatus(ctx, s)
		switch err = errors.Join(err, statusErr); {
		case err == nil:
			result.RequeueAfter = sooner(s.requeueAfter, wait)
		case errors.Is(err, errBusy), apierrors.IsConflict(err):
			// A stale cache or a busy namespace is transient, so retry soon.
			result, err = ctrl.Result{RequeueAfter: 100 * time.Millisecond}, nil
		}
	}()
	if !kvc.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, r.delete(ctx, s)
	}
	// Observe and decide. Each phase depends on the previous ones, so an error ends the pass. The status is still
	// written.
	for _, p := range []phase{
		r.addFinalizer,
		r.observe,          // Kubernetes objects
		r.reportDisruption, // pods or volumes that are being deleted
		r.reconcilePeerTLS, // certificates of the nodes and the operator
		r.coordinate,       // node status and the next data moves
		r.decideSize,       // number of pods
		r.decideStop,       // no pods if spec.stopped is set
	} {
		if err := p(ctx, s); err != nil {
			return ctrl.Result{}, err
		}
	}
	// Act. A failing phase does not stop the others: it leaves the state they depend on unchanged.
	var failures []error
	for _, p := range []phase{
		r.explainMissingPods,
		r.markBeforeShrinking,  // volumes of departed nodes
		r.reconcileCertificate, // TLS for clients
		r.reconcileAccess,      // default user and access mode
		r.observeBackups,       // backup status and mounts
		r.decideSecurity,       // security settings of the pods
		r.applyObjects,         // StatefulSet, Services and the rest
		r.growVolumes,          // if storage.size was raised
		r.restartPods,          // at most one, if the template changed
		r.replaceVolume,        // at most one, if a pod is annotated
		r.prepareForDeletion,   // objects that must outlive the KVCluster
		r.chooseRequeue,        // time of the next pass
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
		s.requeueAfter = idleRequeueInterval
	case s.locked:
		s.requeueAfter = time.Second / 2
	case s.result == nil:
		s.requeueAfter = 2 * time.Second
	case s.result.RequeueAfter > 0:
		s.requeueAfter = s.result.RequeueAfter
	case len(s.refusals) > 0 || len(s.maintenance.pending) > 0 || len(s.growing) > 0 || s.securityPending || s.replicas != s.wanted():
		s.requeueAfter = 5 * time.Second
	case s.backups != nil && s.backups.status != nil && s.backups.status.Running != nil:
		s.requeueAfter = backupFastPollInterval
	case s.kvc.Spec.Access != nil, s.kvc.Spec.Backup != nil:
		s.requeueAfter = secretPollInterval
	default:
		s.requeueAfter = idleRequeueInterval
	}
	return nil
}

// setupWhenCRDExists sets up a controller once the API server serves its kind. Helm does not upgrade CRDs, and
// KVClusters must be reconciled even if newer CRDs are missing.
func setupWhenCRDExists(ctx context.Context, mgr manager.Manager, name string, concurrency int, setup func(manager.Manager, int) error) error {
	kind := v1alpha1.GroupVersion.WithKind(name)
	for logged := false; ; logged = true {
		_, err := mgr.GetRESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if err == nil {
			return setup(mgr, concurrency)
		}
		if !logged {
			ctrl.Log.Info("a CRD is not installed; apply it as described in docs/operate/install.md", "kind", name, "error", err.Error())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(idleRequeueInterval):
		}
	}
}

func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// SetupWithManager registers the reconciler and its watches.
func (r *Reconciler) SetupWithManager(mgr manager.Manager, concurrency int) error {
	if r.Clock == nil {
		r.Clock = time.Now
	}
	r.applier = newApplier(r.Client, r.Reader)
	r.runners = newRunnerSet(r)
	r.limiter = newNamespaceLimiter(concurrency)
	r.secrets = newSecretStore(r)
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
		WatchesRawSource(source.Channel(r.runners.wake, &handler.TypedEnqueueRequestForObject[client.Object]{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrency}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	users := &userReconciler{Reconciler: r, synced: map[types.UID]userSync{}}
	backups := &backupReconciler{Reconciler: r, lastAttempt: map[types.UID]time.Time{}}
	for kind, setup := range map[string]func(manager.Manager, int) error{"KVUser": users.setup, "KVBackup": backups.setup} {
		if err := mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { return setupWhenCRDExists(ctx, mgr, kind, concurrency, setup) })); err != nil {
			return fmt.Errorf("add the %s controller: %w", kind, err)
		}
	}
	return nil
}
