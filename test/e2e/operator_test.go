package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

var managerKills = flag.Int("manager.kills", 2, "number of scale events during which the manager is killed")

func operatorFailureSpecs() {
	It("works without its operator, and neither moves replicas nor restarts nodes when a newer one returns",
		Label("operator", "upgrade"), func(ctx SpecContext) {
			cluster := fixture.Ready(ctx)
			// Retag the same image. The operator treats it as a new version with a new default node image.
			next := env.Image + "-next"
			Expect(env.TagImage(ctx, next)).To(Succeed())
			recorder.UnderLoad(ctx, cluster, "operator down, then upgraded", framework.MaxPause, func() {
				before := cluster.Placement(ctx)
				epoch := cluster.MustGet(ctx).Status.Epoch
				framework.Step("scale the manager to 0")
				env.ScaleOperator(ctx, 0)

				victim := busiestPod(ctx, cluster)
				framework.Step("delete the pod %s", victim.Name)
				gone := time.Now()
				Expect(env.Client.Delete(ctx, victim)).To(Succeed())
				cluster.WaitReplaced(ctx, framework.PodReady, victim)
				instances := containerInstances(ctx, cluster)
				unchanged := func(g Gomega) {
					g.Expect(cluster.Placement(ctx)).To(Equal(before), "placement")
					g.Expect(containerInstances(ctx, cluster)).To(Equal(instances), "container instances")
				}

				framework.Step("helm upgrade to %s, with the manager still at 0", next)
				_, err := env.InstallOperator(ctx, next, "replicas=0")
				Expect(err).NotTo(HaveOccurred())
				outage := framework.OperatorOutage
				outage.Limit = max(outage.Limit-time.Since(gone), time.Second)
				framework.Throughout(ctx, outage, unchanged)

				framework.Step("scale the manager to 2")
				env.ScaleOperator(ctx, 2)
				Expect(env.ManagerPods(ctx)).To(HaveEach(HaveField("Spec.Containers", ConsistOf(HaveField("Image", next)))))
				framework.Throughout(ctx, framework.NothingMoves, unchanged)
				cluster.WaitRebalanced(ctx, framework.PodReady)
				Expect(cluster.MustGet(ctx).Status.Epoch).To(Equal(epoch), "epoch")
				cluster.ExpectTopology(ctx)
			})
		}, SpecTimeout(8*time.Minute))

	It("converges when managers are killed at random points during scaling", Label("operator", "kill"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		keepPartitions(ctx, cluster)
		seed := uint64(GinkgoRandomSeed())
		AddReportEntry("seed", fmt.Sprintf("%d (repeat with -ginkgo.seed=%d)", seed, seed))
		random := rand.New(rand.NewPCG(seed, 0))
		recorder.UnderLoad(ctx, cluster, fmt.Sprintf("manager killed %d times", *managerKills), framework.MaxPause, func() {
			monitor := cluster.StartMonitor(ctx, 3)
			for kill := range *managerKills {
				nodes := 4 - kill%2
				cluster.MustScale(ctx, nodes)
				instant := time.Duration(random.Int64N(int64(scaleDuration)))
				framework.Step("kill the manager %s into scale event %d", instant.Round(time.Millisecond), kill+1)
				framework.Wait(ctx, instant)
				killed, err := env.KillLeader(ctx)
				Expect(err).NotTo(HaveOccurred())
				Expect(killed).NotTo(BeEmpty(), "the leading manager")
				cluster.WaitRebalanced(ctx, framework.Rebalanced)
				cluster.ExpectTopology(ctx)
				env.WaitForOperator(ctx)
			}
			cluster.MustScale(ctx, 3) // restore the size that the next scenario expects
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			monitor.Stop()
		})
	}, SpecTimeout(20*time.Minute))
}

// scaleDuration is roughly how long it takes to add or remove one node. Managers are killed at a random time within it.
const scaleDuration = 12 * time.Second
