package e2e

import (
	"context"
	"crypto/tls"
	"os"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

const (
	cacheDatabase = 1
	// lifecycleSecret has the certificate and the password of all clusters in the scenario.
	lifecycleSecret   = "lifecycle"
	lifecyclePassword = "a-password-for-all-clusters"
	lifecycleHost     = "shop.example"
)

// lifecycleSpecs takes one application through all major features and operations. It creates its own KVClusters.
func lifecycleSpecs() {
	It("keeps every transfer and job through upgrade, eviction, tiering, scaling, drain, switchover and restore", Label("lifecycle"),
		func(ctx SpecContext) {
			if env.PreviousImage == "" {
				Skip("RINGKV_PREVIOUS_IMAGE is not set: `make e2e` builds it if the Git history is deep enough")
			}
			fixture.Clear(ctx)
			installOperator(ctx, env.PreviousImage)
			DeferCleanup(installOperator, env.Image, NodeTimeout(3*time.Minute))
			l := startLifecycle(ctx)
			defer l.disconnect()
			stop := l.shop.start(ctx)
			defer stop()
			l.shop.expectHealthy(ctx)
			for _, step := range []func(context.Context){l.upgrade, l.enableEviction, l.enableTiering, l.scale, l.drain, l.switchOver, l.restore} {
				step(ctx)
				l.shop.expectHealthy(ctx)
				expectOnlyKills(ctx, l.primary, nil)
			}
			stop()
			l.primary.ExpectEqualReplicas(ctx)
		}, SpecTimeout(25*time.Minute))
}

// lifecycle is the state that the steps of the scenario share.
type lifecycle struct {
	shop     shop
	primary  *framework.Cluster
	location v1alpha1.BackupPlace
	tls      *tls.Config
	clients  []*redis.Client
	cache    *cacheWriter

	// The point in time to restore, the cluster that was the primary then, and its progress shortly before and after.
	point         metav1.Time
	source        string
	before, after shopProgress
}

func startLifecycle(ctx context.Context) *lifecycle {
	env.EnsureNamespace(ctx)
	l := &lifecycle{primary: framework.NewCluster(env, "east"), location: env.StartStore(ctx), tls: createLifecycleSecret(ctx)}
	fixture.SetCluster(l.primary)
	fixture.MarkDirty()
	l.primary.Apply(ctx, 0, func(s *v1alpha1.KVClusterSpec) {
		s.Service.Type, s.Storage.Size = corev1.ServiceTypeNodePort, resource.MustParse("4Gi")
		s.Resources.Limits[corev1.ResourceMemory] = *resource.NewQuantity(cachePodBytes, resource.BinarySI)
		s.TLS = &v1alpha1.TLSSpec{SecretName: lifecycleSecret, Plain: v1alpha1.PlainRefused}
		s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessRequired, SecretName: lifecycleSecret}
		s.Backup = &v1alpha1.BackupSpec{BackupPlace: l.location, Log: &v1alpha1.BackupLogSpec{Every: metav1.Duration{Duration: 2 * time.Second}}}
	})
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	Expect(images(ctx, l.primary)).To(HaveEach(env.PreviousImage))
	l.shop.use(l.connect(ctx, l.primary, 0))
	l.cache = &cacheWriter{cache: l.connect(ctx, l.primary, cacheDatabase), jobs: l.connect(ctx, l.primary, 0)}
	return l
}

// createLifecycleSecret returns the configuration of a client that trusts the Secret's certificate.
func createLifecycleSecret(ctx context.Context) *tls.Config {
	authority, err := certtest.NewAuthority()
	Expect(err).NotTo(HaveOccurred())
	files, err := authority.Write(GinkgoT().TempDir(), "shop", lifecycleHost)
	Expect(err).NotTo(HaveOccurred())
	data := map[string][]byte{"password": []byte(lifecyclePassword)}
	for key, name := range map[string]string{"tls.crt": files.Cert, "tls.key": files.Key} {
		data[key], err = os.ReadFile(name)
		Expect(err).NotTo(HaveOccurred())
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: framework.Namespace, Name: lifecycleSecret}, Data: data}
	Expect(env.Client.Create(ctx, secret)).To(Succeed())
	return &tls.Config{RootCAs: authority.Pool(), ServerName: lifecycleHost}
}

func (l *lifecycle) connect(ctx context.Context, cluster *framework.Cluster, database int) *redis.Client {
	client := redis.NewClient(&redis.Options{
		Addr: cluster.ExposeNodePorts(ctx, 0).TLS(), TLSConfig: l.tls, Password: lifecyclePassword, DB: database, MaxRetries: -1,
	})
	l.clients = append(l.clients, client)
	return client
}

func (l *lifecycle) disconnect() {
	for _, client := range l.clients {
		_ = client.Close() // TLS reports an error for idle connections to pods that are gone
	}
}

// applyCopy creates a KVCluster with the primary's spec, modified by edit.
func (l *lifecycle) applyCopy(ctx context.Context, name string, edit func(*v1alpha1.KVClusterSpec)) *framework.Cluster {
	cluster := framework.NewCluster(env, name)
	cluster.Apply(ctx, 0, func(s *v1alpha1.KVClusterSpec) { *s = l.primary.MustGet(ctx).Spec }, edit)
	fixture.SetCluster(cluster)
	fixture.MarkDirty()
	cluster.WaitRebalanced(ctx, framework.Rebalanced)
	return cluster
}

func (l *lifecycle) upgrade(ctx context.Context) {
	createBackup(ctx, l.primary, "before-upgrade", framework.BackupComplete)
	installOperator(ctx, env.Image)
	changeImage(ctx, l.primary, env.Image, false, "Ready")
}

func (l *lifecycle) enableEviction(ctx context.Context) {
	framework.Step("set spec.eviction")
	Expect(l.primary.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
		s.Eviction = &v1alpha1.EvictionSpec{Databases: []v1alpha1.DatabaseEviction{{Number: cacheDatabase, Policy: "allkeys-lfu"}}}
	})).To(Succeed())
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	l.cache.fill(ctx, 2)
	Expect(l.cache.cache.DBSize(ctx).Result()).To(BeNumerically("<", cacheBytes/cacheValueBytes), "cached keys")
}

func (l *lifecycle) enableTiering(ctx context.Context) {
	framework.Step("set spec.storage.tiering")
	Expect(l.primary.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Tiering = true })).To(Succeed())
	expectTiering(ctx, l.primary, 0)
	l.cache.fill(ctx, 1)
	expectTiering(ctx, l.primary, cacheBytes/2)
}

// scale also chooses the point in time, so that the restore has to replay the upgrade, the evictions and the splits.
func (l *lifecycle) scale(ctx context.Context) {
	l.primary.MustScale(ctx, 6)
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	expectOnlyKills(ctx, l.primary, nil)

	l.source, l.before = l.primary.Name, l.shop.expectHealthy(ctx)
	l.point = metav1.NewTime(time.Now().Add(2 * time.Second).Truncate(time.Second))
	framework.Wait(ctx, time.Until(l.point.Time))
	l.after = l.shop.expectHealthy(ctx)

	l.primary.MustScale(ctx, 3)
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
}

func (l *lifecycle) drain(ctx context.Context) {
	DeferCleanup(func(ctx SpecContext) { env.Uncordon(ctx) }, NodeTimeout(time.Minute))
	worker := busiestPod(ctx, l.primary).Spec.NodeName
	framework.Step("kubectl drain %s", worker)
	Expect(env.Drain(ctx, worker, framework.Drained.Limit)).Error().NotTo(HaveOccurred())
	l.shop.expectHealthy(ctx)
	env.Uncordon(ctx)
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
}

func (l *lifecycle) switchOver(ctx context.Context) {
	framework.Step("create a standby")
	standby := l.applyCopy(ctx, "west", func(s *v1alpha1.KVClusterSpec) {
		s.Follow = &v1alpha1.FollowSpec{URL: l.location.URL, Endpoint: l.location.Endpoint, SecretName: l.location.SecretName}
	})
	expectRole(ctx, framework.Namespace, standby.Name, "Standby", 1, "Following")
	runMaintenance(ctx, standby, "standby", "switchover")
	l.shop.use(l.connect(ctx, standby, 0))
	expectRole(ctx, framework.Namespace, l.primary.Name, "Standby", 2, "Following")
	expectOnlyKills(ctx, l.primary, nil)
	l.primary = standby
}

func (l *lifecycle) restore(ctx context.Context) {
	framework.Step("restore %s as of %s", l.source, l.point)
	restored := l.applyCopy(ctx, "restored", func(s *v1alpha1.KVClusterSpec) {
		s.Nodes, s.ReplicationFactor, s.Backup, s.Follow, s.Promote = 1, 1, nil, nil, nil
		s.Restore = &v1alpha1.RestoreSpec{BackupPlace: l.location, Cluster: l.source, Time: &l.point}
	})
	progress := auditShop(ctx, l.connect(ctx, restored, 0))
	progress.expectAtLeast(l.before)
	l.after.expectAtLeast(progress)
	cached, err := l.connect(ctx, l.primary, cacheDatabase).DBSize(ctx).Result()
	Expect(err).NotTo(HaveOccurred())
	Expect(cached).To(BeNumerically(">", cacheBytes/cacheValueBytes), "with tiering, the cache exceeds the memory limit")
	Expect(l.connect(ctx, restored, cacheDatabase).DBSize(ctx).Result()).To(Equal(cached))
	expectOnlyKills(ctx, restored, nil)
}
