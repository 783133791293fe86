package controller

import (
	"context"
	"fmt"
	"testing"
	"time"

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
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/seeds"
)

// scaleStatefulSet sets the StatefulSet's replicas directly, bypassing the operator.
func (e *testEnv) scaleStatefulSet(ctx context.Context, n int32) {
	e.t.Helper()
	e.Eventually(func() error {
		var sts appsv1.StatefulSet
		if err := api.Get(ctx, e.key("demo"), &sts); err != nil {
			return err
		}
		sts.Spec.Replicas = &n
		return api.Update(ctx, &sts, client.FieldOwner("kubectl"))
	}).Should(Succeed())
}

func TestScaling(t *testing.T) {
	t.Parallel()
	t.Run("scales up and down, and deletes volumes only when they are proven unused", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(2000, 1<<20)
		b.scale(ctx, 6)
		c := b.waitConverged(ctx)
		b.Expect(b.claims(ctx)).To(HaveLen(6))
		for _, m := range c.Status.Members {
			b.Expect(m.Replicas).To(BeNumerically("~", partitions*3/6, 2), "%s of three zones with two nodes each", m.Name)
		}
		b.scale(ctx, 3)
		b.waitConverged(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(ConsistOf("data-demo-0", "data-demo-1", "data-demo-2"))
		b.Expect(b.events.allReasons()).
			To(ContainElements("PodsAdded", "MemberJoined", "MemberLeaving", "MemberRemoved", "NodeRemoved", "VolumeDeleted"))
		b.Expect(b.events.allWarnings()).To(BeEmpty())
	})

	t.Run("adds pods in groups, so that those that a scale-in keeps are spread", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		expectPodsStay := func(count int) {
			b.Eventually(b.pods).WithArguments(ctx).Should(HaveLen(count))
			b.Consistently(b.pods, "1s", "100ms").WithArguments(ctx).Should(HaveLen(count))
		}
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"], k.unschedulable["demo-6"] = true, true })
		b.create(ctx, "{nodes: 6}")
		expectPodsStay(3)
		b.kube.set(func(k *fakeKube) { delete(k.unschedulable, "demo-0") })
		b.waitConverged(ctx)

		b.scale(ctx, 15)
		expectPodsStay(9)
		b.advanceClock(ctx, 30*time.Second)
		b.Eventually(b.pods).WithArguments(ctx).Should(HaveLen(15), "a stuck pod holds up no others")
	})

	t.Run("warns once when a scale-out makes commands span partitions", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.Expect(api.Create(ctx, b.parseCluster("demo", "{}"))).To(Succeed())
		b.waitConverged(ctx)
		b.kube.data.SetMultiSlotTraffic("demo-0", &cluster.MultiSlotTraffic{
			Commands: 1000, Spanning: []uint64{200, 100}, Prefixes: []cluster.PrefixCount{{Prefix: []byte("queues:"), Commands: 300}},
		})
		b.scale(ctx, 4)
		b.waitConverged(ctx)
		b.Expect(b.events.allWarnings()).To(ConsistOf(MatchRegexp(
			`^CrossPartitionTraffic: with 2 partitions, 20% of recent commands would span partitions.*"queues:".*hash tag`)))
	})

	t.Run("retains the volumes of removed nodes on request and reuses them", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 4, storage: {whenScaled: Retain}}`)
		b.waitConverged(ctx)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionZonesUneven, "True UnevenNodeCounts")).To(ContainSubstring("a multiple of 3 nodes"))
		node := b.kube.data.NodeID("demo-3")
		b.scale(ctx, 3)
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionZonesUneven)).To(Equal("missing"))
		b.Consistently(func() []string { return b.claims(ctx) }, "1s", "100ms").Should(HaveLen(4))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.WhenScaled = v1alpha1.Delete })
		b.Consistently(func() []string { return b.claims(ctx) }, "1s", "100ms").Should(HaveLen(4), "retained volumes are not deleted")
		b.scale(ctx, 4)
		b.waitConverged(ctx)
		b.Expect(b.kube.data.NodeID("demo-3")).To(Equal(node))
	})

	t.Run("can be reversed at any time", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		random := seeds.Rand(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20) // enough data to make moves slow
		for _, n := range []int32{5, 4, 3, 6, 3} {
			b.scale(ctx, n)
			wait := time.Duration(random.IntN(1500)) * time.Millisecond
			t.Logf("%d nodes for %s", n, wait)
			b.Eventually(time.After(wait)).WithTimeout(5 * time.Second).Should(Receive())
		}
		b.waitConverged(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
	})

	t.Run("changes the replication factor online", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{replicationFactor: 1}`)
		b.waitConverged(ctx)
		for _, rf := range []int32{3, 2} {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = rf })
			c := b.waitConverged(ctx)
			total := int32(0)
			for _, m := range c.Status.Members {
				total += m.Replicas
			}
			b.Expect(total).To(Equal((partitions+2)*rf), "three sets of one node have divided two partitions")
		}
	})

	t.Run("resumes where the previous operator stopped", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 5}`)
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20)
		b.scale(ctx, 3)
		for range 4 {
			b.Eventually(time.After(400 * time.Millisecond)).Should(Receive())
			b.stopOperator()
			b.startOperator()
		}
		b.waitConverged(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
	})

	t.Run("safely reverts manual scaling of the StatefulSet", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		nodes := []any{b.kube.data.NodeID("demo-0"), b.kube.data.NodeID("demo-1"), b.kube.data.NodeID("demo-2")}
		replicas := func() int32 {
			var sts appsv1.StatefulSet
			b.Expect(api.Get(ctx, b.key("demo"), &sts)).To(Succeed())
			return *sts.Spec.Replicas
		}
		b.scaleStatefulSet(ctx, 1)
		b.Eventually(replicas).Should(BeEquivalentTo(3))
		b.waitConverged(ctx)
		b.scaleStatefulSet(ctx, 5)
		b.Eventually(replicas).Should(BeEquivalentTo(3))
		b.waitConverged(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
		b.Expect([]any{b.kube.data.NodeID("demo-0"), b.kube.data.NodeID("demo-1"), b.kube.data.NodeID("demo-2")}).To(Equal(nodes))
	})

	t.Run("recreates a deleted StatefulSet without losing data", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		id := b.waitConverged(ctx).Status.ClusterID
		node := b.kube.data.NodeID("demo-1")
		sts := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}}
		b.Expect(api.Delete(ctx, sts)).To(Succeed())
		b.Eventually(func() types.UID {
			_ = api.Get(ctx, client.ObjectKeyFromObject(sts), sts) // briefly not found
			return sts.UID
		}).ShouldNot(BeEmpty())
		b.Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		b.Expect(b.kube.data.NodeID("demo-1")).To(Equal(node))
	})

	t.Run("starts no moves while it is paused", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.Paused, s.Nodes = true, 4 })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False Paused")).To(ContainSubstring("spec.rebalance.paused"))
		made := b.kube.data.Created()
		b.Consistently(b.kube.data.Created, "1s", "100ms").Should(Equal(made))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.Paused = false })
		b.waitConverged(ctx)
		b.Expect(b.kube.data.Created()).To(BeNumerically(">", made))
	})

	t.Run("refuses to scale down without enough disk space and reports why", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 4}`)
		b.waitConverged(ctx)
		b.kube.data.Write(1000, 1<<30)
		for i := range 4 {
			b.kube.data.SetCapacity(fmt.Sprintf("demo-%d", i), 100<<30, 1<<30, 0)
		}
		b.scale(ctx, 3)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NotEnoughRoom")).To(ContainSubstring("disk"))
		b.Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionProgressing)).To(Equal("False NotEnoughRoom"))
		b.Consistently(func() int { return len(b.pods(ctx)) }, "1s", "100ms").Should(Equal(4))
		b.Expect(b.get(ctx).Spec.Nodes).To(BeEquivalentTo(3), "the spec is not modified")
		b.scale(ctx, 4)
		b.waitConverged(ctx)
	})

	t.Run("removes a pod that was never scheduled", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-3"] = true })
		b.scale(ctx, 4)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ScalingOut")).To(ContainSubstring("demo-3"))
		b.scale(ctx, 3)
		b.waitConverged(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(HaveLen(3))
	})

	t.Run("leaves no empty volume behind when it is reversed before the new pod has started", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 1, replicationFactor: 1}`)
		b.waitConverged(ctx)
		claim := func() *corev1.PersistentVolumeClaim {
			return read(ctx, b, "data-demo-1", &corev1.PersistentVolumeClaim{})
		}
		replicas := func() int32 { return *read(ctx, b, "demo", &appsv1.StatefulSet{}).Spec.Replicas }
		addPod := func() {
			b.scale(ctx, 2)
			b.Eventually(b.pods).WithArguments(ctx).Should(HaveKey("demo-1"))
		}
		reverseOnceBound := func() {
			b.kube.set(func(k *fakeKube) { k.slowStart["demo-1"] = true })
			addPod()
			b.Eventually(claim).Should(HaveField("Status.Phase", corev1.ClaimBound))
			b.scale(ctx, 1)
			b.reconcileOnce(ctx)
			b.Expect(replicas()).To(BeEquivalentTo(2), "the pod may still start and report that its volume is empty")
		}

		t.Log("the pod starts late")
		reverseOnceBound()
		b.kube.set(func(k *fakeKube) { clear(k.slowStart) })
		b.Eventually(b.claims).WithArguments(ctx).Should(ConsistOf("data-demo-0"))

		t.Log("the StatefulSet controller is behind, and would create a deleted claim again")
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-1"] = true })
		addPod()
		b.kube.set(func(k *fakeKube) { k.setsIgnored = true })
		b.scale(ctx, 1)
		b.Eventually(replicas).Should(BeEquivalentTo(1))
		b.Expect(api.Delete(ctx, b.pod(ctx, 1))).To(Succeed())
		b.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) { g.Expect(c.Status.Nodes).To(BeEquivalentTo(1)) })
		b.reconcileOnce(ctx)
		b.Expect(claim().DeletionTimestamp).To(BeNil())
		b.kube.set(func(k *fakeKube) { k.setsIgnored, k.unschedulable["demo-1"] = false, false })
		b.Eventually(b.claims).WithArguments(ctx).Should(ConsistOf("data-demo-0"))

		t.Log("the pod never starts, so its volume may hold data")
		reverseOnceBound()
		b.advanceClock(ctx, 2*time.Minute)
		b.waitConverged(ctx)
		b.Expect(claim().Annotations).NotTo(HaveKey("ringkv.dev/left"))
		b.Expect(b.events.String()).To(ContainSubstring("data-demo-1 is kept"))
	})

	t.Run("rebuilds a node whose volume was lost", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.data.Write(20_000, 1<<20) // enough data to make the rebuild slow
		old := b.kube.data.NodeID("demo-1")
		b.kube.data.LoseVolume("demo-1")
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True VolumeLost")
		c := b.waitConverged(ctx)
		b.Expect(b.events.allReasons()).To(ContainElement("MemberLost"))
		b.Expect(c.Status.Members[1].NodeID).To(Equal(string(b.kube.data.NodeID("demo-1"))))
		b.Expect(c.Status.Members[1].NodeID).NotTo(Equal(string(old)))
		b.Expect(c.Status.Members[1].Replicas).To(BeEquivalentTo(partitions))
	})

	t.Run("replaces a volume on request, and one that was deleted with its pod", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{replicationFactor: 1}`)
		b.waitConverged(ctx)
		ask := func(ordinal int) {
			pod := b.pod(ctx, ordinal)
			b.kube.data.ExpectReplacement(pod.Name)
			before := pod.DeepCopy()
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "ringkv.dev/replace-volume", "true")
			b.Expect(api.Patch(ctx, pod, client.MergeFrom(before))).To(Succeed())
		}
		replaced := func(ordinal int, old types.UID) {
			b.t.Helper()
			b.Eventually(func() types.UID { return b.pods(ctx)[fmt.Sprintf("demo-%d", ordinal)] }).ShouldNot(Or(Equal(old), BeEmpty()))
			b.waitConverged(ctx)
		}
		one := b.pod(ctx, 1).UID
		ask(1)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ReplacingVolume")).
			To(ContainSubstring("raise replicationFactor first"))
		b.Expect(b.pod(ctx, 1).UID).To(Equal(one))
		old := b.kube.data.NodeID("demo-1")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = 2 })
		replaced(1, one)
		b.Expect(b.kube.data.NodeID("demo-1")).NotTo(Equal(old))
		b.Expect(b.events.allReasons()).To(ContainElement("VolumeReplaced"))
		b.Expect(b.events.allWarnings()).To(BeEmpty())

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = 3 })
		b.waitConverged(ctx)
		t.Log("simulating an operator crash after it deleted the claim")
		b.stopOperator()
		two := b.pod(ctx, 2).UID
		ask(2)
		claim := func(ordinal int) *corev1.PersistentVolumeClaim {
			return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: fmt.Sprintf("data-demo-%d", ordinal)}}
		}
		b.Expect(api.Delete(ctx, claim(2))).To(Succeed())
		b.startOperator()
		replaced(2, two)

		t.Log("deleting a claim manually")
		b.kube.data.ExpectReplacement("demo-0")
		b.stopOperator()
		zero := b.pod(ctx, 0)
		b.Expect(api.Delete(ctx, claim(0))).To(Succeed())
		b.Expect(api.Delete(ctx, zero)).To(Succeed())
		b.Eventually(func() map[string]types.UID { return b.pods(ctx) }).ShouldNot(HaveKey("demo-0"))
		b.startOperator()
		replaced(0, zero.UID)
	})

	t.Run("reports an unknown state and removes nothing while no node responds", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 5}`)
		b.waitConverged(ctx)
		b.partitioned.Store(true)
		b.scale(ctx, 3)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionAvailable, "Unknown NodesUnreachable")).
			To(ContainSubstring("ready, but unreachable from the operator"))
		b.waitCondition(ctx, v1alpha1.ConditionProgressing, "Unknown NodesUnreachable")
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "Unknown NodesUnreachable")
		c := b.get(ctx)
		b.Expect(conditionSummary(c, v1alpha1.ConditionRebalanced)).NotTo(HavePrefix("True"))
		for _, m := range c.Status.Members {
			b.Expect(m.Up).To(BeFalse())
			b.Expect(m.LastSeen).NotTo(BeNil())
			b.Expect(m.Replicas).NotTo(BeZero(), "an unreachable node keeps its last known replica count")
		}
		b.Consistently(func() int { return len(b.pods(ctx)) }, "2s", "100ms").Should(Equal(5))
		b.Expect(b.claims(ctx)).To(HaveLen(5))
		b.partitioned.Store(false)
		b.waitConverged(ctx)
	})

	t.Run("expands volumes if their storage class allows it", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		for name, expandable := range map[string]bool{"grows-" + b.ns: true, "fixed-" + b.ns: false} {
			b.Expect(api.Create(ctx, &storagev1.StorageClass{
				ObjectMeta: metav1.ObjectMeta{Name: name}, Provisioner: "test", AllowVolumeExpansion: ptr.To(expandable),
			})).To(Succeed())
		}
		b.create(ctx, fmt.Sprintf(`{storage: {storageClassName: grows-%s}}`, b.ns))
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.Storage.Size = resource.MustParse("2Gi")
			s.Placement.NodeSelector = map[string]string{"not a label!": ""} // the StatefulSet is rejected, but volumes still grow
		})
		b.Eventually(func(g Gomega) {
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

	t.Run("reports when volumes cannot be expanded", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.Expect(api.Create(ctx, &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "never-" + b.ns}, Provisioner: "test"})).
			To(Succeed())
		b.create(ctx, fmt.Sprintf(`{storage: {storageClassName: never-%s}}`, b.ns))
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse("2Gi") })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True StorageRefused")).To(ContainSubstring("does not allow volume expansion"))
		b.Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionAvailable)).To(Equal("True AllPartitionsAvailable"))
	})
}
