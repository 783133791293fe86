package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// evict reports whether a drain could evict a pod now. It changes nothing.
func (e *testEnv) evict(ctx context.Context, ordinal int) error {
	// While the budget's status is outdated, the API server does not decide, and makes the client retry after 10 seconds.
	e.Eventually(func(g Gomega) {
		var budgets policyv1.PodDisruptionBudgetList
		g.Expect(api.List(ctx, &budgets, client.InNamespace(e.ns))).To(Succeed())
		for _, b := range budgets.Items {
			g.Expect(b.Status.ObservedGeneration).To(Equal(b.Generation))
		}
	}).Should(Succeed())
	options := &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}
	return api.SubResource("eviction").Create(ctx, e.pod(ctx, ordinal), &policyv1.Eviction{DeleteOptions: options})
}

// requestNewVolume annotates a pod as kubectl kv replacevolume does.
func (e *testEnv) requestNewVolume(ctx context.Context, ordinal int) (old types.UID) {
	e.t.Helper()
	pod := e.pod(ctx, ordinal)
	e.kube.data.ExpectReplacement(pod.Name)
	patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"ringkv.dev/replace-volume": "true"}}}`))
	e.Expect(api.Patch(ctx, pod, patch)).To(Succeed())
	return pod.UID
}

func TestDisruptions(t *testing.T) {
	t.Parallel()

	t.Run("are not allowed while a ready pod is still being filled", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.Eventually(b.evict).WithArguments(ctx, 2).Should(Succeed())
		b.stallRepairs.Store(true)
		old := b.requestNewVolume(ctx, 1)
		budget := &policyv1.PodDisruptionBudget{}
		b.Eventually(func(g Gomega) {
			g.Expect(b.pods(ctx)["demo-1"]).NotTo(Equal(old))
			g.Expect(api.Get(ctx, b.key("demo-nodes"), budget)).To(Succeed())
			g.Expect(budget.Status).To(And(HaveField("CurrentHealthy", int32(3)), HaveField("ObservedGeneration", budget.Generation)))
			g.Expect(b.get(ctx).Status.Members).To(ContainElement(HaveField("State", v1alpha1.MemberLost)))
		}).Should(Succeed())
		b.Expect(b.evict(ctx, 2)).To(MatchError(ContainSubstring("disruption budget")))
		b.stallRepairs.Store(false)
		b.waitConverged(ctx)
		b.Eventually(b.evict).WithArguments(ctx, 2).Should(Succeed())
	})

	t.Run("by a dead machine end with a new volume, and a warning if it shares a machine", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.kube.set(func(k *fakeKube) { k.deadMachine["demo-1"], k.machines["demo-1"] = true, workerOf(0) })
		b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False CopiesMissing")
		old := b.requestNewVolume(ctx, 1)
		b.Eventually(func() *metav1.Time { return b.pod(ctx, 1).DeletionTimestamp }).ShouldNot(BeNil())
		b.advanceClock(ctx, 11*time.Second)
		b.Eventually(func() types.UID { return b.pods(ctx)["demo-1"] }).ShouldNot(Or(Equal(old), BeEmpty()))
		message := b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ReplicasColocated")
		b.Expect(message).To(ContainSubstring("16 partitions would be unavailable if machine worker-0 failed, because it runs demo-0, demo-1"))
		b.waitCondition(ctx, v1alpha1.ConditionReady, "True Complete")
	})
}
