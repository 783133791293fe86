package e2e

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

func idleSpecs() {
	It("causes no API writes once it has converged", Label("idle", "rest"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		env.WaitSettled(ctx)
		recorder.UnderLoad(ctx, cluster, "idle for a minute", framework.MaxPause, func() {
			changes := cluster.RecordChanges(ctx)
			versions, err := env.Versions(ctx)
			Expect(err).NotTo(HaveOccurred())
			writes, err := env.Writes(ctx)
			Expect(err).NotTo(HaveOccurred())
			framework.Throughout(ctx, framework.IdleWindow, func(g Gomega) {
				c, err := cluster.Get(ctx)
				g.Expect(err).NotTo(HaveOccurred())
				g.Expect(c.Status.ReadyNodes).To(BeEquivalentTo(3))
			})

			after, err := env.Writes(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(changes.Stop()).To(BeEmpty(), "changes to the KVCluster")
			Expect(framework.Changes(writes, after)).To(BeEmpty(), "API write requests in %s", framework.IdleWindow.Limit)
			now, err := env.Versions(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(framework.Changes(versions, now)).To(BeEmpty(), "objects that changed in %s", framework.IdleWindow.Limit)
		})
	}, SpecTimeout(7*time.Minute))
}
