// Package controller turns KVClusters into Kubernetes objects, and feeds and
// obeys the coordinator, which moves the data.
//
// The operator is off the data path: while it is away, nodes serve under their
// last map, and when it returns it looks before it does anything.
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

// tickTimeout bounds how long a pass of Reconcile may wait for nodes.
const tickTimeout = 8 * time.Second

// idleLook is how often a cluster at rest is looked at without being woken.
const idleLook = time.Minute

// Reconciler brings KVClusters to what their specs say. All fields but Clock are
// required.
type Reconciler struct {
	client.Client
	// Reader reads past the cache.
	Reader client.Reader
	Events events.EventRecorder
	// Dial returns the admin service of a node; it is called for every call and
	// connects to nothing by itself.
	Dial func(owner types.NamespacedName, peers *Peers, seat coordinator.Seat) cluster.Admin
	// DefaultImage is what the nodes of a new cluster run when its spec names no
	// image.
	DefaultImage string
	// ManageSecrets: the operator may make Secrets, and change those.
	ManageSecrets bool
	// Namespace is the operator's own; empty if it is not known.
	Namespace string
	// Clock defaults to time.Now.
	Clock func() time.Time

	applier *applier
	planes  *planes
	tenants *tenants
	secrets *secrets
}

// phase is one step of a pass.
type phase func(ctx context.Context, s *scope) error

// errBusy ends a pass that has to come again soon.
var errBusy = errors.New("other KVClusters in the namespace are waiting for their nodes")

// Reconcile makes one pass over one KVCluster.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (result ctrl.Result, err error) {
	kvc := &v1alpha1.KVCluster{}
	if err := r.Get(ctx, req.NamespacedName, kvc); err != nil {
		if apierrors.IsNotFound(err) {
			r.planes.stop(req.NamespacedName)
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
			// The cache is behind what was just written; it will not be for long.
			result, err = ctrl.Result{RequeueAfter: 100 * time.Millisecond}, nil
		}
	}()
	if !kvc.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, r.delete(ctx, s)
	}
	// What has to be known comes first, and each phase needs those before it. An error
	// ends the pass; the status is written all the same.
	for _, p := range []phase{
		r.addFinalizer,
		r.observe,    // what Kubernetes has
		r.warnEarly,  // when a pod or a volume goes away
		r.provePeers, // who the nodes are, and the operator to them
		r.coordinate, // what the nodes say, and the next moves of data
		r.decideSize, // how many pods there should be, by proof
		r.decideStop, // none, when spec.stopped asks for that
	} {
		if err := p(ctx, s); err != nil {
			return ctrl.Result{}, err
		}
	}
	// What follows from it. A phase that fails keeps none of the others from doing
	// their part: what they need of it, it leaves as it was.
	var failures []error
	for _, p := range []phase{
		r.explainMissingPods,
		r.markBeforeShrinking, // volumes of nodes that left: marked first, deleted last
		r.keepCertificate,     // that pods are to serve TLS with
		r.keepAccess,          // who may use the cluster
		r.lookAtBackups,       // what could be restored
		r.decideGuard,         // how nodes know who comes to them
		r.applyObjects,        // everything else follows
		r.growVolumes,         // where storage.size grew
		r.restartPods,         // at most one, where the template changed
		r.replaceVolume,       // at most one, where a pod asks for it
		r.prepareForDeletion,  // what must outlive the KVCluster
		r.chooseNextVisit,     // when to look again
	} {
		failures = append(failures, p(ctx, s))
	}
	return ctrl.Result{}, errors.Join(failures...)
}

// markBeforeShrinking settles the volume claims. While that fails no pod goes: its
// volume would not be known to be empty.
func (r *Reconciler) markBeforeShrinking(ctx context.Context, s *scope) error {
	if s.restart.stopped {
		return nil // nothing leaves
	}
	err := r.settleClaims(ctx, s)
	if err != nil {
		s.replicas = max(s.replicas, s.liveReplicas())
	}
	return err
}

// keepCertificate looks at the certificate. While that fails pods keep the one that
// they have, and none is restarted.
func (r *Reconciler) keepCertificate(ctx context.Context, s *scope) error {
	err := r.checkCertificate(ctx, s)
	if err != nil {
		s.noCertificate = "cannot read the certificate right now"
		if s.statefulSet != nil {
			s.tls = objects.TLSOf(s.statefulSet)
		}
	}
	return err
}

// chooseNextVisit follows the coordinator's pace while there is something to do,
// and looks once in a while when there is not: whatever changes wakes it anyway.
func (r *Reconciler) chooseNextVisit(_ context.Context, s *scope) error {
	switch {
	case s.restart.stopped:
		s.requeueAfter = idleLook
	case s.locked:
		s.requeueAfter = time.Second / 2
	case s.plane == nil:
		s.requeueAfter = 2 * time.Second
	case s.plane.RequeueAfter > 0:
		s.requeueAfter = s.plane.RequeueAfter
	case len(s.refusals) > 0 || len(s.restart.pending) > 0 || len(s.growing) > 0 || s.unsettled || s.replicas != s.wanted():
		s.requeueAfter = 5 * time.Second
	case s.backups != nil && s.backups.status != nil && s.backups.status.Running != nil:
		s.requeueAfter = backupWatch
	case s.kvc.Spec.Access != nil, s.kvc.Spec.Backup != nil:
		s.requeueAfter = secretLook
	default:
		s.requeueAfter = idleLook
	}
	return nil
}

// whenDefined sets a controller up as soon as the API server knows its kind. Helm does not bring
// definitions up to date, and clusters must be looked after all the same.
func whenDefined(ctx context.Context, mgr manager.Manager, name string, concurrency int, setup func(manager.Manager, int) error) error {
	kind := v1alpha1.GroupVersion.WithKind(name)
	for told := false; ; told = true {
		_, err := mgr.GetRESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if err == nil {
			return setup(mgr, concurrency)
		}
		if !told {
			ctrl.Log.Info("a CRD is not installed; apply it as described in docs/operate/install.md", "kind", name, "error", err.Error())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(idleLook):
		}
	}
}

func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// SetupWithManager registers the reconciler and what wakes it.
func (r *Reconciler) SetupWithManager(mgr manager.Manager, concurrency int) error {
	if r.Clock == nil {
		r.Clock = time.Now
	}
	r.applier = newApplier(r.Client, r.Reader)
	r.planes = newPlanes(r)
	r.tenants = newTenants(concurrency)
	r.secrets = newSecrets(r)
	if err := mgr.Add(r.planes); err != nil {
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
		WatchesRawSource(source.Channel(r.planes.wake, &handler.TypedEnqueueRequestForObject[client.Object]{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrency}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	users := &userReconciler{Reconciler: r, told: map[types.UID]said{}}
	backups := &backupReconciler{Reconciler: r, tried: map[types.UID]time.Time{}}
	for kind, setup := range map[string]func(manager.Manager, int) error{"KVUser": users.setup, "KVBackup": backups.setup} {
		if err := mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { return whenDefined(ctx, mgr, kind, concurrency, setup) })); err != nil {
			return fmt.Errorf("add the %s controller: %w", kind, err)
		}
	}
	return nil
}
