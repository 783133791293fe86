package e2e

import (
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

func replicationSpecs() {
	It("changes its replication factor while it serves", Label("replication"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		keepPartitions(ctx, cluster)
		from := 3
		for _, to := range []int{1, 3, 2, 3} {
			recorder.UnderLoad(ctx, cluster, fmt.Sprintf("replicationFactor %d -> %d", from, to), framework.MaxPause, func() {
				monitor := cluster.StartMonitor(ctx, min(from, to))
				framework.Step("replicationFactor: %d", to)
				Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = int32(to) })).To(Succeed())
				cluster.WaitRebalanced(ctx, framework.Rebalanced)
				Expect(monitor.Stop()).To(BeEmpty(), "removed pods")
				cluster.ExpectTopology(ctx)
			})
			from = to
		}
	}, SpecTimeout(10*time.Minute))
}
