package e2e

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// maxMoveRatio bounds the replicas moved by a scale event, relative to the minimum (invariant I5).
const maxMoveRatio = 1.05

func scaleSpecs() {
	It("scales from 3 to 5 nodes and back with minimal data movement", Label("scale"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "scale 3 -> 5", framework.MaxPause, func() {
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
		keepPartitions(ctx, cluster)
		recorder.UnderLoad(ctx, cluster, "scale 5 -> 3", framework.MaxPause, func() {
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
			expectThreeClaims(ctx, cluster)
		})
		recorder.UnderLoad(ctx, cluster, fmt.Sprintf("merge %d partitions into 1", keptPartitions), framework.MaxPause, func() {
			framework.Step("remove spec.partitions")
			Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Partitions = 0 })).To(Succeed())
			framework.Within(ctx, framework.Merged, func(g Gomega) {
				g.Expect(cluster.MustView(ctx).Partitions()).To(Equal(1), "partitions")
			})
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(12*time.Minute))

	It("reverses scaling while moves are in progress", Label("scale", "mind"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		keepPartitions(ctx, cluster)
		recorder.UnderLoad(ctx, cluster, "scale 3 -> 5 -> 4 -> 3", framework.MaxPause, func() {
			monitor := cluster.StartMonitor(ctx, 3)
			scaleUntilMoving(ctx, cluster, 5)
			scaleUntilMoving(ctx, cluster, 4)
			cluster.MustScale(ctx, 3)
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			monitor.Stop()
			cluster.ExpectTopology(ctx)
			expectThreeClaims(ctx, cluster)
		})
	}, SpecTimeout(8*time.Minute))
}

// keptPartitions is enough partitions for a scale event to take several rounds of moves.
const keptPartitions = 32

// keepPartitions sets spec.partitions, so that no merge changes the topology while this or a later scenario checks it.
func keepPartitions(ctx context.Context, cluster *framework.Cluster) {
	GinkgoHelper()
	Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Partitions = keptPartitions })).To(Succeed())
	framework.Within(ctx, framework.Rebalanced, func(g Gomega) {
		g.Expect(cluster.MustView(ctx).Partitions()).To(BeNumerically(">=", keptPartitions), "partitions")
	})
	cluster.WaitRebalanced(ctx, framework.Rebalanced)
}

// expectThreeClaims waits until the volume claims of removed nodes are gone.
func expectThreeClaims(ctx context.Context, cluster *framework.Cluster) {
	GinkgoHelper()
	framework.Within(ctx, framework.Deleted, func(g Gomega) {
		claims, err := cluster.Claims(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(claims).To(And(HaveLen(3), HaveKey(cluster.PodName(0)), HaveKey(cluster.PodName(1)), HaveKey(cluster.PodName(2))))
	})
}
