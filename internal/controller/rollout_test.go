package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// waitProgress waits until the message of the Progressing condition contains text.
func (e *testEnv) waitProgress(ctx context.Context, text string) {
	e.t.Helper()
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionProgressing).Message).To(ContainSubstring(text))
	})
}

func changePodTemplate(s *v1alpha1.KVClusterSpec) {
	s.PodAnnotations = map[string]string{"restart": "now"}
}

func TestNoPodIsStopped(t *testing.T) {
	t.Parallel()

	t.Run("until the last one has warmed up", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "{minReadySeconds: 600}")
		b.waitConverged(ctx) // the first pods do not warm up
		before := b.pods(ctx)
		b.updateSpec(ctx, changePodTemplate)
		b.waitProgress(ctx, "waiting because demo-2 must be ready for 600 seconds")
		b.reconcileOnce(ctx)
		b.Expect(b.evict(ctx, 0)).To(MatchError(ContainSubstring("disruption budget")))
		b.Expect(b.pods(ctx)).To(HaveKeyWithValue("demo-1", before["demo-1"]))

		b.advanceClock(ctx, 10*time.Minute)
		b.waitProgress(ctx, "waiting because demo-1 must be ready")
		b.advanceClock(ctx, 10*time.Minute)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionReady, "False WarmingUp")).To(HavePrefix("demo-0 must be ready"))

		old := b.requestNewVolume(ctx, 1)
		b.waitProgress(ctx, "the volume of demo-1 will be replaced next; first, demo-0 must be ready")
		b.Expect(b.pods(ctx)).To(HaveKeyWithValue("demo-1", old))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.MinReadySeconds = new(int32(0)) })
		b.waitConverged(ctx)
		b.Expect(b.pods(ctx)).NotTo(ContainElement(old))
		b.Eventually(b.evict).WithArguments(ctx, 0).Should(Succeed())
	})

	t.Run("while the others cannot reach each other", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.data.SetUnreachable("demo-0", "demo-1")
		b.Eventually(b.kube.data.AddressHints).WithArguments("demo-0").Should(ConsistOf(HaveField("IP", b.pod(ctx, 1).Status.PodIP)))
		b.updateSpec(ctx, changePodTemplate)
		b.waitProgress(ctx, "waiting because these nodes cannot reach each other on port 7000: demo-0 and demo-1")
		b.advanceClock(ctx, 11*time.Second)
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NodesDisconnected")
		b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False NodesDisconnected")
		b.Expect(b.evict(ctx, 2)).To(MatchError(ContainSubstring("disruption budget")))
		b.Expect(b.pods(ctx)).To(Equal(before))

		b.kube.data.SetUnreachable("demo-0")
		b.waitPodsReplaced(ctx, before)
		b.waitConverged(ctx)
	})
}
