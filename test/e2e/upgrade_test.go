package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// nodeUpgradeSpecs creates its own KVCluster.
func nodeUpgradeSpecs() {
	It("is upgraded from the last release, rolls back, finalizes, then enables authentication", Label("upgrade", "access"),
		func(ctx SpecContext) {
			if env.PreviousImage == "" {
				Skip("RINGKV_PREVIOUS_IMAGE is not set: `make e2e` builds it if the Git history is deep enough")
			}
			fixture.Clear(ctx)
			installOperator(ctx, env.PreviousImage)
			DeferCleanup(installOperator, env.Image, NodeTimeout(3*time.Minute))
			cluster := fixture.Replace(ctx, "upgraded", partitions, func(s *v1alpha1.KVClusterSpec) { s.Access = nil })
			cluster.StartLoad(ctx)
			Expect(images(ctx, cluster)).To(HaveEach(env.PreviousImage))

			recorder.UnderLoad(ctx, cluster, "operator upgraded", framework.MaxPause, func() {
				mode := cluster.MustGet(ctx).Status.Access.Mode
				before := containerInstances(ctx, cluster)
				installOperator(ctx, env.Image)
				cluster.WaitReason(ctx, framework.ConfigApplied, v1alpha1.ConditionReady, "Complete")
				framework.Throughout(ctx, framework.NothingMoves, func(g Gomega) { g.Expect(containerInstances(ctx, cluster)).To(Equal(before)) })
				Expect(cluster.MustGet(ctx).Status.Access.Mode).To(Equal(mode), "a cluster without spec.access admits the same clients")
			})
			recorder.UnderLoad(ctx, cluster, "nodes upgraded", framework.MaxPause, func() {
				format := cluster.MustGet(ctx).Status.LogFormat
				raisesFormat := format < formats.Latest
				changeImage(ctx, cluster, env.Image, true, "Ready")
				if raisesFormat {
					cluster.WaitReason(ctx, framework.ConfigApplied, v1alpha1.ConditionUpgradePending, "FormatHeld")
				}
				// Nodes before 0.5.0 find each other only through DNS.
				Expect(cluster.UpdateSpec(ctx, defaultWarmUp)).To(Succeed())
				changeImage(ctx, cluster, env.PreviousImage, true, "Progressing=false")
				Expect(cluster.MustGet(ctx).Status.LogFormat).To(Equal(format))
				Expect(cluster.UpdateSpec(ctx, noWarmUp)).To(Succeed())
				changeImage(ctx, cluster, env.Image, true, "Ready")
				runMaintenance(ctx, cluster, "upgrade", "finalize")
				if raisesFormat {
					expectPreviousImageRefused(ctx, cluster)
				}
				cluster.WaitRebalanced(ctx, framework.Rebalanced)
				cluster.ExpectTopology(ctx)
				setAccess(ctx, cluster, v1alpha1.AccessOptional)
			})
			framework.Step("restart the load with the password")
			cluster.StopLoad(ctx)
			cluster.StartLoad(ctx)
			recorder.UnderLoad(ctx, cluster, "authentication required", framework.MaxPause, func() {
				setAccess(ctx, cluster, v1alpha1.AccessRequired)
			})
		}, SpecTimeout(15*time.Minute))
}

func expectPreviousImageRefused(ctx context.Context, cluster *framework.Cluster) {
	framework.Step("the old image is refused")
	before := containerInstances(ctx, cluster)
	Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = env.PreviousImage })).To(Succeed())
	cluster.WaitReason(ctx, framework.ConfigApplied, v1alpha1.ConditionStalled, "ImageTooOld")
	changeImage(ctx, cluster, env.Image, false, "Ready")
	Expect(containerInstances(ctx, cluster)).To(Equal(before))
}

// installOperator returns once no manager with another image is left.
func installOperator(ctx context.Context, image string) {
	framework.Step("install the operator %s", image)
	_, err := env.InstallOperator(ctx, image)
	Expect(err).NotTo(HaveOccurred())
	framework.Within(ctx, framework.OperatorInstalled, func(g Gomega) {
		g.Expect(env.ManagerPods(ctx)).To(HaveEach(HaveField("Spec.Containers", ConsistOf(HaveField("Image", image)))))
	})
	env.WaitForOperator(ctx)
}

// changeImage changes the image as the manual describes, and checks that the wait for the condition does not end early.
func changeImage(ctx context.Context, cluster *framework.Cluster, image string, holdFormat bool, condition string) {
	GinkgoHelper()
	framework.Step("change the image to %s and wait for %s", image, condition)
	patch := fmt.Sprintf(`{"spec": {"holdFormat": %t, "image": %q}}`, holdFormat, image)
	timeout := framework.NodeRestarted.Limit * time.Duration(cluster.MustGet(ctx).Spec.DesiredNodes())
	for _, args := range [][]string{
		{"patch", "--type", "merge", "--patch", patch},
		{"wait", "--for=condition=" + condition, "--timeout=" + timeout.String()},
	} {
		_, err := env.Kubectl(ctx, append(args, "--namespace", framework.Namespace, "kvcluster/"+cluster.Name)...)
		Expect(err).NotTo(HaveOccurred())
	}
	Expect(images(ctx, cluster)).To(HaveEach(image))
}

// helmWaitSpecs installs a chart with a KVCluster of its own. The release is deleted with the namespace.
func helmWaitSpecs() {
	It("makes helm --wait fail while it cannot start, and succeed once it serves", Label("helm"), func(ctx SpecContext) {
		fixture.Prepare(ctx)
		helm := func(args ...string) error {
			_, err := env.Helm(ctx, append(args, "--namespace", framework.Namespace)...)
			return err
		}
		chart, err := filepath.Abs("testdata/chart")
		Expect(err).NotTo(HaveOccurred())
		Expect(helm("install", "cache", chart, "--wait", "--timeout=5s", "--set=os=none")).To(MatchError(ContainSubstring("not ready")))
		Expect(helm("upgrade", "cache", chart, "--wait", "--timeout="+framework.PodReady.Limit.String(), "--set=os=linux")).To(Succeed())
		Expect(framework.NewCluster(env, "cache").MustGet(ctx).Status.ReadyNodes).To(BeEquivalentTo(1))
	}, SpecTimeout(6*time.Minute))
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
		recorder.UnderLoad(ctx, cluster, "deleted and recreated", framework.NoLimit, func() {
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

			framework.Step("recreate it")
			cluster.Apply(ctx, keptPartitions, framework.PlatformSettings)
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
