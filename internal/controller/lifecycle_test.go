package controller

import (
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestLifecycle(t *testing.T) {
	t.Parallel()
	t.Run("becomes available, spread over zones, with all its objects", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		c := b.waitConverged(ctx)
		b.Expect(c.Status.ClusterID).NotTo(BeEmpty())
		b.Expect(c.Status.Selector).To(Equal("app.kubernetes.io/component=node,app.kubernetes.io/instance=demo,app.kubernetes.io/name=ringkv"))
		b.Expect(c.Status.Image).To(Equal("ringkv:one"))
		for i, m := range c.Status.Members {
			b.Expect(m.Zone).To(Equal(zones[i]))
			b.Expect(m.State).To(Equal(v1alpha1.MemberActive))
			b.Expect(m.Up).To(BeTrue())
			b.Expect(m.Ready).To(BeTrue())
			b.Expect(m.Replicas).To(BeEquivalentTo(partitions), "with three replicas on three nodes, each node has every partition")
		}
		b.Expect(api.Get(ctx, b.key("demo"), &appsv1.StatefulSet{})).To(Succeed())
		b.Expect(api.Get(ctx, b.key("demo"), &corev1.Service{})).To(Succeed())
		b.Expect(api.Get(ctx, b.key("demo-nodes"), &corev1.Service{})).To(Succeed())
		b.Expect(api.Get(ctx, b.key("demo-nodes"), &corev1.ServiceAccount{})).To(Succeed())
		b.Expect(api.Get(ctx, b.key("demo-nodes"), &policyv1.PodDisruptionBudget{})).To(Succeed())
		b.Expect(api.Get(ctx, b.key("demo-map"), &corev1.ConfigMap{})).To(Succeed())
		b.Expect(b.events.allReasons()).To(ContainElements("ClusterCreated", "ClusterInitialized", "AllPartitionsAvailable", "Balanced"))
		b.Expect(b.events.allWarnings()).To(BeEmpty())
	})

	t.Run("causes no writes while idle, whatever triggers reconciliation", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		// Wait for any last status write with the members' statistics.
		b.Eventually(func() int64 { n := b.writes.Load(); sleepOneSecond(ctx); return b.writes.Load() - n }).WithPolling(0).Should(BeZero())
		before, version := b.writes.Load(), b.get(ctx).ResourceVersion
		b.Consistently(func(g Gomega) {
			// Trigger a reconcile pass with an irrelevant change.
			var pod corev1.Pod
			g.Expect(api.Get(ctx, b.key("demo-0"), &pod)).To(Succeed())
			was := pod.DeepCopy()
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "test/wake", string(pod.ResourceVersion))
			g.Expect(api.Patch(ctx, &pod, client.MergeFrom(was))).To(Succeed())
			g.Expect(b.writes.Load()).To(Equal(before))
		}, "6s", "500ms").Should(Succeed())
		b.Expect(b.get(ctx).ResourceVersion).To(Equal(version))
	})

	t.Run("causes no more than no-op writes when a new operator takes over", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		// A new operator would publish leader counts that have changed. They are otherwise written every five minutes.
		fairShare := Or(BeEquivalentTo(5), BeEquivalentTo(6))
		for _, name := range []string{"demo-0", "demo-1", "demo-2"} {
			b.Eventually(func(g Gomega) int {
				node, err := b.kube.data.Dial(coordinator.MemberSlot{Name: name}).Status(ctx)
				g.Expect(err).NotTo(HaveOccurred())
				return len(slices.DeleteFunc(node.Replicas, func(r cluster.ReplicaStatus) bool { return r.Role != cluster.RoleLeader }))
			}).Should(fairShare)
		}
		b.reconcileOnce(ctx) // an earlier pass could publish its stale counts after the clock has advanced, and restart the interval
		b.advanceClock(ctx, 5*time.Minute)
		b.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
			g.Expect(c.Status.Members).To(HaveEach(HaveField("Leaders", fairShare)))
		})
		b.waitConverged(ctx)
		b.stopOperator()
		version := b.get(ctx).ResourceVersion
		var sts appsv1.StatefulSet
		b.Expect(api.Get(ctx, b.key("demo"), &sts)).To(Succeed())
		pods := b.pods(ctx)
		b.writes.Store(0)
		b.image = "ringkv:two"
		b.startOperator()
		b.Eventually(b.writes.Load).Should(BeNumerically(">=", 5), "each object is applied once")
		b.Consistently(func(g Gomega) {
			var now appsv1.StatefulSet
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(&sts), &now)).To(Succeed())
			g.Expect(now.ResourceVersion).To(Equal(sts.ResourceVersion), "a new default image restarts no pod")
			g.Expect(b.get(ctx).ResourceVersion).To(Equal(version))
			g.Expect(b.pods(ctx)).To(Equal(pods))
		}, "3s", "200ms").Should(Succeed())
	})

	t.Run("has its objects restored after external changes", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}}
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(svc), svc)).To(Succeed())
		svc.Spec.Selector = map[string]string{"nobody": "here"}
		svc.Labels["mine"] = "stays"
		b.Expect(api.Update(ctx, svc)).To(Succeed())
		b.Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(svc), svc)).To(Succeed())
			g.Expect(svc.Spec.Selector).To(HaveKeyWithValue("app.kubernetes.io/instance", "demo"))
			g.Expect(svc.Labels).To(HaveKeyWithValue("mine", "stays"), "labels added by others are preserved")
		}).Should(Succeed())
		b.Expect(api.Delete(ctx, svc)).To(Succeed())
		b.Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(svc), svc) }).Should(Succeed())
	})

	t.Run("does not adopt objects that have another owner", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		theirs := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"},
			Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
		}
		b.Expect(api.Create(ctx, theirs)).To(Succeed())
		version := theirs.ResourceVersion
		b.create(ctx, "")
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NotOurs")).
			To(ContainSubstring("Service demo already exists and belongs to another owner"))
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(theirs), theirs)).To(Succeed())
		b.Expect(theirs.ResourceVersion).To(Equal(version))
		b.Expect(api.Delete(ctx, theirs)).To(Succeed())
		b.waitConverged(ctx)
	})

	t.Run("reuses its data after it is deleted and recreated (Retain)", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		id := b.waitConverged(ctx).Status.ClusterID
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.Expect(b.claims(ctx)).To(HaveLen(3))
		var record corev1.ConfigMap
		b.Expect(api.Get(ctx, b.key("demo-map"), &record)).To(Succeed())
		b.Expect(record.OwnerReferences).To(BeEmpty(), "otherwise it would be garbage collected with the KVCluster")
		b.collectGarbage(ctx)
		b.create(ctx, "")
		b.Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
	})

	t.Run("starts over only after its record is deleted along with its volumes (Retain)", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true
		b.create(ctx, "")
		id := b.waitConverged(ctx).Status.ClusterID
		recreateWithout := func(kinds ...client.Object) {
			b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
			b.waitDeleted(ctx)
			b.collectGarbage(ctx)
			selector := client.MatchingLabels{"app.kubernetes.io/name": "ringkv", "app.kubernetes.io/instance": "demo"} // as in the manual
			for _, kind := range kinds {
				b.Expect(api.DeleteAllOf(ctx, kind, client.InNamespace(b.key("demo").Namespace), selector)).To(Succeed())
			}
			b.Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
			b.create(ctx, "")
		}
		recreateWithout(&corev1.PersistentVolumeClaim{})
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True DataLost")).To(ContainSubstring("its volumes and cluster record"))
		recreateWithout(&corev1.PersistentVolumeClaim{}, &corev1.ConfigMap{})
		b.Expect(b.waitConverged(ctx).Status.ClusterID).NotTo(Equal(id))
	})

	t.Run("leaves nothing behind when it is deleted (Delete)", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true
		b.create(ctx, `{storage: {whenDeleted: Delete}}`)
		b.waitConverged(ctx)
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
		err := api.Get(ctx, b.key("demo-map"), &corev1.ConfigMap{})
		b.Expect(apierrors.IsNotFound(err)).To(BeTrue(), "got %v", err)
	})

	t.Run("restarts its pods one at a time when their template changes", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.watching, k.restarts = true, nil })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:three" })
		b.waitPodsReplaced(ctx, before)
		b.Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:three"))
		b.kube.set(func(k *fakeKube) {
			b.Expect(k.maxNotReady).To(Equal(1), "pods restart one at a time")
			b.Expect(k.restarts).To(Equal([]string{"demo-2", "demo-1", "demo-0"}))
		})
		b.Expect(b.events.allReasons()).To(ContainElements("PodRestarted", "CopiesMissing"), "waiting for Rebalanced also covers restarts")
		b.Expect(b.events.allWarnings()).To(BeEmpty())
	})

	t.Run("reports why Kubernetes cannot create its pods", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.kube.set(func(k *fakeKube) { k.quota = "exceeded quota: team, requested: cpu=1" })
		b.create(ctx, "")
		b.Eventually(func() string {
			b.clockOffset.Add(int64(podGrace))
			if c := meta.FindStatusCondition(b.get(ctx).Status.Conditions, v1alpha1.ConditionDegraded); c != nil {
				return c.Message
			}
			return ""
		}).WithPolling(time.Second).Should(ContainSubstring("exceeded quota"))
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")).
			To(ContainSubstring(`Kubernetes has not created demo-0; demo-1; demo-2: pods "demo-`))
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")).
			To(ContainSubstring("is forbidden: exceeded quota: team, requested: cpu=1"))
		b.kube.set(func(k *fakeKube) { k.quota = "" })
		b.waitConverged(ctx)
	})

	t.Run("gets its pods although Kubernetes has backed off", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.kube.set(func(k *fakeKube) { k.quota, k.backsOff = "exceeded quota: team, requested: cpu=1", true })
		b.create(ctx, "")
		degraded := func() string {
			b.clockOffset.Add(int64(podGrace))
			if c := meta.FindStatusCondition(b.get(ctx).Status.Conditions, v1alpha1.ConditionDegraded); c != nil {
				return c.Message
			}
			return ""
		}
		b.Eventually(degraded).WithPolling(time.Second).Should(ContainSubstring("exceeded quota"))
		b.kube.set(func(k *fakeKube) { k.quota = "" })
		b.Eventually(degraded).WithPolling(time.Second).ShouldNot(ContainSubstring("has not created"))
		b.waitConverged(ctx)
	})

	t.Run("takes back a scale-out that a quota refuses", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.set(func(k *fakeKube) { k.quota = "exceeded quota: team, requested: pods=1" })
		b.scale(ctx, 6)
		b.Eventually(b.claims).WithArguments(ctx).Should(HaveLen(6))
		b.scale(ctx, 3)
		b.passTime(ctx, 2*podGrace)
		b.waitConverged(ctx)
		b.Eventually(b.claims).WithArguments(ctx).Should(HaveLen(3))
	})

	t.Run("keeps its data while stopped and applies spec changes when it starts", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{failover: {onQuorumLoss: PromoteSurvivor}, replicationFactor: 2}`)
		id := b.waitConverged(ctx).Status.ClusterID
		stop := func(stopped bool) {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = stopped })
		}
		stop(true)
		for _, condition := range []string{v1alpha1.ConditionAvailable, v1alpha1.ConditionProgressing, v1alpha1.ConditionRebalanced,
			v1alpha1.ConditionDegraded} {
			b.waitCondition(ctx, condition, "False Stopped")
		}
		b.Expect(b.pods(ctx)).To(BeEmpty())
		b.scale(ctx, 2)
		b.clockOffset.Add(int64(time.Hour))
		b.Consistently(func(g Gomega) {
			g.Expect(b.pods(ctx)).To(BeEmpty())
			g.Expect(b.claims(ctx)).To(HaveLen(3))
		}, "1s", "100ms").Should(Succeed())
		for _, m := range b.get(ctx).Status.Members {
			b.Expect(m.Up).To(BeFalse())
		}
		stop(false)
		b.Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		b.Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(2), "the scale-down completes after the start")
		b.Expect(b.events.allWarnings()).To(BeEmpty())

		stop(true)
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False Stopped")
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.Expect(b.claims(ctx)).To(HaveLen(2))
	})

	t.Run("does not stop while a replica is missing", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Damage("demo-1", 3)
		b.kube.data.Write(30_000, 1<<20) // enough data to make the rebuild slow
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True Stopping")).
			To(ContainSubstring("the pods will stop once all replicas are in sync"))
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False Stopped")
		b.Expect(b.kube.data.ConvergenceProblems(b.get(ctx).Status.ClusterID, []string{"demo-0", "demo-1", "demo-2"}, 3)).
			NotTo(ContainElement(ContainSubstring("configuration")))
	})

	t.Run("rolls back a broken image without restarting healthy pods", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.badImages["ringkv:broken"] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:broken" })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ImageUnusable")).To(ContainSubstring("ImagePullBackOff"))
		b.Expect(b.pods(ctx)).To(Equal(before))

		t.Log("an image that passes the check, but cannot be pulled on the machine of a node")
		b.kube.set(func(k *fakeKube) { k.badImages[flakyImage] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = flakyImage })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NodesDown")).To(ContainSubstring("ImagePullBackOff"))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:one" })
		b.waitConverged(ctx)
		after := b.pods(ctx)
		b.Expect(after["demo-0"]).To(Equal(before["demo-0"]))
		b.Expect(after["demo-1"]).To(Equal(before["demo-1"]))
	})

	t.Run("has no disruption budget with one node, and one with two", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 1, replicationFactor: 1}`)
		b.waitConverged(ctx)
		budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-nodes"}}
		b.Expect(apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(budget), budget))).To(BeTrue())
		b.scale(ctx, 2)
		b.waitConverged(ctx)
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(budget), budget)).To(Succeed())
		b.scale(ctx, 1)
		b.waitConverged(ctx)
		b.Eventually(func() bool { return apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(budget), budget)) }).Should(BeTrue())
	})
}
