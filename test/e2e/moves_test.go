package e2e

import (
	"context"

	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

// scaleUntilMoving scales the cluster and waits until another replica has been created, so that the caller's next step happens
// mid-rebalance. It counts the replicas first, because the moves may start before kubectl returns.
func scaleUntilMoving(ctx context.Context, cluster *framework.Cluster, nodes int) {
	before, err := cluster.View(ctx)
	Expect(err).NotTo(HaveOccurred())
	cluster.MustScale(ctx, nodes)
	framework.Within(ctx, framework.MovesBegin, func(g Gomega) {
		now, err := cluster.View(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(now.ReplicasCreated()).To(BeNumerically(">", before.ReplicasCreated()), "replicas created")
	})
}
