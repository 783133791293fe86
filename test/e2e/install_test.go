package e2e

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

// installSpecs follows a new user's first steps: helm install, apply, SET and GET.
func installSpecs() {
	It("is Available a minute after it was applied, and serves through its Service", Label("install"), func(ctx SpecContext) {
		framework.Step("helm install")
		out, err := env.InstallOperator(ctx, env.Image)
		Expect(err).NotTo(HaveOccurred())
		Expect(out).To(ContainSubstring("kubectl"), "the notes show the next command")
		env.WaitForOperator(ctx)

		framework.Step("apply a KVCluster of 3 nodes")
		env.EnsureNamespace(ctx)
		cluster := framework.NewCluster(env, "demo")
		cluster.Apply(ctx, 0, framework.PlatformSettings)
		cluster.WaitAvailable(ctx, framework.FirstAvailable)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		cluster.ExpectTopology(ctx)
		Expect(cluster.MustView(ctx).Partitions()).To(Equal(1), "a single partition, so every node has every key")

		Expect(cluster.MustGet(ctx).Status.Selector).NotTo(BeEmpty(), "autoscalers need the selector to find the pods")

		framework.Step("SET and GET through the Service")
		address, stop, err := env.PortForward(ctx, "service/"+cluster.Name, 6379)
		Expect(err).NotTo(HaveOccurred())
		defer stop()
		client := redis.NewClient(&redis.Options{Addr: address})
		defer client.Close()
		Expect(client.Set(ctx, "greeting", "hello", 0).Err()).To(Succeed())
		Expect(client.Get(ctx, "greeting").Result()).To(Equal("hello"))
		Expect(client.Del(ctx, "greeting").Result()).To(BeEquivalentTo(1))

		cluster.StartLoad(ctx)
		fixture.SetCluster(cluster)
	}, SpecTimeout(6*time.Minute))
}
