// Package controller assembles the operator from one reconciler per resource kind: kvcluster, kvuser and kvbackup. Its
// tests run them together against a real API server.
package controller

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/kvbackup"
	"github.com/ringkv/ringkv/internal/controller/kvcluster"
	"github.com/ringkv/ringkv/internal/controller/kvuser"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/tasks"
)

// The operator's permissions. config/rbac and the chart are generated from these markers. It creates pods only as a dry run.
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
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=serviceaccounts,verbs=get;list;watch;create;patch
// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;create;delete
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=networking.k8s.io,resources=networkpolicies,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;create;update;patch;delete
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=resourcequotas,verbs=list
// +kubebuilder:rbac:groups="",resources=pods/eviction,verbs=create
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims,verbs=get;list;watch;patch;delete
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=get;patch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;create;patch
// +kubebuilder:rbac:groups="",resources=nodes,verbs=get;list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=storageclasses,verbs=get
// +kubebuilder:rbac:groups="",resources=events,verbs=list
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// Options configures the operator. All fields except Namespace and Clock are required.
type Options struct {
	Events events.EventRecorder
	// Dial returns a client for a node's admin service. It is called for every request and must not connect by itself.
	Dial func(owner types.NamespacedName, peers *nodeclient.Peers, slot coordinator.MemberSlot) cluster.Admin
	// DefaultImage is the image of a new cluster that does not set spec.image.
	DefaultImage string
	// ManageSecrets allows the operator to create Secrets and to update those it created.
	ManageSecrets bool
	// Namespace is the operator's own namespace, or empty if unknown.
	Namespace string
	// Concurrency is the number of workers of each reconciler.
	Concurrency int
	// Clock defaults to time.Now.
	Clock func() time.Time
}

// Setup adds the reconcilers to a manager.
func Setup(mgr manager.Manager, o Options) error {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	c, reader := mgr.GetClient(), mgr.GetAPIReader()
	nodes, store := nodeclient.NewPool(o.Concurrency, o.Clock), secrets.NewStore(c, reader, o.ManageSecrets, o.Clock)
	tlsChanged := make(chan event.GenericEvent, 64)
	users := &kvuser.Reconciler{
		Client: c, Reader: reader, Events: o.Events, Clock: o.Clock, Nodes: nodes, Secrets: store, TLSChanged: tlsChanged,
	}
	backups := &kvbackup.Reconciler{Client: c, Reader: reader, Events: o.Events, Clock: o.Clock, Nodes: nodes}
	clusters := &kvcluster.Reconciler{
		Client: c, Reader: reader, Events: o.Events, Clock: o.Clock, Nodes: nodes, Secrets: store, Backups: backups,
		Dial: o.Dial, DefaultImage: o.DefaultImage, ManageSecrets: o.ManageSecrets, Namespace: o.Namespace, TLSChanged: tlsChanged,
	}
	if err := clusters.SetupWithManager(mgr, o.Concurrency); err != nil {
		return err
	}
	for kind, setup := range map[string]setupFunc{"KVUser": users.SetupWithManager, "KVBackup": backups.SetupWithManager} {
		run := func(ctx context.Context) error { return setupWhenCRDExists(ctx, mgr, kind, o.Concurrency, setup) }
		if err := mgr.Add(manager.RunnableFunc(run)); err != nil {
			return fmt.Errorf("add the %s controller: %w", kind, err)
		}
	}
	return nil
}

type setupFunc func(mgr manager.Manager, concurrency int) error

// setupWhenCRDExists sets up a controller once the API server serves its kind. Helm does not upgrade CRDs, and
// KVClusters must be reconciled even if newer CRDs are missing.
func setupWhenCRDExists(ctx context.Context, mgr manager.Manager, name string, concurrency int, setup setupFunc) error {
	kind := v1alpha1.GroupVersion.WithKind(name)
	for logged := false; ; logged = true {
		_, err := mgr.GetRESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if err == nil {
			return setup(mgr, concurrency)
		}
		if !logged {
			ctrl.Log.Info("a CRD is not installed; apply it as described in docs/operate/install.md", "kind", name, "error", err.Error())
		}
		if tasks.Sleep(ctx, kubeutil.IdleRequeueInterval) != nil {
			return nil
		}
	}
}
