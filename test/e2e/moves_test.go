package e2e

import (
	"context"

	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

// waitForMoves waits until another replica has been created, so that the caller's next step happens mid-rebalance.
func waitForMoves(ctx context.Context, cluster *framework.Cluster) {
	before, err := cluster.View(ctx)
	Expect(err).NotTo(HaveOccurred())
	framework.Within(ctx, framework.MovesBegin, func(g Gomega) {
		now, err := cluster.View(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(now.ReplicasCreated()).To(BeNumerically(">", before.ReplicasCreated()), "replicas created")
	})
}
