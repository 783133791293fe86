// Package kube implements target.Target for a KVCluster. Changes are made by editing its spec, and nodes are reached
// through the API server, as with kubectl port-forward.
package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Options select a KVCluster.
type Options struct {
	Kubeconfig string // path; empty means kubectl's default
	Context    string // empty means the current context
	Namespace  string // empty means the context's namespace
	Name       string // empty means the only KVCluster in the namespace
	// AnyCluster selects an arbitrary KVCluster of any namespace, for callers of AllClusters.
	AnyCluster bool
}

// Cluster is a client for one KVCluster.
type Cluster struct {
	client   client.Client
	forward  Forwarder
	key      types.NamespacedName
	operator *operatorMonitor
	poller   target.StatusPoller

	mu               sync.Mutex
	forwards         map[podPort]*forward // guarded by mu
	identityLoadedAt time.Time            // when the viewer certificate was last read; guarded by mu
}

var _ target.Target = (*Cluster)(nil)

// Open connects to Kubernetes and returns the KVCluster that o selects.
func Open(ctx context.Context, o Options) (*Cluster, error) {
	klog.SetLogger(logr.Discard()) // silence port forwarding's per-connection logs
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = o.Kubeconfig
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{CurrentContext: o.Context})
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, unreachable("Kubernetes is not configured: set KUBECONFIG or pass --kubeconfig, as for kubectl")
	}
	if err != nil {
		return nil, unreachable("Kubernetes is not configured: %w", err)
	}
	if o.Namespace == "" {
		if o.Namespace, _, err = loader.Namespace(); err != nil {
			return nil, unreachable("Kubernetes is not configured: %w", err)
		}
	}
	// The default rate limits are meant for controllers and would slow down an interactive command.
	config.QPS, config.Burst = 100, 200
	c, err := client.New(config, client.Options{Scheme: scheme()})
	if err != nil {
		return nil, unreachable("connect to the API server: %w", err)
	}
	if o.AnyCluster {
		return anyCluster(ctx, c, PodForwarder(config))
	}
	return New(ctx, c, PodForwarder(config), o.Namespace, o.Name)
}

func anyCluster(ctx context.Context, c client.Client, f Forwarder) (*Cluster, error) {
	var all v1alpha1.KVClusterList
	if err := c.List(ctx, &all, client.Limit(1)); err != nil {
		return nil, unreachable("list the KVClusters of all namespaces: %w", err)
	}
	if len(all.Items) == 0 {
		return nil, unreachable("no KVCluster found in any namespace")
	}
	return newCluster(c, f, client.ObjectKeyFromObject(&all.Items[0])), nil
}

// scheme returns a scheme with the API types that this package uses.
func scheme() *runtime.Scheme {
	s := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, appsv1.AddToScheme, coordinationv1.AddToScheme, policyv1.AddToScheme, storagev1.AddToScheme, v1alpha1.AddToScheme,
	} {
		if err := add(s); err != nil {
			panic(err) // conflicting type names are a programming error
		}
	}
	return s
}

// New returns the named KVCluster or, if name is empty, the only one in the namespace.
func New(ctx context.Context, c client.Client, f Forwarder, namespace, name string) (*Cluster, error) {
	k := newCluster(c, f, types.NamespacedName{Namespace: namespace, Name: name})
	if name != "" {
		return k, nil
	}
	var all v1alpha1.KVClusterList
	if err := c.List(ctx, &all, client.InNamespace(namespace)); err != nil {
		return nil, unreachable("list the KVClusters in namespace %s: %w", namespace, err)
	}
	switch len(all.Items) {
	case 0:
		return nil, unreachable("no KVCluster found in namespace %s: choose another namespace with --namespace", namespace)
	case 1:
		k.key.Name = all.Items[0].Name
		return k, nil
	}
	names := ""
	for _, item := range all.Items {
		names += " " + item.Name
	}
	return nil, fmt.Errorf("namespace %s has several KVClusters, choose one with --cluster:%s", namespace, names)
}

func newCluster(c client.Client, f Forwarder, key types.NamespacedName) *Cluster {
	return &Cluster{client: c, forward: f, operator: newOperatorMonitor(c, key.Namespace), key: key, forwards: make(map[podPort]*forward)}
}

func unreachable(format string, args ...any) error {
	return target.Unreachable(fmt.Errorf(format, args...))
}

func (cl *Cluster) String() string {
	return fmt.Sprintf("KVCluster %s/%s", cl.key.Namespace, cl.key.Name)
}

// get reads the KVCluster.
func (cl *Cluster) get(ctx context.Context) (*v1alpha1.KVCluster, error) {
	kvc := &v1alpha1.KVCluster{}
	err := cl.client.Get(ctx, cl.key, kvc)
	if apierrors.IsNotFound(err) {
		return nil, unreachable("KVCluster %s not found in namespace %s", cl.key.Name, cl.key.Namespace)
	}
	if err != nil {
		return nil, unreachable("read %s: %w", cl, err)
	}
	return kvc, nil
}

// Close implements target.Target.
func (cl *Cluster) Close() error {
	cl.poller.Close()
	cl.mu.Lock()
	defer cl.mu.Unlock()
	for _, f := range cl.forwards {
		f.stop()
	}
	clear(cl.forwards)
	return nil
}

// NextName implements target.Target. It returns the name that follows the last desired pod.
func (cl *Cluster) NextName(o *target.Observation) string {
	n := 0
	for i := range o.Nodes {
		if !o.Nodes[i].Leaving {
			n++
		}
	}
	return objects.PodName(cl.key.Name, n)
}

// mergePatch applies a JSON merge patch. It returns ErrRefused if the patch is invalid or forbidden.
func (cl *Cluster) mergePatch(ctx context.Context, o client.Object, change map[string]any) error {
	patch, err := json.Marshal(change)
	if err != nil {
		return err
	}
	return asRefusal(cl.client.Patch(ctx, o, client.RawPatch(types.MergePatchType, patch)))
}

// asRefusal wraps err in ErrRefused if the API server has found a request invalid or forbidden.
func asRefusal(err error) error {
	if apierrors.IsInvalid(err) || apierrors.IsForbidden(err) {
		return fmt.Errorf("%w: %w", target.ErrRefused, err)
	}
	return err
}
