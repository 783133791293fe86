package e2e

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

func idleSpecs() {
	It("causes no API writes once it has converged", Label("rest"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		env.WaitSettled(ctx)
		recorder.UnderLoad(ctx, cluster, "11 at rest for a minute", framework.MaxPause, func() {
			changes := cluster.RecordChanges(ctx)
			versions, err := env.Versions(ctx)
			Expect(err).NotTo(HaveOccurred())
			writes, err := env.Writes(ctx)
			Expect(err).NotTo(HaveOccurred())
			framework.Wait(ctx, framework.IdleWindow.Limit)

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
