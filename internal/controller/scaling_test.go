package controller

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// scaleStatefulSet sets the StatefulSet's replicas directly, bypassing the operator.
func (b *testEnv) scaleStatefulSet(ctx context.Context, n int32) {
	GinkgoHelper()
	Eventually(func() error {
		var sts appsv1.StatefulSet
		if err := api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &sts); err != nil {
			return err
		}
		sts.Spec.Replicas = &n
		return api.Update(ctx, &sts, client.FieldOwner("kubectl"))
	}).Should(Succeed())
}

var _ = Describe("Scaling a KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	It("scales up and down, and deletes volumes only when they are proven unused", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(2000, 1<<20)
		b.scale(ctx, 6)
		c := b.waitConverged(ctx)
		Expect(b.claims(ctx)).To(HaveLen(6))
		for _, m := range c.Status.Members {
			Expect(m.Replicas).To(BeNumerically("~", partitions*3/6, 2), "%s of three zones with two nodes each", m.Name)
		}
		b.scale(ctx, 3)
		b.waitConverged(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(ConsistOf("data-demo-0", "data-demo-1", "data-demo-2"))
		Expect(b.events.allReasons()).To(ContainElements("PodsAdded", "MemberJoined", "MemberLeaving", "MemberRemoved", "NodeRemoved", "VolumeDeleted"))
		Expect(b.events.allWarnings()).To(BeEmpty())
	})

	It("retains the volumes of removed nodes on request and reuses them", func(ctx context.Context) {
		b.create(ctx, `{nodes: 4, storage: {whenScaled: Retain}}`)
		b.waitConverged(ctx)
		node := b.kube.data.NodeID("demo-3")
		b.scale(ctx, 3)
		b.waitConverged(ctx)
		Consistently(func() []string { return b.claims(ctx) }, "1s", "100ms").Should(HaveLen(4))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.WhenScaled = v1alpha1.Delete })
		Consistently(func() []string { return b.claims(ctx) }, "1s", "100ms").Should(HaveLen(4), "retained volumes are not deleted")
		b.scale(ctx, 4)
		b.waitConverged(ctx)
		Expect(b.kube.data.NodeID("demo-3")).To(Equal(node))
	})

	It("can be reversed at any time", func(ctx context.Context) {
		seed := GinkgoRandomSeed()
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20) // enough data to make moves slow
		for _, n := range []int32{5, 4, 3, 6, 3} {
			b.scale(ctx, n)
			wait := time.Duration(random.IntN(1500)) * time.Millisecond
			By(fmt.Sprintf("%d nodes for %s (seed %d)", n, wait, seed))
			Eventually(time.After(wait)).WithTimeout(5 * time.Second).Should(Receive())
		}
		b.waitConverged(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
	})

	It("changes the replication factor online", func(ctx context.Context) {
		b.create(ctx, `{replicationFactor: 1}`)
		b.waitConverged(ctx)
		for _, rf := range []int32{3, 2} {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = rf })
			c := b.waitConverged(ctx)
			total := int32(0)
			for _, m := range c.Status.Members {
				total += m.Replicas
			}
			Expect(total).To(Equal(partitions * rf))
		}
	})

	It("resumes where the previous operator stopped", func(ctx context.Context) {
		b.create(ctx, `{nodes: 5}`)
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20)
		b.scale(ctx, 3)
		for range 4 {
			Eventually(time.After(400 * time.Millisecond)).Should(Receive())
			b.stopOperator()
			b.startOperator()
		}
		b.waitConverged(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
	})

	It("safely reverts manual scaling of the StatefulSet", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		nodes := []any{b.kube.data.NodeID("demo-0"), b.kube.data.NodeID("demo-1"), b.kube.data.NodeID("demo-2")}
		replicas := func() int32 {
			var sts appsv1.StatefulSet
			Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &sts)).To(Succeed())
			return *sts.Spec.Replicas
		}
		b.scaleStatefulSet(ctx, 1)
		Eventually(replicas).Should(BeEquivalentTo(3))
		b.waitConverged(ctx)
		b.scaleStatefulSet(ctx, 5)
		Eventually(replicas).Should(BeEquivalentTo(3))
		b.waitConverged(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
		Expect([]any{b.kube.data.NodeID("demo-0"), b.kube.data.NodeID("demo-1"), b.kube.data.NodeID("demo-2")}).To(Equal(nodes))
	})

	It("recreates a deleted StatefulSet without losing data", func(ctx context.Context) {
		b.create(ctx, "")
		id := b.waitConverged(ctx).Status.ClusterID
		node := b.kube.data.NodeID("demo-1")
		sts := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}}
		Expect(api.Delete(ctx, sts)).To(Succeed())
		Eventually(func() types.UID {
			_ = api.Get(ctx, client.ObjectKeyFromObject(sts), sts) // briefly not found
			return sts.UID
		}).ShouldNot(BeEmpty())
		Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		Expect(b.kube.data.NodeID("demo-1")).To(Equal(node))
	})

	It("starts no moves while it is paused", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.Paused, s.Nodes = true, 4 })
		Expect(b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False Paused")).To(ContainSubstring("spec.rebalance.paused"))
		made := b.kube.data.Created()
		Consistently(b.kube.data.Created, "1s", "100ms").Should(Equal(made))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.Paused = false })
		b.waitConverged(ctx)
		Expect(b.kube.data.Created()).To(BeNumerically(">", made))
	})

	It("refuses to scale down without enough disk space and reports why", func(ctx context.Context) {
		b.create(ctx, `{nodes: 4}`)
		b.waitConverged(ctx)
		b.kube.data.Write(1000, 1<<30)
		for i := range 4 {
			b.kube.data.SetCapacity(fmt.Sprintf("demo-%d", i), 100<<30, 1<<30, 0)
		}
		b.scale(ctx, 3)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NotEnoughRoom")).To(ContainSubstring("disk"))
		Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionProgressing)).To(Equal("False NotEnoughRoom"))
		Consistently(func() int { return len(b.pods(ctx)) }, "1s", "100ms").Should(Equal(4))
		Expect(b.get(ctx).Spec.Nodes).To(BeEquivalentTo(3), "the spec is not modified")
		b.scale(ctx, 4)
		b.waitConverged(ctx)
	})

	It("removes a pod that was never scheduled", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-3"] = true })
		b.scale(ctx, 4)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ScalingOut")).To(ContainSubstring("demo-3"))
		b.scale(ctx, 3)
		b.waitConverged(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
	})

	It("rebuilds a node whose volume was lost", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20) // enough data to make the rebuild slow
		old := b.kube.data.NodeID("demo-1")
		b.kube.data.LoseVolume("demo-1")
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True VolumeLost")
		c := b.waitConverged(ctx)
		Expect(b.events.allReasons()).To(ContainElement("MemberLost"))
		Expect(c.Status.Members[1].NodeID).To(Equal(string(b.kube.data.NodeID("demo-1"))))
		Expect(c.Status.Members[1].NodeID).NotTo(Equal(string(old)))
		Expect(c.Status.Members[1].Replicas).To(BeEquivalentTo(partitions))
	})

	It("replaces a volume on request and immediately reports a manually deleted one", func(ctx context.Context) {
		b.create(ctx, `{replicationFactor: 1}`)
		b.waitConverged(ctx)
		ask := func(ordinal int) {
			pod := b.pod(ctx, ordinal)
			b.kube.data.ExpectReplacement(pod.Name)
			before := pod.DeepCopy()
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationReplace, "true")
			Expect(api.Patch(ctx, pod, client.MergeFrom(before))).To(Succeed())
		}
		replaced := func(ordinal int, old types.UID) {
			GinkgoHelper()
			Eventually(func() types.UID { return b.pods(ctx)[fmt.Sprintf("demo-%d", ordinal)] }).ShouldNot(Or(Equal(old), BeEmpty()))
			b.waitConverged(ctx)
		}
		runner := b.pod(ctx, 1).UID
		ask(1)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ReplacingVolume")).To(ContainSubstring("raise replicationFactor first"))
		Expect(b.pod(ctx, 1).UID).To(Equal(runner))
		old := b.kube.data.NodeID("demo-1")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = 2 })
		replaced(1, runner)
		Expect(b.kube.data.NodeID("demo-1")).NotTo(Equal(old))
		Expect(b.events.allReasons()).To(ContainElement("VolumeReplaced"))
		Expect(b.events.allWarnings()).To(BeEmpty())

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = 3 })
		b.waitConverged(ctx)
		By("simulating an operator crash after it deleted the claim")
		b.stopOperator()
		two := b.pod(ctx, 2).UID
		ask(2)
		claim := func(ordinal int) *corev1.PersistentVolumeClaim {
			return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: fmt.Sprintf("data-demo-%d", ordinal)}}
		}
		Expect(api.Delete(ctx, claim(2))).To(Succeed())
		b.startOperator()
		replaced(2, two)

		By("deleting a claim manually")
		b.kube.data.ExpectReplacement("demo-0")
		Expect(api.Delete(ctx, claim(0))).To(Succeed())
		Expect(b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False CopiesMissing")).To(ContainSubstring("demo-0 is losing its volume"))
		zero := b.pod(ctx, 0)
		Expect(api.Delete(ctx, zero)).To(Succeed())
		replaced(0, zero.UID)
	})

	It("reports an unknown state and removes nothing while no node responds", func(ctx context.Context) {
		b.create(ctx, `{nodes: 5}`)
		b.waitConverged(ctx)
		b.partitioned.Store(true)
		b.scale(ctx, 3)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionAvailable, "Unknown NodesUnreachable")).To(ContainSubstring("ready, but unreachable from the operator"))
		b.waitCondition(ctx, v1alpha1.ConditionProgressing, "Unknown NodesUnreachable")
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "Unknown NodesUnreachable")
		c := b.get(ctx)
		Expect(conditionSummary(c, v1alpha1.ConditionRebalanced)).NotTo(HavePrefix("True"))
		for _, m := range c.Status.Members {
			Expect(m.Up).To(BeFalse())
			Expect(m.LastSeen).NotTo(BeNil())
			Expect(m.Replicas).NotTo(BeZero(), "an unreachable node keeps its last known replica count")
		}
		Consistently(func() int { return len(b.pods(ctx)) }, "2s", "100ms").Should(Equal(5))
		Expect(b.claims(ctx)).To(HaveLen(5))
		b.partitioned.Store(false)
		b.waitConverged(ctx)
	})

	It("does not bootstrap again when its record is missing, and resumes when it is restored", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.stopOperator()
		record := &corev1.ConfigMap{}
		Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo-map"}, record)).To(Succeed())
		Expect(api.Delete(ctx, record)).To(Succeed())
		b.startOperator()
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True RecordUnreadable")).To(ContainSubstring("restore it"))
		Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionAvailable)).To(Equal("Unknown RecordUnreadable"))
		b.scale(ctx, 5)
		b.scale(ctx, 3)
		Consistently(func() int { return len(b.pods(ctx)) }, "1s", "100ms").Should(BeNumerically(">=", 3))
		record.ObjectMeta = metav1.ObjectMeta{Namespace: b.ns, Name: "demo-map", Labels: record.Labels}
		Expect(api.Create(ctx, record)).To(Succeed())
		b.waitConverged(ctx)
	})

	It("expands volumes if their storage class allows it", func(ctx context.Context) {
		for name, expandable := range map[string]bool{"grows-" + b.ns: true, "fixed-" + b.ns: false} {
			Expect(api.Create(ctx, &storagev1.StorageClass{
				ObjectMeta: metav1.ObjectMeta{Name: name}, Provisioner: "test", AllowVolumeExpansion: ptr.To(expandable),
			})).To(Succeed())
		}
		b.create(ctx, fmt.Sprintf(`{storage: {storageClassName: grows-%s}}`, b.ns))
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.Storage.Size = resource.MustParse("2Gi")
			s.Placement.NodeSelector = map[string]string{"not a label!": ""} // the StatefulSet is rejected, but volumes still grow
		})
		Eventually(func(g Gomega) {
			var claims corev1.PersistentVolumeClaimList
			g.Expect(api.List(ctx, &claims, client.InNamespace(b.ns))).To(Succeed())
			for _, c := range claims.Items {
				g.Expect(c.Status.Capacity.Storage().String()).To(Equal("2Gi"))
			}
		}).Should(Succeed())
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ApplyFailed")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Placement.NodeSelector = nil })
		b.waitConverged(ctx)
		b.scale(ctx, 4)
		b.waitConverged(ctx)
	})

	It("reports when volumes cannot be expanded", func(ctx context.Context) {
		Expect(api.Create(ctx, &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "never-" + b.ns}, Provisioner: "test"})).To(Succeed())
		b.create(ctx, fmt.Sprintf(`{storage: {storageClassName: never-%s}}`, b.ns))
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse("2Gi") })
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True StorageRefused")).To(ContainSubstring("does not allow volume expansion"))
		Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionAvailable)).To(Equal("True AllPartitionsAvailable"))
	})
})
