package e2e

import (
	"context"
	"fmt"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

func operatorUpgradeSpecs() {
	It("restarts no node when the operator is upgraded", Label("upgrade"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		// Retag the same image. The operator treats it as a new version with a new default node image.
		repository, tag, _ := strings.Cut(env.Image, ":")
		next := repository + ":" + tag + "-next"
		Expect(env.TagImage(ctx, next)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) {
			_, err := env.InstallOperator(ctx, env.Image)
			Expect(err).NotTo(HaveOccurred())
		}, NodeTimeout(3*time.Minute))

		recorder.UnderLoad(ctx, cluster, "10 operator upgraded", framework.MaxPause, func() {
			before := containerInstances(ctx, cluster)
			managers, err := env.ManagerPods(ctx)
			Expect(err).NotTo(HaveOccurred())
			framework.Step("helm upgrade to %s", next)
			_, err = env.InstallOperator(ctx, next)
			Expect(err).NotTo(HaveOccurred())
			env.WaitForOtherManagers(ctx, managers)
			framework.Throughout(ctx, framework.NothingMoves, func(g Gomega) {
				g.Expect(containerInstances(ctx, cluster)).To(Equal(before), "container instances")
			})
			cluster.WaitRebalanced(ctx, framework.PodReady)
		})
	}, SpecTimeout(6*time.Minute))
}

// nodeUpgradeSpecs runs last and creates its own KVCluster.
func nodeUpgradeSpecs() {
	It("upgrades its nodes one at a time from a version with an older format, then enables authentication", Label("upgrade", "access"), func(ctx SpecContext) {
		if env.PreviousImage == "" {
			Skip("RINGKV_PREVIOUS_IMAGE is not set: `make e2e` builds it if the Git history is deep enough")
		}
		cluster := fixture.Recreate(ctx, partitions, func(s *v1alpha1.KVClusterSpec) { s.Image = env.PreviousImage })
		cluster.StartLoad(ctx)
		Expect(images(ctx, cluster)).To(HaveEach(env.PreviousImage))

		recorder.UnderLoad(ctx, cluster, "11 nodes upgraded", framework.MaxPause, func() {
			framework.Step("upgrade the nodes to %s", env.Image)
			Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = env.Image })).To(Succeed())
			framework.Within(ctx, framework.Rebalanced, func(g Gomega) { g.Expect(images(ctx, cluster)).To(HaveEach(env.Image)) })
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			cluster.ExpectTopology(ctx)
			setAccess(ctx, cluster, v1alpha1.AccessOptional)
		})
		framework.Step("give the applications the password")
		cluster.StopLoad(ctx)
		cluster.StartLoad(ctx)
		recorder.UnderLoad(ctx, cluster, "12 closed with a password", framework.MaxPause, func() {
			setAccess(ctx, cluster, v1alpha1.AccessRequired)
		})
	}, SpecTimeout(8*time.Minute))
}

// images returns the container image of each node pod.
func images(ctx context.Context, cluster *framework.Cluster) (out []string) {
	pods, err := cluster.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	for _, p := range pods {
		out = append(out, p.Spec.Containers[0].Image)
	}
	return out
}

func deletionSpecs() {
	It("retains its volumes when it is deleted and recovers all data when it is recreated", Label("delete"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "10 deleted and made again", framework.NoLimit, func() {
			claims, err := cluster.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			ids := nodeIDs(ctx, cluster)
			framework.Step("delete the KVCluster")
			cluster.Delete(ctx)
			left, err := cluster.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(left).To(HaveLen(len(claims)), "remaining volume claims")
			for pod, claim := range left {
				Expect(claim.UID).To(Equal(claims[pod].UID))
				Expect(claim.DeletionTimestamp).To(BeNil())
			}

			framework.Step("make it again")
			cluster.Apply(ctx, partitions)
			cluster.WaitRebalanced(ctx, framework.AllPodsReady)
			Expect(nodeIDs(ctx, cluster)).To(Equal(ids), "the same nodes on the same volumes")
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(8*time.Minute))
}

// containerInstances returns the pod UID, container ID and restart count of every node.
func containerInstances(ctx context.Context, cluster *framework.Cluster) map[string]string {
	pods, err := cluster.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	out := map[string]string{}
	for _, p := range pods {
		for _, s := range p.Status.ContainerStatuses {
			out[p.Name] = fmt.Sprintf("pod %s, container %s, %d restarts", p.UID, s.ContainerID, s.RestartCount)
		}
	}
	return out
}
