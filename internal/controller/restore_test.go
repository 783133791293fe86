package controller

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
)

func (b *testEnv) statefulSet(ctx context.Context) *appsv1.StatefulSet {
	GinkgoHelper()
	set := &appsv1.StatefulSet{}
	Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, set)).To(Succeed())
	return set
}

var _ = Describe("A restore", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) {
		b = newTestEnv(ctx)
		b.kube.withNodeState(func(k *fakeKube) {
			k.batchFormat, k.backups.settings = formats.RestoreSelection, map[string]cluster.Backups{}
		})
		Expect(api.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "bucket"}})).To(Succeed())
	})
	const place = `url: "s3://acme/shop", secretName: bucket`

	// backedUp adds a backup of an earlier KVCluster in this namespace.
	backedUp := func(id, name string) {
		spec := &v1alpha1.KVClusterSpec{
			Nodes: 2, ReplicationFactor: 2, Databases: v1alpha1.DatabasesWhole, Image: "from-the-bucket",
			Storage:   v1alpha1.StorageSpec{Size: resource.MustParse("20Gi")},
			Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("3Gi")}},
			Backup:    &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://moved"}, Log: &v1alpha1.BackupLogSpec{}},
		}
		b.kube.withBackups(func(p *fakeBackups) {
			p.settings[id] = cluster.Backups{Identity: cluster.Identity{Namespace: b.ns, Name: name}, Spec: objects.RecordedSettings(spec)}
			p.addComplete(id, "night")
		})
	}
	withSettings := func(ctx context.Context, spec, settings string) {
		c := parseCluster(b.ns, "demo", spec)
		c.SetAnnotations(map[string]string{objects.AnnotationRestoreSettings: settings})
		Expect(api.Create(ctx, c)).To(Succeed())
	}
	// restartsAfterStart counts the pods that were replaced after the cluster got its first map.
	restartsAfterStart := func(ctx context.Context) (n int) {
		Eventually(func() string { return b.get(ctx).Status.ClusterID }).ShouldNot(BeEmpty())
		pods := b.pods(ctx)
		b.waitConverged(ctx)
		// Force a pass that sees the finished restore and applies the template.
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.MaxConcurrentMoves++ })
		b.waitConverged(ctx)
		Expect(objects.RestoreMountsOf(b.statefulSet(ctx))).To(Equal(objects.BackupMounts{SecretName: "bucket", AwaitRestore: true}), "the template is unchanged")
		for name, uid := range b.pods(ctx) {
			if pods[name] != uid {
				n++
			}
		}
		return n
	}

	It("lists the clusters in a location without choosing one; a trial restore takes no backups", func(ctx context.Context) {
		backedUp("first", "shop")
		backedUp("second", "other")
		b.kube.withBackups(func(p *fakeBackups) { p.slow = 1 })
		withSettings(ctx, `{nodes: 1, replicationFactor: 1, partitions: 4, peerTLS: {mode: Disabled}, restore: {`+place+`}}`, "backup")
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True SeveralClusters")).To(ContainSubstring("set spec.restore.cluster"))
		Expect(b.get(ctx).Status.Restore.Candidates).To(HaveExactElements(
			And(HaveField("ClusterID", "second"), HaveField("Name", b.ns+"/other"), HaveField("Keys", int64(1234))),
			And(HaveField("ClusterID", "first"), HaveField("RestorableUntil", Not(BeNil())))))
		b.kube.withNodeState(func(k *fakeKube) { Expect(k.maps).To(BeEmpty(), "the cluster must not be bootstrapped") })

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Restore.Cluster = "shop" })
		Expect(restartsAfterStart(ctx)).To(BeZero())
		c := b.get(ctx)
		Expect(*c.Status.Restore).To(And(HaveField("Backup", "first/night"), HaveField("Cluster", b.ns+"/shop"), HaveField("Candidates", BeEmpty())))
		Expect(c.Spec.Backup).To(BeNil())
	})

	It("gives a replacement the settings of the original before it loads data", func(ctx context.Context) {
		b.allowDataLoss = true // empty volumes are replaced
		backedUp("first", "demo")
		withSettings(ctx, `{partitions: 4, restore: {`+place+`}}`, "nodes,replicationFactor,databases,resources,storage.size,backup")
		Expect(restartsAfterStart(ctx)).To(BeZero())
		c := b.get(ctx)
		Expect(c.Spec).To(And(HaveField("Nodes", int32(2)), HaveField("Databases", v1alpha1.DatabasesWhole), HaveField("Image", "")))
		Expect(*c.Spec.Backup).To(And(HaveField("URL", "s3://acme/shop"), HaveField("Log", Not(BeNil()))))
		Expect(c.Status.Restore.ChangedSettings).To(And(ContainElement("image"), Not(ContainElement("resources"))))
		Expect(b.pod(ctx, 0).Spec.Containers[0].Resources.Limits.Memory().String()).To(Equal("3Gi"))
		size, _ := claimTemplate(b.statefulSet(ctx))
		Expect(size.String()).To(Equal("20Gi"))
		Expect(b.events.allReasons()).NotTo(ContainElement("VolumeGrows"), "not every storage class supports volume expansion")
	})

	It("with StartEmpty starts empty only without a backup, and prefers retained volumes", func(ctx context.Context) {
		b.allowDataLoss = true
		const spec = `{nodes: 1, replicationFactor: 1, backup: {` + place + `}, restore: {` + place + `, ifNoBackup: StartEmpty}}`
		recreate := func(policy v1alpha1.RetentionPolicy) *v1alpha1.KVCluster {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.WhenDeleted = policy })
			Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
			b.waitDeleted(ctx)
			b.collectGarbage(ctx)
			Eventually(func() any { return b.pods(ctx) }).Should(BeEmpty())
			b.create(ctx, spec)
			return b.waitConverged(ctx)
		}
		backedUp("unrelated", "other")
		b.kube.withBackups(func(p *fakeBackups) {
			p.problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "no answer"}
		})
		b.create(ctx, spec)
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True BucketUnreachable")
		b.kube.withBackups(func(p *fakeBackups) { p.problem = nil })
		b.advanceClock(ctx, backupRetryInterval)
		first := b.waitConverged(ctx)
		Expect(first.Status.Restore).To(BeNil())
		Expect(b.events.allReasons()).To(ContainElement("NothingToRestore"))

		backedUp(first.Status.ClusterID, "demo")
		Expect(recreate(v1alpha1.Retain).Status.ClusterID).To(Equal(first.Status.ClusterID))
		Expect(recreate(v1alpha1.Delete).Status.Restore.Backup).To(Equal(first.Status.ClusterID + "/night"))
	})

	It("is suggested to a cluster that started empty beside earlier backups", func(ctx context.Context) {
		backedUp("first", "demo")
		b.create(ctx, `{nodes: 1, replicationFactor: 1, backup: {`+place+`}}`)
		b.waitConverged(ctx)
		b.advanceClock(ctx, backupPollInterval)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionEarlierBackups, "True EarlierBackupsFound")).To(ContainSubstring("first (" + b.ns + "/demo, 1234 keys"))
		Eventually(b.events.allWarnings).Should(ContainElement(HavePrefix("EarlierBackupsFound")))

		By("dismissing it, and preparing the manifest for the next time")
		pods := b.pods(ctx)
		Expect(api.Patch(ctx, b.get(ctx), client.RawPatch(types.MergePatchType, []byte(`{
			"metadata": {"annotations": {"ringkv.dev/ignore-earlier-backups": "true"}},
			"spec": {"restore": {"url": "s3://acme/shop", "secretName": "bucket", "ifNoBackup": "StartEmpty"}}}`)))).To(Succeed())
		Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionEarlierBackups)).To(Equal("missing"))
		Expect(objects.RestoreMountsOf(b.statefulSet(ctx))).To(BeZero())
		Expect(b.pods(ctx)).To(Equal(pods))
	})

	It("is not sent to nodes that would ignore the selected cluster", func(ctx context.Context) {
		b.kube.withNodeState(func(k *fakeKube) { k.batchFormat = 0 })
		backedUp("first", "shop")
		b.create(ctx, `{nodes: 1, replicationFactor: 1, restore: {`+place+`, cluster: shop}}`)
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ImageTooOld")
		Expect(b.events.allReasons()).NotTo(ContainElement("RestoreBegins"))
	})
})
