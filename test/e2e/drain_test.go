package e2e

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

func drainSpecs() {
	It("serves while a worker is drained and blocks a second drain", Label("drain"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		first, second := workersWithOnePod(ctx, cluster)
		DeferCleanup(func(ctx SpecContext) { env.Uncordon(ctx) }, NodeTimeout(time.Minute))
		recorder.UnderLoad(ctx, cluster, "worker drained", framework.MaxPause, func() {
			framework.Step("kubectl drain %s", first)
			_, err := env.Drain(ctx, first, framework.Drained.Limit)
			Expect(err).NotTo(HaveOccurred())

			// The volume is on the drained worker, so its node stays down until the worker returns. No other node may
			// be evicted in the meantime.
			framework.Step("kubectl drain %s is refused", second)
			out, err := env.Drain(ctx, second, 5*time.Second, "app.kubernetes.io/instance="+cluster.Name)
			Expect(err).To(HaveOccurred(), "draining a second worker")
			Expect(out).To(ContainSubstring("disruption budget"))
			cluster.WaitAvailable(ctx, framework.PodReady)

			framework.Step("uncordon both")
			env.Uncordon(ctx)
			cluster.WaitRebalanced(ctx, framework.PodReady)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(8*time.Minute))

	It("moves a local volume off a worker, and warns until its replicas are spread again", Label("drain"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		pod, err := cluster.Pod(ctx, cluster.PodName(2))
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(func(ctx SpecContext) { env.Uncordon(ctx) }, NodeTimeout(time.Minute))
		recorder.UnderLoad(ctx, cluster, "worker emptied", framework.MaxPause, func() {
			framework.Step("kubectl kv emptymachine %s, from a namespace without a KVCluster", pod.Spec.NodeName)
			_, err := env.Kvctl(ctx, "--namespace", "default", "emptymachine", pod.Spec.NodeName, "--all-clusters")
			Expect(err).NotTo(HaveOccurred())
			Expect(cluster.Pods(ctx)).NotTo(ContainElement(HaveField("Spec.NodeName", pod.Spec.NodeName)))

			env.Uncordon(ctx)
			cluster.WaitReason(ctx, framework.ConfigApplied, v1alpha1.ConditionDegraded, "ReplicasColocated")
			runMaintenance(ctx, cluster, "replacevolume", pod.Name)
			cluster.WaitRebalanced(ctx, framework.VolumeReplaced)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(8*time.Minute))
}

// workersWithOnePod returns two workers that run exactly one node each.
func workersWithOnePod(ctx context.Context, cluster *framework.Cluster) (string, string) {
	pods, err := cluster.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	count := map[string]int{}
	for _, p := range pods {
		count[p.Spec.NodeName]++
	}
	workers, err := env.Workers(ctx)
	Expect(err).NotTo(HaveOccurred())
	var found []string
	for _, w := range workers {
		if count[w] == 1 {
			found = append(found, w)
		}
	}
	Expect(len(found)).To(BeNumerically(">=", 2), "workers with one node each: %v", count)
	return found[0], found[1]
}
