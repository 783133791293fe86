package e2e

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/test/e2e/framework"
	"github.com/ringkv/ringkv/test/exposure/probe"
)

// exposureSpecs is the part of test/exposure that needs Kubernetes.
func exposureSpecs() {
	It("serves no unauthenticated client if its spec has only nodes and replicationFactor", Label("exposure"), func(ctx SpecContext) {
		fixture.Empty(ctx)
		cluster := framework.NewCluster(env, "smallest")
		cluster.ApplySmallest(ctx, 3, 3)
		cluster.WaitAvailable(ctx, framework.Rebalanced)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		runMaintenance(ctx, cluster, "put", "secret", "value")

		addresses := cluster.ListeningAddresses(ctx)
		framework.Step("try %v", addresses)
		Expect(addresses).To(ContainElements(HaveSuffix(":6379"), HaveSuffix(":7000"), HaveSuffix(":8080")))
		Expect(env.Probe(ctx, addresses)).To(And(HaveLen(len(addresses)), HaveEach(Equal(probe.Result{Responds: true}))))
	}, SpecTimeout(8*time.Minute))
}
