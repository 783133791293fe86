package e2e

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// goneMachineSpecs declares a frozen worker out of service. It does not delete the Node, because the worker could get another pod
// network when it registers again, which would break the later scenarios.
func goneMachineSpecs() {
	It("rebuilds the replicas of a machine with two pods that is gone for good", Label("machine"), func(ctx SpecContext) {
		cluster := &victim{Cluster: fixture.Replace(ctx, "machine", 0, func(s *v1alpha1.KVClusterSpec) { s.Nodes = 6 })}
		cluster.keys = []string{"{a}kept", "{b}kept", "{c}kept", "{d}kept"} // one in each quarter of the slots
		for _, key := range cluster.keys {
			Expect(cluster.kvctl(ctx, "put", key, "kept")).Error().NotTo(HaveOccurred())
		}
		pods, err := cluster.Pods(ctx)
		Expect(err).NotTo(HaveOccurred())
		worker := pods[0].Spec.NodeName
		var doomed []string
		for _, pod := range pods {
			if pod.Spec.NodeName == worker {
				doomed = append(doomed, pod.Name)
			}
		}
		Expect(doomed).To(HaveLen(2), "pods on %s", worker)
		old, err := cluster.Claims(ctx)
		Expect(err).NotTo(HaveOccurred())
		expectReplaced := func(g Gomega, want ...string) {
			claims, err := cluster.Claims(ctx)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(claims).To(HaveLen(len(old)))
			var replaced []string
			for pod, claim := range claims {
				if claim.UID != old[pod].UID {
					replaced = append(replaced, pod)
				}
			}
			g.Expect(replaced).To(ConsistOf(want))
		}

		framework.Step("freeze %s, which runs %v", worker, doomed)
		resume, err := env.PauseWorker(ctx, worker)
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(func(ctx SpecContext) { Expect(resume(ctx)).To(Succeed()) }, NodeTimeout(time.Minute))
		framework.Within(ctx, framework.Recovered, func(g Gomega) {
			degraded := meta.FindStatusCondition(cluster.MustGet(ctx).Status.Conditions, v1alpha1.ConditionDegraded)
			g.Expect(degraded.Message).To(ContainSubstring("machine %s is not ready", worker))
		})

		framework.Step("silence alone is reported, and replaces nothing")
		Consistently(func(g Gomega) {
			g.Expect(meta.IsStatusConditionTrue(cluster.MustGet(ctx).Status.Conditions, v1alpha1.ConditionDegraded)).To(BeTrue())
			expectReplaced(g)
		}).WithContext(ctx).WithTimeout(75 * time.Second).WithPolling(time.Second).Should(Succeed())

		framework.Step("declare %s out of service", worker)
		Expect(env.Kubectl(ctx, "taint", "node", worker, corev1.TaintNodeOutOfService+"=nodeshutdown:NoExecute")).Error().NotTo(HaveOccurred())
		DeferCleanup(func(ctx SpecContext) {
			Expect(env.Kubectl(ctx, "taint", "node", worker, corev1.TaintNodeOutOfService+"-")).Error().NotTo(HaveOccurred())
		}, NodeTimeout(time.Minute))
		framework.Within(ctx, framework.VolumesMoved, func(g Gomega) { expectReplaced(g, doomed...) })
		// Two machines are left for three replicas. That is the least severe finding, so it shows only once all of them are rebuilt.
		cluster.WaitReason(ctx, framework.VolumeReplaced, v1alpha1.ConditionDegraded, health.ReplicasColocated)
		cluster.WaitReason(ctx, framework.VolumeReplaced, v1alpha1.ConditionRebalanced, health.Balanced)
		Expect(cluster.Pods(ctx)).NotTo(ContainElement(HaveField("Spec.NodeName", worker)))
		cluster.expectKeys(ctx)
	}, SpecTimeout(20*time.Minute))
}
