package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/kv/coordinator/coordtest"
)

// testEnv is a namespace with its own fake Kubernetes and operator.
type testEnv struct {
	ns            string
	kube          *fakeKube
	image         string       // the operator's default
	writes        atomic.Int64 // the operator's API writes, excluding events
	partitioned   atomic.Bool  // if true, the operator cannot reach any node
	events        eventLog
	noSecrets     bool               // the operator may not create Secrets
	allowDataLoss bool               // the spec loses data on purpose
	clockOffset   atomic.Int64       // added to the operator's clock, in nanoseconds
	stop          context.CancelFunc // stops the operator
	done          chan struct{}
}

func newTestEnv(ctx context.Context) *testEnv {
	b := &testEnv{ns: newNamespace(ctx), image: "ringkv:one"}
	b.kube = newFakeKube(b.ns)
	b.kube.data.Faults = func(string, string) coordtest.Fault {
		if b.partitioned.Load() {
			return coordtest.FaultLost
		}
		return coordtest.FaultNone
	}
	background, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { b.kube.run(background) })
	running.Go(func() { b.kube.data.Run(background, 20*time.Millisecond) })
	b.startOperator()
	DeferCleanup(func() {
		b.stopOperator()
		stop()
		running.Wait()
		if !b.allowDataLoss {
			Expect(b.kube.data.Violations()).To(BeEmpty(), "safety violations")
		}
	})
	return b
}

// startOperator starts a manager that watches only the test's namespace.
func (b *testEnv) startOperator() {
	GinkgoHelper()
	mgr, err := ctrl.NewManager(operatorConfig, ctrl.Options{
		Scheme:     scheme,
		Metrics:    metricsserver.Options{BindAddress: "0"},
		Cache:      cache.Options{DefaultNamespaces: map[string]cache.Config{b.ns: {}}, ByObject: map[client.Object]cache.ByObject{}},
		Controller: config.Controller{SkipNameValidation: ptr.To(true)},
		NewClient: func(c *rest.Config, o client.Options) (client.Client, error) {
			inner, err := client.NewWithWatch(c, o)
			if err != nil {
				return nil, err
			}
			return b.countingClient(inner), nil
		},
	})
	Expect(err).NotTo(HaveOccurred())
	r := &Reconciler{
		Client: mgr.GetClient(), Reader: mgr.GetAPIReader(), Events: &b.events, DefaultImage: b.image,
		Clock: func() time.Time { return time.Now().Add(time.Duration(b.clockOffset.Load())) },
		Dial: func(_ types.NamespacedName, peers *Peers, slot coordinator.MemberSlot) cluster.Admin {
			return &fakeNode{Admin: b.kube.data.Dial(slot), kube: b.kube, pod: slot.Name, peers: peers}
		},
		ManageSecrets: !b.noSecrets,
	}
	Expect(r.SetupWithManager(mgr, 2)).To(Succeed())
	ctx, stop := context.WithCancel(context.Background())
	b.stop, b.done = stop, make(chan struct{})
	go func() {
		defer GinkgoRecover()
		defer close(b.done)
		Expect(mgr.Start(ctx)).To(Succeed())
	}()
}

func (b *testEnv) stopOperator() {
	b.stop()
	Eventually(b.done).Should(BeClosed())
}

// countingClient wraps a client to count its writes in b.writes.
func (b *testEnv) countingClient(inner client.WithWatch) client.Client {
	count := func(err error) error { b.writes.Add(1); return err }
	return interceptor.NewClient(inner, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			return count(c.Create(ctx, o, opts...))
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			return count(c.Update(ctx, o, opts...))
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			return count(c.Patch(ctx, o, p, opts...))
		},
		Apply: func(ctx context.Context, c client.WithWatch, o runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
			return count(c.Apply(ctx, o, opts...))
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			return count(c.Delete(ctx, o, opts...))
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			return count(c.SubResource(sub).Patch(ctx, o, p, opts...))
		},
		SubResourceCreate: func(ctx context.Context, c client.Client, sub string, o, body client.Object, opts ...client.SubResourceCreateOption) error {
			return count(c.SubResource(sub).Create(ctx, o, body, opts...))
		},
	})
}

// partitions is the partition count of test clusters. It is small to keep rebalancing fast.
const partitions = 16

// create creates the KVCluster "demo".
func (b *testEnv) create(ctx context.Context, spec string) {
	GinkgoHelper()
	c := parseCluster(b.ns, "demo", cmp.Or(spec, "{}"))
	Expect(unstructured.SetNestedField(c.Object, int64(partitions), "spec", "partitions")).To(Succeed())
	Expect(api.Create(ctx, c)).To(Succeed())
}

// get returns the KVCluster "demo".
func (b *testEnv) get(ctx context.Context) *v1alpha1.KVCluster {
	GinkgoHelper()
	c := &v1alpha1.KVCluster{}
	Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, c)).To(Succeed())
	return c
}

// updateSpec edits the spec, retrying on conflicts.
func (b *testEnv) updateSpec(ctx context.Context, edit func(spec *v1alpha1.KVClusterSpec)) {
	GinkgoHelper()
	Eventually(func() error {
		c := b.get(ctx)
		edit(&c.Spec)
		return api.Update(ctx, c)
	}).Should(Succeed())
}

func (b *testEnv) scale(ctx context.Context, nodes int32) {
	GinkgoHelper()
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Nodes = nodes })
}

// waitConverged waits until the cluster matches its spec and no work is in progress.
func (b *testEnv) waitConverged(ctx context.Context) *v1alpha1.KVCluster {
	GinkgoHelper()
	var c *v1alpha1.KVCluster
	Eventually(func(g Gomega) {
		c = b.get(ctx)
		g.Expect(c.Status.ObservedGeneration).To(Equal(c.Generation))
		g.Expect(conditionSummary(c, v1alpha1.ConditionAvailable)).To(Equal("True AllPartitionsAvailable"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionProgressing)).To(Equal("False Complete"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionRebalanced)).To(Equal("True Balanced"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionDegraded)).To(Equal("False AsExpected"))
		g.Expect(c.Status.Nodes).To(Equal(c.Spec.Nodes))
		g.Expect(c.Status.ReadyNodes).To(Equal(c.Spec.Nodes))
		g.Expect(c.Status.Members).To(HaveLen(int(c.Spec.Nodes)))
		g.Expect(c.Status.ReplicationFactor).To(Equal(c.Spec.ReplicationFactor))
		g.Expect(c.Status.Rebalance.Progress).To(Equal("100%"))
	}).Should(Succeed())
	return c
}

// conditionSummary returns a condition's status and reason, such as "False Blocked".
func conditionSummary(c *v1alpha1.KVCluster, conditionType string) string {
	found := meta.FindStatusCondition(c.Status.Conditions, conditionType)
	if found == nil {
		return "missing"
	}
	return string(found.Status) + " " + found.Reason
}

// waitCondition waits for a condition's status and reason, and returns its message.
func (b *testEnv) waitCondition(ctx context.Context, conditionType, want string) string {
	GinkgoHelper()
	Eventually(func() string { return conditionSummary(b.get(ctx), conditionType) }).Should(Equal(want))
	return meta.FindStatusCondition(b.get(ctx).Status.Conditions, conditionType).Message
}

// claims lists the names of the volume claims.
func (b *testEnv) claims(ctx context.Context) []string {
	GinkgoHelper()
	var list corev1.PersistentVolumeClaimList
	Expect(api.List(ctx, &list, client.InNamespace(b.ns))).To(Succeed())
	names := []string{}
	for _, c := range list.Items {
		names = append(names, c.Name)
	}
	return names
}

// pod returns the pod with that ordinal.
func (b *testEnv) pod(ctx context.Context, ordinal int) *corev1.Pod {
	GinkgoHelper()
	pod := &corev1.Pod{}
	Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: objects.PodName("demo", ordinal)}, pod)).To(Succeed())
	return pod
}

func (b *testEnv) pods(ctx context.Context) map[string]types.UID {
	GinkgoHelper()
	var list corev1.PodList
	Expect(api.List(ctx, &list, client.InNamespace(b.ns))).To(Succeed())
	out := map[string]types.UID{}
	for _, p := range list.Items {
		out[p.Name] = p.UID
	}
	return out
}

// waitPodsReplaced waits until there are three pods, none of which is in before.
func (b *testEnv) waitPodsReplaced(ctx context.Context, before map[string]types.UID) {
	GinkgoHelper()
	Eventually(func(g Gomega) {
		after := b.pods(ctx)
		g.Expect(after).To(HaveLen(3))
		for name, uid := range before {
			g.Expect(after[name]).NotTo(Equal(uid))
		}
	}).Should(Succeed())
}

// eventLog collects events.
type eventLog struct {
	mu       sync.Mutex
	reasons  []string
	warnings []string
	notes    []string
}

// Eventf implements events.EventRecorder.
func (l *eventLog) Eventf(_, _ runtime.Object, eventType, reason, _, note string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reasons = append(l.reasons, reason)
	l.notes = append(l.notes, fmt.Sprintf(note, args...))
	if eventType != corev1.EventTypeNormal {
		l.warnings = append(l.warnings, reason+": "+fmt.Sprintf(note, args...))
	}
}

// allWarnings returns the warning events so far.
func (l *eventLog) allWarnings() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.warnings)
}

func (l *eventLog) allReasons() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.reasons...)
}

// waitDeleted waits until the KVCluster is deleted.
func (b *testEnv) waitDeleted(ctx context.Context) {
	GinkgoHelper()
	Eventually(func() bool {
		err := api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &v1alpha1.KVCluster{})
		return apierrors.IsNotFound(err)
	}).Should(BeTrue())
}

// collectGarbage deletes the dependents of a deleted KVCluster, because envtest has no garbage collector.
func (b *testEnv) collectGarbage(ctx context.Context) {
	GinkgoHelper()
	for _, o := range []client.Object{&corev1.Service{}, &corev1.ServiceAccount{}, &corev1.Secret{}, &policyv1.PodDisruptionBudget{}} {
		Expect(api.DeleteAllOf(ctx, o, client.InNamespace(b.ns), client.MatchingLabels{"app.kubernetes.io/instance": "demo"})).To(Succeed())
	}
}

// advanceClock advances the operator's clock and triggers a reconcile pass.
func (b *testEnv) advanceClock(ctx context.Context, d time.Duration) {
	GinkgoHelper()
	b.clockOffset.Add(int64(d))
	pod := b.pod(ctx, 0)
	was := pod.DeepCopy()
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "test/wake", fmt.Sprint(b.clockOffset.Load()))
	Expect(client.IgnoreNotFound(api.Patch(ctx, pod, client.MergeFrom(was)))).To(Succeed())
}

// sleepOneSecond sleeps for a second, or until ctx is canceled.
func sleepOneSecond(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
}
