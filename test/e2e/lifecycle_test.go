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
	It("keeps every transfer, job and document through upgrades, new layouts, scaling, tiering, switchover and restore", Label("lifecycle"),
		func(ctx SpecContext) {
			if env.PreviousImage == "" {
				Skip("RINGKV_PREVIOUS_IMAGE is not set: `make e2e` builds it if the Git history is deep enough")
			}
			fixture.Clear(ctx)
			installOperator(ctx, env.PreviousImage)
			DeferCleanup(installOperator, env.Image, NodeTimeout(3*time.Minute))
			l := startLifecycle(ctx)
			defer l.disconnect()
			stopShop := l.shop.start(ctx)
			defer stopShop()
			l.take(ctx, l.createStandby, l.upgradeOperator, l.upgradeNodes, l.rollBack, l.upgradeNodes, l.finalize)

			l.searches = startSearches(ctx, l.options(ctx, l.primary, 0))
			defer l.searches.stop()
			l.take(ctx, l.formReplicaSets, l.addKeyGroups, l.scaleIn, l.enableEviction, l.enableTiering, l.scaleOut, l.scaleIn,
				l.drain, l.switchOver, l.restore)
			stopShop()
			l.searches.stop()
			Expect(l.searches.wrong).NotTo(HaveOccurred())
			l.primary.ExpectEqualReplicas(ctx)
			runMaintenance(ctx, l.standby, "standby", "verify", "--timeout", framework.Rebalanced.Limit.String())
		}, SpecTimeout(40*time.Minute))
}

// lifecycle is the state that the steps of the scenario share.
type lifecycle struct {
	shop             shop
	searches         *searches // nil until the upgrade is final
	primary, standby *framework.Cluster
	location         v1alpha1.BackupPlace
	tls              *tls.Config
	clients          []*redis.Client
	cache            *cacheWriter

	// The point in time to restore, the cluster that was the primary then, and its progress shortly before and after.
	point         metav1.Time
	source        string
	before, after lifecycleProgress
}

type lifecycleProgress struct {
	shop      shopProgress
	documents int
}

func startLifecycle(ctx context.Context) *lifecycle {
	env.EnsureNamespace(ctx)
	l := &lifecycle{primary: framework.NewCluster(env, "east"), location: env.StartStore(ctx), tls: createLifecycleSecret(ctx)}
	fixture.SetCluster(l.primary)
	fixture.MarkDirty()
	l.primary.Apply(ctx, partitions, func(s *v1alpha1.KVClusterSpec) {
		s.Service.Type, s.Storage.Size = corev1.ServiceTypeNodePort, resource.MustParse("4Gi")
		s.Resources.Limits[corev1.ResourceMemory] = *resource.NewQuantity(cachePodBytes, resource.BinarySI)
		s.TLS = &v1alpha1.TLSSpec{SecretName: lifecycleSecret, Plain: v1alpha1.PlainRefused}
		s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessRequired, SecretName: lifecycleSecret}
		s.Backup = &v1alpha1.BackupSpec{BackupPlace: l.location, Log: &v1alpha1.BackupLogSpec{Every: metav1.Duration{Duration: 2 * time.Second}}}
	})
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	l.primary.MustScale(ctx, 6) // operators before 0.5.0 spread the first three pods only if they are created before the others
	l.primary.WaitRebalanced(ctx, framework.Rebalanced)
	Expect(images(ctx, l.primary)).To(HaveEach(env.PreviousImage))
	l.shop.use(l.connect(ctx, l.primary, 0))
	l.cache = &cacheWriter{cache: l.connect(ctx, l.primary, cacheDatabase), jobs: l.connect(ctx, l.primary, 0)}
	return l
}

// take runs the steps, and checks the application and both clusters after each.
func (l *lifecycle) take(ctx context.Context, steps ...func(context.Context)) {
	GinkgoHelper()
	for _, step := range steps {
		step(ctx)
		l.expectHealthy(ctx)
		runMaintenance(ctx, l.standby, "standby", "wait", "--timeout", framework.Rebalanced.Limit.String())
		expectOnlyKills(ctx, l.primary, nil)
		expectOnlyKills(ctx, l.standby, nil)
	}
}

func (l *lifecycle) expectHealthy(ctx context.Context) lifecycleProgress {
	GinkgoHelper()
	progress := lifecycleProgress{shop: l.shop.expectHealthy(ctx)}
	if l.searches != nil {
		progress.documents = l.searches.expectHealthy(ctx)
	}
	return progress
}

// updateBoth changes the spec of both clusters, the standby first, and waits for each.
func (l *lifecycle) updateBoth(ctx context.Context, edit func(*v1alpha1.KVClusterSpec)) {
	GinkgoHelper()
	for _, cluster := range []*framework.Cluster{l.standby, l.primary} {
		Expect(cluster.UpdateSpec(ctx, edit)).To(Succeed())
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
	}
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

func (l *lifecycle) options(ctx context.Context, cluster *framework.Cluster, database int) redis.Options {
	return redis.Options{
		Addr: cluster.ExposeNodePorts(ctx, 0).TLS(), TLSConfig: l.tls, Password: lifecyclePassword, DB: database, MaxRetries: -1,
	}
}

func (l *lifecycle) connect(ctx context.Context, cluster *framework.Cluster, database int) *redis.Client {
	client := redis.NewClient(new(l.options(ctx, cluster, database)))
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
