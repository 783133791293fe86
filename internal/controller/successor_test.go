package controller

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func memory(amount string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(amount)}
}

func (e *testEnv) setMemory(ctx context.Context, limit string) {
	e.t.Helper()
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Resources.Limits = memory(limit) })
}

// limitMemory creates a LimitRange with a maximum for each container.
func (e *testEnv) limitMemory(ctx context.Context, maximum string) *corev1.LimitRange {
	e.t.Helper()
	limits := &corev1.LimitRange{
		ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: "team"},
		Spec:       corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{{Type: corev1.LimitTypeContainer, Max: memory(maximum)}}},
	}
	e.Expect(api.Create(ctx, limits)).To(Succeed())
	return limits
}

func TestPodResizedInPlaceIsNotRestarted(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.create(ctx, `{resources: {limits: {memory: 256Mi}}}`)
	e.waitConverged(ctx)
	before, pod := e.pods(ctx), e.pod(ctx, 1)
	pod.Spec.Containers[0].Resources.Limits = memory("512Mi")
	pod.ResourceVersion = ""
	e.Expect(api.SubResource("resize").Update(ctx, pod)).To(Succeed())
	e.passTime(ctx, podGrace)
	e.waitConverged(ctx)
	e.Expect(e.pods(ctx)).To(Equal(before))
	e.Expect(e.pod(ctx, 1).Spec.Containers[0].Resources.Limits.Memory().String()).To(Equal("512Mi"))
}

func TestRejectedSuccessor(t *testing.T) {
	t.Parallel()

	t.Run("delays a restart and drains until the spec fits the LimitRange", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.limitMemory(ctx, "512Mi")
		e.create(ctx, `{resources: {limits: {memory: 256Mi}}}`)
		e.waitConverged(ctx)
		before := e.pods(ctx)
		e.setMemory(ctx, "1Gi")
		e.Expect(e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")).
			To(And(ContainSubstring("demo-2 keeps running"), ContainSubstring("maximum memory usage per Container is 512Mi")))
		e.Eventually(e.evict).WithArguments(ctx, 0).Should(MatchError(ContainSubstring("disruption budget")))
		e.Expect(e.pods(ctx)).To(Equal(before))
		e.setMemory(ctx, "512Mi")
		e.waitPodsReplaced(ctx, before)
		e.waitConverged(ctx)
	})

	t.Run("delays the replacement of a volume, which keeps its replicas", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.create(ctx, `{replicationFactor: 2, resources: {limits: {memory: 1Gi}}}`)
		e.waitConverged(ctx)
		limits := e.limitMemory(ctx, "512Mi")
		old := e.requestNewVolume(ctx, 1)
		e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")
		e.passTime(ctx, podGrace)
		e.Expect(conditionSummary(e.get(ctx), v1alpha1.ConditionRebalanced)).To(Equal("True Balanced"))
		e.Expect(e.pods(ctx)).To(HaveKeyWithValue("demo-1", old))
		e.Expect(api.Delete(ctx, limits)).To(Succeed())
		e.Eventually(e.pods).WithArguments(ctx).ShouldNot(HaveKeyWithValue("demo-1", old))
		e.waitConverged(ctx)
	})

	t.Run("is not one that fits a full quota in place of the old pod", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.create(ctx, `{resources: {limits: {memory: 1Gi}}}`)
		e.waitConverged(ctx)
		before := e.pods(ctx)
		all := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("3"), corev1.ResourceLimitsMemory: resource.MustParse("3Gi")}
		quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: "team"}, Spec: corev1.ResourceQuotaSpec{Hard: all}}
		e.Expect(api.Create(ctx, quota)).To(Succeed())
		quota.Status = corev1.ResourceQuotaStatus{Hard: all, Used: all}
		e.Expect(api.Status().Update(ctx, quota)).To(Succeed())
		e.kube.set(func(k *fakeKube) { k.quota = "no controller releases the quota of a deleted pod" })

		e.setMemory(ctx, "2Gi")
		e.Expect(e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PodsRefused")).
			To(ContainSubstring("the new pod needs limits.memory=2Gi, and quota team has 1Gi left without the old one"))
		e.Expect(e.pods(ctx)).To(Equal(before))
		e.setMemory(ctx, "512Mi")
		e.Eventually(e.pods).WithArguments(ctx).ShouldNot(HaveKey("demo-2"))
	})
}
