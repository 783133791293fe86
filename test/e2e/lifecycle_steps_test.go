package e2e

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/test/catalog"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

func (l *lifecycle) createStandby(ctx context.Context) {
	framework.Step("create a standby")
	l.standby = l.applyCopy(ctx, "west", func(s *v1alpha1.KVClusterSpec) {
		s.Nodes, s.Follow = 3, &v1alpha1.FollowSpec{URL: l.location.URL, Endpoint: l.location.Endpoint, SecretName: l.location.SecretName}
	})
	expectRole(ctx, framework.Namespace, l.standby.Name, "Standby", 1, "Following")
	Expect(images(ctx, l.standby)).To(HaveEach(env.PreviousImage))
	fixture.SetCluster(l.primary)
}

func (l *lifecycle) upgradeOperator(ctx context.Context) {
	createBackup(ctx, l.primary, "before-upgrade", framework.BackupComplete)
	installOperator(ctx, env.Image)
}

// upgradeNodes holds the format.
func (l *lifecycle) upgradeNodes(ctx context.Context) {
	for _, cluster := range []*framework.Cluster{l.standby, l.primary} {
		format := cluster.MustGet(ctx).Status.LogFormat
		changeImage(ctx, cluster, env.Image, true, "Ready")
		Expect(cluster.MustGet(ctx).Status.LogFormat).To(Equal(format), "log format of %s", cluster.Name)
	}
}

// rollBack lets the pods warm up, because nodes before 0.5.0 find each other only through DNS.
func (l *lifecycle) rollBack(ctx context.Context) {
	for _, cluster := range []*framework.Cluster{l.primary, l.standby} {
		Expect(cluster.UpdateSpec(ctx, defaultWarmUp)).To(Succeed())
		changeImage(ctx, cluster, env.PreviousImage, true, "Progressing=false")
		Expect(cluster.UpdateSpec(ctx, noWarmUp)).To(Succeed())
	}
}

func (l *lifecycle) finalize(ctx context.Context) {
	for _, cluster := range []*framework.Cluster{l.standby, l.primary} {
		runMaintenance(ctx, cluster, "upgrade", "finalize")
		framework.Within(ctx, framework.ConfigApplied, func(g Gomega) {
			g.Expect(cluster.MustGet(ctx).Status.LogFormat).To(BeEquivalentTo(formats.Latest), "log format of %s", cluster.Name)
		})
	}
}

func (l *lifecycle) formReplicaSets(ctx context.Context) {
	Expect(l.primary.MustView(ctx).Partitions()).To(BeNumerically(">=", partitions), "partitions")
	for _, cluster := range []*framework.Cluster{l.standby, l.primary} {
		runMaintenance(ctx, cluster, "rebalance", "--goal", string(v1alpha1.GoalFewestPartitions), "--no-wait")
	}
	l.expectPartitions(ctx, 2)
}

// expectPartitions waits until both clusters have settled with the given number of partitions.
func (l *lifecycle) expectPartitions(ctx context.Context, want int) {
	GinkgoHelper()
	for _, cluster := range []*framework.Cluster{l.primary, l.standby} {
		framework.Within(ctx, framework.LayoutChanged, func(g Gomega) {
			view, err := cluster.View(ctx)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(view.Partitions()).To(Equal(want), "partitions of %s", cluster.Name)
		})
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
	}
}

// addKeyGroups moves keys that the transfers and the searches are using.
func (l *lifecycle) addKeyGroups(ctx context.Context) {
	framework.Step("set spec.keyGroups")
	rules := []string{"account:", catalog.Prefix}
	Expect(l.primary.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.KeyGroups = rules })).To(Succeed())
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	Expect(l.primary.MustGet(ctx).Status.KeyGroups).To(ConsistOf(rules))
}

func (l *lifecycle) scaleIn(ctx context.Context) {
	l.primary.MustScale(ctx, 3)
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
}

func (l *lifecycle) enableEviction(ctx context.Context) {
	framework.Step("set spec.eviction")
	l.updateBoth(ctx, func(s *v1alpha1.KVClusterSpec) {
		s.Eviction = &v1alpha1.EvictionSpec{Databases: []v1alpha1.DatabaseEviction{{Number: cacheDatabase, Policy: "allkeys-lfu"}}}
	})
	l.cache.fill(ctx, 2)
	Expect(l.cache.cache.DBSize(ctx).Result()).To(BeNumerically("<", cacheBytes/cacheValueBytes), "cached keys")
}

func (l *lifecycle) enableTiering(ctx context.Context) {
	framework.Step("set spec.storage.tiering")
	l.updateBoth(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Tiering = true })
	expectTiering(ctx, l.standby, 0)
	expectTiering(ctx, l.primary, 0)
	l.cache.fill(ctx, 1)
	expectTiering(ctx, l.primary, cacheBytes/2)
}

// scaleOut also chooses the point in time, so that the restore has to replay all earlier steps.
func (l *lifecycle) scaleOut(ctx context.Context) {
	l.primary.MustScale(ctx, 6)
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	l.source, l.before = l.primary.Name, l.expectHealthy(ctx)
	l.point = metav1.NewTime(time.Now().Add(2 * time.Second).Truncate(time.Second))
	framework.Wait(ctx, time.Until(l.point.Time))
	l.after = l.expectHealthy(ctx)
}

func (l *lifecycle) drain(ctx context.Context) {
	DeferCleanup(func(ctx SpecContext) { env.Uncordon(ctx) }, NodeTimeout(time.Minute))
	worker := busiestPod(ctx, l.primary).Spec.NodeName
	framework.Step("kubectl drain %s", worker)
	Expect(env.Drain(ctx, worker, framework.Drained.Limit)).Error().NotTo(HaveOccurred())
	l.expectHealthy(ctx)
	env.Uncordon(ctx)
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	l.standby.WaitRebalanced(ctx, framework.Rebalanced)
}

func (l *lifecycle) switchOver(ctx context.Context) {
	runMaintenance(ctx, l.standby, "standby", "switchover")
	l.primary, l.standby = l.standby, l.primary
	fixture.SetCluster(l.primary)
	l.shop.use(l.connect(ctx, l.primary, 0))
	l.searches.catalog.Connect(l.options(ctx, l.primary, 0))
	expectRole(ctx, framework.Namespace, l.standby.Name, "Standby", 2, "Following")
}

func (l *lifecycle) restore(ctx context.Context) {
	framework.Step("restore %s as of %s", l.source, l.point)
	restored := l.applyCopy(ctx, "restored", func(s *v1alpha1.KVClusterSpec) {
		s.Nodes, s.ReplicationFactor, s.Backup, s.Follow, s.Promote = 1, 1, nil, nil, nil
		s.Restore = &v1alpha1.RestoreSpec{BackupPlace: l.location, Cluster: l.source, Time: &l.point}
	})
	progress := auditShop(ctx, l.connect(ctx, restored, 0))
	progress.expectAtLeast(l.before.shop)
	l.after.shop.expectAtLeast(progress)
	Expect(catalog.Count(ctx, l.options(ctx, restored, 0))).To(
		And(BeNumerically(">=", l.before.documents), BeNumerically("<=", l.after.documents)), "documents in the restored index")
	cached, err := l.connect(ctx, l.primary, cacheDatabase).DBSize(ctx).Result()
	Expect(err).NotTo(HaveOccurred())
	Expect(cached).To(BeNumerically(">", cacheBytes/cacheValueBytes), "with tiering, the cache exceeds the memory limit")
	Expect(l.connect(ctx, restored, cacheDatabase).DBSize(ctx).Result()).To(Equal(cached))
	expectOnlyKills(ctx, restored, nil)
}
