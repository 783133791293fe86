package e2e

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// rolloutSpecs replaces pods while the cluster's DNS caches their old addresses; see hack/kind/Corefile.
func rolloutSpecs() {
	It("keeps its quorum through a rolling restart that outruns the DNS cache", Label("rollout"), func(ctx SpecContext) {
		cluster := fixture.Replace(ctx, "hurried", 0)
		cluster.StartLoad(ctx)
		recorder.UnderLoad(ctx, cluster, "rolling restart", framework.MaxPause, func() {
			restartAll(ctx, cluster)
			restartAll(ctx, cluster)
		})
	}, SpecTimeout(8*time.Minute))

	It("serves Sentinel and cluster clients through a rolling restart and scaling", Label("rollout"), func(ctx SpecContext) {
		cluster := fixture.Replace(ctx, "rolled", partitions, defaultWarmUp)
		apps := cluster.StartApps(ctx)
		restartAll(ctx, cluster)
		waitAllLead(ctx, cluster)
		apps.ExpectUndisturbed(ctx)

		cluster.MustScale(ctx, 6)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		waitAllLead(ctx, cluster)
		cluster.MustScale(ctx, 3)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		apps.ExpectUndisturbed(ctx)
	}, SpecTimeout(12*time.Minute))
}

// defaultWarmUp restores the default of spec.minReadySeconds, which Cluster.Apply sets to 0.
func defaultWarmUp(s *v1alpha1.KVClusterSpec) { s.MinReadySeconds = nil }

func noWarmUp(s *v1alpha1.KVClusterSpec) { s.MinReadySeconds = new(int32(0)) }

// restartAll runs kubectl rollout restart and waits until it has finished.
func restartAll(ctx context.Context, cluster *framework.Cluster) {
	GinkgoHelper()
	pods, err := cluster.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	framework.Step("kubectl rollout restart statefulset/%s", cluster.Name)
	Expect(env.Kubectl(ctx, "--namespace", framework.Namespace, "rollout", "restart", "statefulset/"+cluster.Name)).Error().To(Succeed())
	for i := range pods {
		cluster.WaitReplaced(ctx, framework.Rebalanced, &pods[i])
	}
	cluster.WaitRebalanced(ctx, framework.Rebalanced)
}

// waitAllLead waits until every node leads a partition, so that cluster clients use them all.
func waitAllLead(ctx context.Context, cluster *framework.Cluster) {
	GinkgoHelper()
	framework.Within(ctx, framework.Rebalanced, func(g Gomega) {
		view, err := cluster.View(ctx) // the counts in the KVCluster's status can be minutes old
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(view.Errors).To(BeEmpty())
		g.Expect(view.Statuses).To(HaveEach(HaveField("Replicas", ContainElement(HaveField("Role", BeEquivalentTo("Leader"))))))
	})
}
