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

func upgrading() {
	It("restarts no node when the operator is upgraded", Label("upgrade"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		// Retag the same image. The operator treats it as a new version with a new default node image.
		repository, tag, _ := strings.Cut(env.Image, ":")
		next := repository + ":" + tag + "-next"
		Expect(env.TagImage(ctx, next)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) {
			_, err := env.InstallOperator(ctx, env.Image)
			Expect(err).NotTo(HaveOccurred())
		}, NodeTimeout(3*time.Minute))

		ledger.UnderLoad(ctx, demo, "10 operator upgraded", framework.Pause, func() {
			before := runs(ctx, demo)
			managers, err := env.ManagerPods(ctx)
			Expect(err).NotTo(HaveOccurred())
			framework.Say("helm upgrade to %s", next)
			_, err = env.InstallOperator(ctx, next)
			Expect(err).NotTo(HaveOccurred())
			env.WaitForOtherManagers(ctx, managers)
			framework.Throughout(ctx, framework.NothingMoves, func(g Gomega) {
				g.Expect(runs(ctx, demo)).To(Equal(before), "pods and their starts")
			})
			demo.WaitRebalanced(ctx, framework.PodBack)
		})
	}, SpecTimeout(6*time.Minute))
}

// nodeUpgradeSpecs runs last and creates its own KVCluster.
func upgradingNodes() {
	It("upgrades its nodes one at a time from an earlier build with another format, and then gets a password", Label("upgrade", "access"), func(ctx SpecContext) {
		if env.PreviousImage == "" {
			Skip("RINGKV_PREVIOUS_IMAGE is not set: `make e2e` builds it where the history reaches back far enough")
		}
		demo := stage.Renew(ctx, partitions, func(s *v1alpha1.KVClusterSpec) { s.Image = env.PreviousImage })
		demo.StartLoad(ctx)
		Expect(images(ctx, demo)).To(HaveEach(env.PreviousImage))

		ledger.UnderLoad(ctx, demo, "11 nodes upgraded", framework.Pause, func() {
			framework.Say("upgrade the nodes to %s", env.Image)
			Expect(demo.Change(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = env.Image })).To(Succeed())
			framework.Within(ctx, framework.Rebalanced, func(g Gomega) { g.Expect(images(ctx, demo)).To(HaveEach(env.Image)) })
			demo.WaitRebalanced(ctx, framework.Rebalanced)
			demo.ExpectShape(ctx)
			setAccess(ctx, demo, v1alpha1.AccessOptional)
		})
		framework.Say("give the applications the password")
		demo.StopLoad(ctx)
		demo.StartLoad(ctx)
		ledger.UnderLoad(ctx, demo, "12 closed with a password", framework.Pause, func() {
			setAccess(ctx, demo, v1alpha1.AccessRequired)
		})
	}, SpecTimeout(8*time.Minute))
}

// images returns the container image of each node pod.
func images(ctx context.Context, demo *framework.Demo) (out []string) {
	pods, err := demo.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	for _, p := range pods {
		out = append(out, p.Spec.Containers[0].Image)
	}
	return out
}

func deleting() {
	It("leaves its volumes when it is deleted, and finds all its data when it is made again", Label("delete"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		ledger.UnderLoad(ctx, demo, "10 deleted and made again", framework.NoLimit, func() {
			claims, err := demo.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			ids := nodeIDs(ctx, demo)
			framework.Say("delete the KVCluster")
			demo.Delete(ctx)
			left, err := demo.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(left).To(HaveLen(len(claims)), "volume claims that are left")
			for pod, claim := range left {
				Expect(claim.UID).To(Equal(claims[pod].UID))
				Expect(claim.DeletionTimestamp).To(BeNil())
			}

			framework.Say("make it again")
			demo.Apply(ctx, partitions)
			demo.WaitRebalanced(ctx, framework.AllPodsBack)
			Expect(nodeIDs(ctx, demo)).To(Equal(ids), "the same nodes on the same volumes")
			demo.ExpectShape(ctx)
		})
	}, SpecTimeout(8*time.Minute))
}

// containerInstances returns the pod UID, container ID and restart count of every node.
func runs(ctx context.Context, demo *framework.Demo) map[string]string {
	pods, err := demo.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	out := map[string]string{}
	for _, p := range pods {
		for _, s := range p.Status.ContainerStatuses {
			out[p.Name] = fmt.Sprintf("pod %s, container %s, %d restarts", p.UID, s.ContainerID, s.RestartCount)
		}
	}
	return out
}
