package e2e

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

// maxMoveRatio bounds the replicas moved by a scale event, relative to the minimum (invariant I5).
const maxMoveRatio = 1.05

func scaleSpecs() {
	It("scales from 3 to 5 nodes and back with minimal data movement", Label("scale"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "2 scale 3 -> 5", framework.MaxPause, func() {
			before := cluster.MustView(ctx)
			monitor := cluster.StartMonitor(ctx, 3)
			cluster.MustScale(ctx, 5)
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			Expect(monitor.Stop()).To(BeEmpty(), "removed pods")
			cluster.ExpectTopology(ctx)

			after := cluster.MustView(ctx)
			needed := after.VoterCount(cluster.PodName(3)) + after.VoterCount(cluster.PodName(4))
			Expect(needed).NotTo(BeZero())
			Expect(float64(after.ReplicasCreated()-before.ReplicasCreated())).To(BeNumerically("<=", maxMoveRatio*float64(needed)),
				"replicas moved, given that the new nodes hold %d", needed)
		})
		recorder.UnderLoad(ctx, cluster, "2 scale 5 -> 3", framework.MaxPause, func() {
			before := cluster.MustView(ctx)
			needed := before.VoterCount(cluster.PodName(3)) + before.VoterCount(cluster.PodName(4))
			monitor := cluster.StartMonitor(ctx, 3)
			cluster.MustScale(ctx, 3)
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			Expect(monitor.Stop()).To(HaveLen(2), "removed pods")
			cluster.ExpectTopology(ctx)

			after := cluster.MustView(ctx)
			Expect(float64(after.ReplicasCreated()-before.ReplicasCreated())).To(BeNumerically("<=", maxMoveRatio*float64(needed)),
				"replicas moved, given that the removed nodes held %d", needed)
			framework.Within(ctx, framework.Deleted, func(g Gomega) {
				claims, err := cluster.Claims(ctx)
				g.Expect(err).NotTo(HaveOccurred())
				g.Expect(claims).To(And(HaveLen(3), HaveKey(cluster.PodName(0)), HaveKey(cluster.PodName(1)), HaveKey(cluster.PodName(2))))
			})
		})
	}, SpecTimeout(10*time.Minute))

	It("reverses scaling while moves are in progress", Label("scale", "mind"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "3 scale 3 -> 5 -> 4 -> 3", framework.MaxPause, func() {
			monitor := cluster.StartMonitor(ctx, 3)
			cluster.MustScale(ctx, 5)
			waitForMoves(ctx, cluster)
			cluster.MustScale(ctx, 4)
			waitForMoves(ctx, cluster)
			cluster.MustScale(ctx, 3)
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			monitor.Stop()
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(8*time.Minute))
}
