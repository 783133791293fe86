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

var managerKills = flag.Int("manager.kills", 6, "how often a manager is killed during scale events")

func operatorFailureSpecs() {
	It("works without its operator and moves no replicas when it returns", Label("operator"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "8 no operator for a minute", framework.MaxPause, func() {
			before := cluster.Placement(ctx)
			epoch := cluster.MustGet(ctx).Status.Epoch
			framework.Step("scale the manager to 0")
			env.ScaleOperator(ctx, 0)

			victim := busiestPod(ctx, cluster)
			framework.Step("delete the pod %s", victim.Name)
			gone := time.Now()
			Expect(env.Client.Delete(ctx, victim)).To(Succeed())
			cluster.WaitReplaced(ctx, framework.PodReady, victim)
			framework.Throughout(ctx, framework.Budget{Description: framework.OperatorOutage.Description, Limit: framework.OperatorOutage.Limit - time.Since(gone)}, func(g Gomega) {
				g.Expect(cluster.Placement(ctx)).To(Equal(before), "placement")
			})

			framework.Step("scale the manager to 2")
			env.ScaleOperator(ctx, 2)
			framework.Throughout(ctx, framework.NothingMoves, func(g Gomega) {
				g.Expect(cluster.Placement(ctx)).To(Equal(before), "placement")
			})
			cluster.WaitRebalanced(ctx, framework.PodReady)
			Expect(cluster.MustGet(ctx).Status.Epoch).To(Equal(epoch), "epoch")
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(8*time.Minute))

	It("converges when managers are killed at random points during scaling", Label("operator", "kill"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		seed := uint64(GinkgoRandomSeed())
		AddReportEntry("seed", fmt.Sprintf("%d (take it back with -ginkgo.seed=%d)", seed, seed))
		random := rand.New(rand.NewPCG(seed, 0))
		recorder.UnderLoad(ctx, cluster, fmt.Sprintf("8 manager killed %d times", *managerKills), framework.MaxPause, func() {
			monitor := cluster.StartMonitor(ctx, 3)
			for kill := range *managerKills {
				nodes := 4 - kill%2
				cluster.MustScale(ctx, nodes)
				moment := time.Duration(random.Int64N(int64(scaleDuration)))
				framework.Step("kill the manager %s into scale event %d", moment.Round(time.Millisecond), kill+1)
				framework.Wait(ctx, moment)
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
