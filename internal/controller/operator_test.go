package controller

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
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
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
)

// testEnv is a namespace with its own fake Kubernetes and operator.
type testEnv struct {
	*apiTest
	kube           *fakeKube
	image          string       // the operator's default
	writes         atomic.Int64 // the operator's API writes, excluding events
	earlyEvictions atomic.Int64 // evictions requested before the disruption controller had seen the budget
	partitioned    atomic.Bool  // if true, the operator cannot reach any node
	stallRepairs   atomic.Bool  // if true, the nodes create no replicas
	noVolumes      atomic.Bool  // if true, the operator may not change PersistentVolumes
	events         eventLog
	noSecrets      bool         // the operator may not create Secrets
	allowDataLoss  bool         // the spec loses data on purpose
	clockOffset    atomic.Int64 // added to the operator's clock, in nanoseconds
	stopOperator   func()

	// If staleCluster is set, the operator's cache returns it instead of the current KVCluster, and staleReads counts those reads.
	staleCluster atomic.Pointer[v1alpha1.KVCluster]
	staleReads   atomic.Int64
}

// podGrace is how long the operator waits before it reports a problem with a pod.
const podGrace = 10 * time.Second

// newTestEnv makes t parallel and starts a fake Kubernetes and an operator in a new namespace.
func newTestEnv(t *testing.T) (context.Context, *testEnv) {
	t.Helper()
	ctx, b := newEnvWithoutPods(t)
	background, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { b.kube.run(background, t) })
	running.Go(func() { b.kube.data.Run(background, 20*time.Millisecond) })
	t.Cleanup(func() {
		b.stopOperator()
		stop()
		running.Wait()
		if !b.allowDataLoss {
			b.Expect(b.kube.data.Violations()).To(BeEmpty(), "safety violations")
		}
	})
	return ctx, b
}

// newEnvWithoutPods is like newTestEnv, but does not start the fake Kubernetes.
func newEnvWithoutPods(t *testing.T) (context.Context, *testEnv) {
	t.Helper()
	ctx, test := newAPITest(t)
	b := &testEnv{apiTest: test, image: "ringkv:one", kube: newFakeKube(test.ns)}
	b.kube.data.Faults = func(_, call string) coordtest.Fault {
		if b.partitioned.Load() || b.stallRepairs.Load() && call == "CreateReplica" {
			return coordtest.FaultLost
		}
		return coordtest.FaultNone
	}
	b.startOperator()
	t.Cleanup(func() {
		b.stopOperator()
		if t.Failed() {
			t.Logf("the operator's log and events:\n%s", &b.events)
		}
	})
	return ctx, b
}

// startOperator starts a manager that watches only the test's namespace.
func (e *testEnv) startOperator() {
	e.t.Helper()
	mgr, err := ctrl.NewManager(operatorConfig, ctrl.Options{
		Scheme:         scheme,
		Logger:         logr.FromSlogHandler(slog.NewTextHandler(&e.events, nil)),
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return api.RESTMapper(), nil },
		Metrics:        metricsserver.Options{BindAddress: "0"},
		Cache:          cache.Options{DefaultNamespaces: map[string]cache.Config{e.ns: {}}, ByObject: map[client.Object]cache.ByObject{}},
		Controller:     config.Controller{SkipNameValidation: ptr.To(true)},
		NewClient: func(c *rest.Config, o client.Options) (client.Client, error) {
			inner, err := client.NewWithWatch(c, o)
			if err != nil {
				return nil, err
			}
			return e.countingClient(e.staleClient(inner)), nil
		},
	})
	e.Expect(err).NotTo(HaveOccurred())
	e.Expect(Setup(mgr, Options{
		Events: &e.events, DefaultImage: e.image, ManageSecrets: !e.noSecrets, Concurrency: 2,
		Clock: func() time.Time { return time.Now().Add(time.Duration(e.clockOffset.Load())) },
		Dial: func(_ types.NamespacedName, peers *nodeclient.Peers, slot coordinator.MemberSlot) cluster.Admin {
			return &fakeNode{Admin: e.kube.data.Dial(slot), kube: e.kube, pod: slot.Name, peers: peers}
		},
	})).To(Succeed())
	started := func() int { return strings.Count(e.events.String(), `msg="Starting workers"`) }
	before := started()
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(ctx); err != nil {
			e.t.Errorf("the operator failed: %v", err)
		}
	})
	e.stopOperator = func() {
		defer running.Wait()
		defer stop()
		// controller-runtime can deadlock if a manager is stopped while a controller is being added to it.
		e.Eventually(started).WithPolling(20*time.Millisecond).Should(BeNumerically(">=", before+3), "controllers that have started")
	}
}

// staleClient wraps a client to read e.staleCluster.
func (e *testEnv) staleClient(inner client.WithWatch) client.WithWatch {
	return interceptor.NewClient(inner, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			stale := e.staleCluster.Load()
			if into, ok := o.(*v1alpha1.KVCluster); ok && stale != nil {
				e.staleReads.Add(1)
				stale.DeepCopyInto(into)
				return nil
			}
			return c.Get(ctx, key, o, opts...)
		},
	})
}

// countingClient wraps a client to count its writes in e.writes.
func (e *testEnv) countingClient(inner client.WithWatch) client.Client {
	count := func(err error) error { e.writes.Add(1); return err }
	return interceptor.NewClient(inner, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			return count(c.Create(ctx, o, opts...))
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			return count(c.Update(ctx, o, opts...))
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if _, isVolume := o.(*corev1.PersistentVolume); isVolume && e.noVolumes.Load() {
				return apierrors.NewForbidden(corev1.Resource("persistentvolumes"), o.GetName(), nil)
			}
			return count(c.Patch(ctx, o, p, opts...))
		},
		Apply: func(ctx context.Context, c client.WithWatch, o runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
			return count(c.Apply(ctx, o, opts...))
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			return count(c.Delete(ctx, o, opts...))
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
			opts ...client.SubResourcePatchOption) error {
			return count(c.SubResource(sub).Patch(ctx, o, p, opts...))
		},
		SubResourceCreate: func(ctx context.Context, c client.Client, sub string, o, body client.Object,
			opts ...client.SubResourceCreateOption) error {
			budget := &policyv1.PodDisruptionBudget{}
			if api.Get(ctx, e.key("demo-nodes"), budget) == nil && budget.Status.ObservedGeneration < budget.Generation {
				e.earlyEvictions.Add(1)
			}
			return count(c.SubResource(sub).Create(ctx, o, body, opts...))
		},
	})
}

// partitions is the partition count of test clusters. It is small to keep rebalancing fast.
const partitions = 16

// create creates the KVCluster "demo". Its pods do not warm up, unless spec says so.
func (e *testEnv) create(ctx context.Context, spec string) {
	e.t.Helper()
	c := e.parseCluster("demo", cmp.Or(spec, "{}"))
	e.Expect(unstructured.SetNestedField(c.Object, int64(partitions), "spec", "partitions")).To(Succeed())
	if !strings.Contains(spec, "minReadySeconds") {
		e.Expect(unstructured.SetNestedField(c.Object, int64(0), "spec", "minReadySeconds")).To(Succeed())
	}
	e.Expect(api.Create(ctx, c)).To(Succeed())
}

// get returns the KVCluster "demo".
func (e *testEnv) get(ctx context.Context) *v1alpha1.KVCluster {
	e.t.Helper()
	c := &v1alpha1.KVCluster{}
	e.Expect(api.Get(ctx, e.key("demo"), c)).To(Succeed())
	return c
}

// updateSpec edits the spec, retrying on conflicts.
func (e *testEnv) updateSpec(ctx context.Context, edit func(spec *v1alpha1.KVClusterSpec)) {
	e.t.Helper()
	e.Eventually(func() error {
		c := e.get(ctx)
		edit(&c.Spec)
		return api.Update(ctx, c)
	}).Should(Succeed())
}

func (e *testEnv) scale(ctx context.Context, nodes int32) {
	e.t.Helper()
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Nodes = nodes })
}

// waitConverged waits until the cluster matches its spec and no work is in progress.
func (e *testEnv) waitConverged(ctx context.Context) *v1alpha1.KVCluster {
	e.t.Helper()
	return e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Status.ObservedGeneration).To(Equal(c.Generation))
		g.Expect(conditionSummary(c, v1alpha1.ConditionAvailable)).To(Equal("True AllPartitionsAvailable"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionProgressing)).To(Equal("False Complete"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionRebalanced)).To(Equal("True Balanced"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionDegraded)).To(Equal("False AsExpected"))
		g.Expect(conditionSummary(c, v1alpha1.ConditionReady)).To(Equal("True Complete"))
		g.Expect(c.Status.DesiredNodes).To(Equal(c.Spec.DesiredNodes()))
		g.Expect(c.Status.Nodes).To(Equal(c.Spec.DesiredNodes()))
		g.Expect(c.Status.ReadyNodes).To(Equal(c.Spec.DesiredNodes()))
		g.Expect(c.Status.Members).To(HaveLen(int(c.Spec.DesiredNodes())))
		g.Expect(c.Status.ReplicationFactor).To(Equal(c.Spec.ReplicationFactor))
		g.Expect(c.Status.Rebalance.Progress).To(Equal("100%"))
	})
}

// waitFor waits until the KVCluster passes check, and returns it. It polls the cache and confirms with the API server.
func (e *testEnv) waitFor(ctx context.Context, check func(Gomega, *v1alpha1.KVCluster)) (c *v1alpha1.KVCluster) {
	e.t.Helper()
	e.Eventually(func(g Gomega) {
		for _, reader := range []client.Reader{informers, api} {
			c = &v1alpha1.KVCluster{}
			g.Expect(reader.Get(ctx, e.key("demo"), c)).To(Succeed())
			check(g, c)
		}
	}).WithPolling(50 * time.Millisecond).Should(Succeed())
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
func (e *testEnv) waitCondition(ctx context.Context, conditionType, want string) string {
	e.t.Helper()
	c := e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) { g.Expect(conditionSummary(c, conditionType)).To(Equal(want)) })
	return meta.FindStatusCondition(c.Status.Conditions, conditionType).Message
}

// claims lists the names of the volume claims.
func (e *testEnv) claims(ctx context.Context) []string {
	e.t.Helper()
	var list corev1.PersistentVolumeClaimList
	e.Expect(api.List(ctx, &list, client.InNamespace(e.ns))).To(Succeed())
	names := []string{}
	for _, c := range list.Items {
		names = append(names, c.Name)
	}
	return names
}

// pod returns the pod with that ordinal.
func (e *testEnv) pod(ctx context.Context, ordinal int) *corev1.Pod {
	e.t.Helper()
	pod := &corev1.Pod{}
	e.Expect(api.Get(ctx, e.key(objects.PodName("demo", ordinal)), pod)).To(Succeed())
	return pod
}

func (e *testEnv) pods(ctx context.Context) map[string]types.UID {
	e.t.Helper()
	var list corev1.PodList
	e.Expect(api.List(ctx, &list, client.InNamespace(e.ns), client.MatchingLabels{objects.LabelComponent: "node"})).To(Succeed())
	out := map[string]types.UID{}
	for _, p := range list.Items {
		out[p.Name] = p.UID
	}
	return out
}

// waitPodsReplaced waits until there are three pods, none of which is in before.
func (e *testEnv) waitPodsReplaced(ctx context.Context, before map[string]types.UID) {
	e.t.Helper()
	e.Eventually(func(g Gomega) {
		after := e.pods(ctx)
		g.Expect(after).To(HaveLen(3))
		for name, uid := range before {
			g.Expect(after[name]).NotTo(Equal(uid))
		}
	}).Should(Succeed())
}

// eventLog collects events and the operator's log.
type eventLog struct {
	mu       sync.Mutex
	reasons  []string
	warnings []string
	notes    []string
	log      strings.Builder
}

// Write implements io.Writer.
func (l *eventLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Write(p)
}

func (l *eventLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.String()
}

// Eventf implements events.EventRecorder.
func (l *eventLog) Eventf(_, _ runtime.Object, eventType, reason, _, note string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reasons = append(l.reasons, reason)
	l.notes = append(l.notes, fmt.Sprintf(note, args...))
	fmt.Fprintf(&l.log, "%s event %s: %s\n", time.Now().Format(time.StampMilli), reason, l.notes[len(l.notes)-1])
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
func (e *testEnv) waitDeleted(ctx context.Context) {
	e.t.Helper()
	e.Eventually(func() bool {
		err := api.Get(ctx, e.key("demo"), &v1alpha1.KVCluster{})
		return apierrors.IsNotFound(err)
	}).Should(BeTrue())
}

// collectGarbage deletes the dependents of a deleted KVCluster, because envtest has no garbage collector.
func (e *testEnv) collectGarbage(ctx context.Context) {
	e.t.Helper()
	secrets := []client.DeleteAllOfOption{client.InNamespace(e.ns), client.MatchingLabels{objects.LabelInstance: "demo"}}
	if api.Get(ctx, e.key("demo-map"), &corev1.ConfigMap{}) == nil { // it owns the retained password
		others := fields.OneTermNotEqualSelector("metadata.name", "demo-retained-password")
		secrets = append(secrets, client.MatchingFieldsSelector{Selector: others})
	}
	e.Expect(api.DeleteAllOf(ctx, &corev1.Secret{}, secrets...)).To(Succeed())
	for _, o := range []client.Object{&corev1.Service{}, &corev1.ServiceAccount{}, &policyv1.PodDisruptionBudget{}} {
		e.Expect(api.DeleteAllOf(ctx, o, client.InNamespace(e.ns), client.MatchingLabels{"app.kubernetes.io/instance": "demo"})).To(Succeed())
	}
}

// advanceClock advances the operator's clock and triggers a reconcile pass.
func (e *testEnv) advanceClock(ctx context.Context, d time.Duration) {
	e.t.Helper()
	e.clockOffset.Add(int64(d))
	pod := e.pod(ctx, 0)
	was := pod.DeepCopy()
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "test/wake", fmt.Sprint(e.clockOffset.Load()))
	e.Expect(client.IgnoreNotFound(api.Patch(ctx, pod, client.MergeFrom(was)))).To(Succeed())
}

// passTime is like advanceClock, but takes small steps with a pass between them. One long step during a heartbeat looks like a frozen
// operator, which then rightly reports the nodes' answers as too old.
func (e *testEnv) passTime(ctx context.Context, d time.Duration) {
	e.t.Helper()
	const step = coordinator.DefaultFreshFor / 2
	for ; d > 0; d -= step {
		e.clockOffset.Add(int64(min(d, step)))
		e.reconcileOnce(ctx)
	}
}

// sleepOneSecond sleeps for a second, or until ctx is canceled.
func sleepOneSecond(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
}

// reconcileOnce waits for a complete reconcile pass that starts after the call.
func (e *testEnv) reconcileOnce(ctx context.Context) {
	e.t.Helper()
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.MaxConcurrentMoves++ })
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) { g.Expect(c.Status.ObservedGeneration).To(Equal(c.Generation)) })
}
