package controller

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

var _ = Describe("A KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	It("becomes available, spread over zones, with all its objects", func(ctx context.Context) {
		b.create(ctx, "")
		c := b.waitConverged(ctx)
		Expect(c.Status.ClusterID).NotTo(BeEmpty())
		Expect(c.Status.Selector).To(Equal("app.kubernetes.io/component=node,app.kubernetes.io/instance=demo,app.kubernetes.io/name=ringkv"))
		Expect(c.Status.Image).To(Equal("ringkv:one"))
		for i, m := range c.Status.Members {
			Expect(m.Zone).To(Equal(zones[i]))
			Expect(m.State).To(Equal(v1alpha1.MemberActive))
			Expect(m.Up).To(BeTrue())
			Expect(m.Ready).To(BeTrue())
			Expect(m.Replicas).To(BeEquivalentTo(partitions), "with three replicas on three nodes, each node has every partition")
		}
		key := func(name string) client.ObjectKey { return client.ObjectKey{Namespace: b.ns, Name: name} }
		Expect(api.Get(ctx, key("demo"), &appsv1.StatefulSet{})).To(Succeed())
		Expect(api.Get(ctx, key("demo"), &corev1.Service{})).To(Succeed())
		Expect(api.Get(ctx, key("demo-nodes"), &corev1.Service{})).To(Succeed())
		Expect(api.Get(ctx, key("demo-nodes"), &corev1.ServiceAccount{})).To(Succeed())
		Expect(api.Get(ctx, key("demo-nodes"), &policyv1.PodDisruptionBudget{})).To(Succeed())
		Expect(api.Get(ctx, key("demo-map"), &corev1.ConfigMap{})).To(Succeed())
		Expect(b.events.allReasons()).To(ContainElements("ClusterCreated", "ClusterInitialized", "AllPartitionsAvailable", "Balanced"))
		Expect(b.events.allWarnings()).To(BeEmpty())
	})

	It("causes no writes while idle, whatever triggers reconciliation", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		// Wait for any last status write with the members' statistics.
		Eventually(func() int64 { n := b.writes.Load(); sleepOneSecond(ctx); return b.writes.Load() - n }).WithPolling(0).Should(BeZero())
		before, version := b.writes.Load(), b.get(ctx).ResourceVersion
		Consistently(func(g Gomega) {
			// Trigger a reconcile pass with an irrelevant change.
			var pod corev1.Pod
			g.Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo-0"}, &pod)).To(Succeed())
			was := pod.DeepCopy()
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "test/wake", string(pod.ResourceVersion))
			g.Expect(api.Patch(ctx, &pod, client.MergeFrom(was))).To(Succeed())
			g.Expect(b.writes.Load()).To(Equal(before))
		}, "6s", "500ms").Should(Succeed())
		Expect(b.get(ctx).ResourceVersion).To(Equal(version))
	})

	It("causes no more than no-op writes when a new operator takes over", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.stopOperator()
		version := b.get(ctx).ResourceVersion
		var sts appsv1.StatefulSet
		Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &sts)).To(Succeed())
		pods := b.pods(ctx)
		b.writes.Store(0)
		b.image = "ringkv:two"
		b.startOperator()
		Eventually(b.writes.Load).Should(BeNumerically(">=", 5), "each object is applied once")
		Consistently(func(g Gomega) {
			var now appsv1.StatefulSet
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(&sts), &now)).To(Succeed())
			g.Expect(now.ResourceVersion).To(Equal(sts.ResourceVersion), "a new default image restarts no pod")
			g.Expect(b.get(ctx).ResourceVersion).To(Equal(version))
			g.Expect(b.pods(ctx)).To(Equal(pods))
		}, "3s", "200ms").Should(Succeed())
	})

	It("has its objects restored after external changes", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}}
		Expect(api.Get(ctx, client.ObjectKeyFromObject(svc), svc)).To(Succeed())
		svc.Spec.Selector = map[string]string{"nobody": "here"}
		svc.Labels["mine"] = "stays"
		Expect(api.Update(ctx, svc)).To(Succeed())
		Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(svc), svc)).To(Succeed())
			g.Expect(svc.Spec.Selector).To(HaveKeyWithValue("app.kubernetes.io/instance", "demo"))
			g.Expect(svc.Labels).To(HaveKeyWithValue("mine", "stays"), "labels added by others are preserved")
		}).Should(Succeed())
		Expect(api.Delete(ctx, svc)).To(Succeed())
		Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(svc), svc) }).Should(Succeed())
	})

	It("does not adopt objects that have another owner", func(ctx context.Context) {
		theirs := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"},
			Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
		}
		Expect(api.Create(ctx, theirs)).To(Succeed())
		version := theirs.ResourceVersion
		b.create(ctx, "")
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NotOurs")).To(ContainSubstring("Service demo already exists and belongs to another owner"))
		Expect(api.Get(ctx, client.ObjectKeyFromObject(theirs), theirs)).To(Succeed())
		Expect(theirs.ResourceVersion).To(Equal(version))
		Expect(api.Delete(ctx, theirs)).To(Succeed())
		b.waitConverged(ctx)
	})

	It("reuses its data after it is deleted and recreated (Retain)", func(ctx context.Context) {
		b.create(ctx, "")
		id := b.waitConverged(ctx).Status.ClusterID
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		Expect(b.claims(ctx)).To(HaveLen(3))
		var record corev1.ConfigMap
		Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo-map"}, &record)).To(Succeed())
		Expect(record.OwnerReferences).To(BeEmpty(), "otherwise it would be garbage collected with the KVCluster")
		b.collectGarbage(ctx)
		b.create(ctx, "")
		Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
	})

	It("leaves nothing behind when it is deleted (Delete)", func(ctx context.Context) {
		b.allowDataLoss = true
		b.create(ctx, `{storage: {whenDeleted: Delete}}`)
		b.waitConverged(ctx)
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
		err := api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo-map"}, &corev1.ConfigMap{})
		Expect(apierrors.IsNotFound(err)).To(BeTrue(), "got %v", err)
	})

	It("restarts its pods one at a time when their template changes", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.watching, k.restarts = true, nil })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:three" })
		b.waitPodsReplaced(ctx, before)
		Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:three"))
		b.kube.set(func(k *fakeKube) {
			Expect(k.maxNotReady).To(Equal(1), "pods restart one at a time")
			Expect(k.restarts).To(Equal([]string{"demo-2", "demo-1", "demo-0"}))
		})
		Expect(b.events.allReasons()).To(ContainElements("PodRestarted", "CopiesMissing"), "waiting for Rebalanced also covers restarts")
		Expect(b.events.allWarnings()).To(BeEmpty())
	})

	It("reports why Kubernetes cannot create its pods", func(ctx context.Context) {
		b.kube.set(func(k *fakeKube) { k.quota = "exceeded quota: team, requested: cpu=1" })
		b.create(ctx, "")
		Eventually(func() string {
			b.clockOffset.Add(int64(podGrace))
			return conditionSummary(b.get(ctx), v1alpha1.ConditionDegraded)
		}).WithPolling(time.Second).Should(Equal("True PodsRefused"))
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")).To(ContainSubstring(`Kubernetes has not created demo-0; demo-1; demo-2: pods "demo-`))
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")).To(ContainSubstring("is forbidden: exceeded quota: team, requested: cpu=1"))
		b.kube.set(func(k *fakeKube) { k.quota = "" })
		b.waitConverged(ctx)
	})

	It("keeps its data while stopped and applies spec changes when it starts", func(ctx context.Context) {
		b.create(ctx, `{failover: {onQuorumLoss: PromoteSurvivor}, replicationFactor: 2}`)
		id := b.waitConverged(ctx).Status.ClusterID
		stop := func(stopped bool) {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = stopped })
		}
		stop(true)
		for _, condition := range []string{v1alpha1.ConditionAvailable, v1alpha1.ConditionProgressing, v1alpha1.ConditionRebalanced, v1alpha1.ConditionDegraded} {
			b.waitCondition(ctx, condition, "False Stopped")
		}
		Expect(b.pods(ctx)).To(BeEmpty())
		b.scale(ctx, 2)
		b.clockOffset.Add(int64(time.Hour))
		Consistently(func(g Gomega) {
			g.Expect(b.pods(ctx)).To(BeEmpty())
			g.Expect(b.claims(ctx)).To(HaveLen(3))
		}, "1s", "100ms").Should(Succeed())
		for _, m := range b.get(ctx).Status.Members {
			Expect(m.Up).To(BeFalse())
		}
		stop(false)
		Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(2), "the scale-down completes after the start")
		Expect(b.events.allWarnings()).To(BeEmpty())

		stop(true)
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False Stopped")
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		Expect(b.claims(ctx)).To(HaveLen(2))
	})

	It("does not stop while a replica is missing", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Damage("demo-1", 3)
		b.kube.data.Write(30_000, 1<<20) // enough data to make the rebuild slow
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
		Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True Stopping")).To(ContainSubstring("the pods will stop once all replicas are in sync"))
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False Stopped")
		Expect(b.kube.data.ConvergenceProblems(b.get(ctx).Status.ClusterID, []string{"demo-0", "demo-1", "demo-2"}, 3)).NotTo(ContainElement(ContainSubstring("configuration")))
	})

	It("rolls back a broken image without restarting healthy pods", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.badImages["ringkv:broken"] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:broken" })
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NodesDown")).To(ContainSubstring("ImagePullBackOff"))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:one" })
		b.waitConverged(ctx)
		after := b.pods(ctx)
		Expect(after["demo-0"]).To(Equal(before["demo-0"]))
		Expect(after["demo-1"]).To(Equal(before["demo-1"]))
	})

	It("has no disruption budget with one node, and one with two", func(ctx context.Context) {
		b.create(ctx, `{nodes: 1, replicationFactor: 1}`)
		b.waitConverged(ctx)
		budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-nodes"}}
		Expect(apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(budget), budget))).To(BeTrue())
		b.scale(ctx, 2)
		b.waitConverged(ctx)
		Expect(api.Get(ctx, client.ObjectKeyFromObject(budget), budget)).To(Succeed())
		b.scale(ctx, 1)
		b.waitConverged(ctx)
		Eventually(func() bool { return apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(budget), budget)) }).Should(BeTrue())
	})
})
