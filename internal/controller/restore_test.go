package controller

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func (e *testEnv) statefulSet(ctx context.Context) *appsv1.StatefulSet {
	e.t.Helper()
	set := &appsv1.StatefulSet{}
	e.Expect(api.Get(ctx, e.key("demo"), set)).To(Succeed())
	return set
}

// newRestoreEnv returns a testEnv whose nodes can select a cluster to restore, with the Secret of a bucket.
func newRestoreEnv(t *testing.T) (context.Context, *testEnv) {
	ctx, b := newTestEnv(t)
	b.kube.withNodeState(func(k *fakeKube) {
		k.backups.settings = map[string]cluster.Backups{}
	})
	b.Expect(api.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "bucket"}})).To(Succeed())
	return ctx, b
}

// addBackupOf adds a backup of an earlier KVCluster in this namespace.
func (e *testEnv) addBackupOf(id, name string) {
	spec := &v1alpha1.KVClusterSpec{
		Nodes: 2, ReplicationFactor: 2, Databases: v1alpha1.DatabasesWhole, Image: "from-the-bucket",
		Storage:   v1alpha1.StorageSpec{Size: resource.MustParse("20Gi")},
		Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("3Gi")}},
		Backup:    &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://moved"}, Log: &v1alpha1.BackupLogSpec{}},
	}
	e.kube.withBackups(func(p *fakeBackups) {
		p.settings[id] = cluster.Backups{Identity: cluster.Identity{Namespace: e.ns, Name: name}, Spec: objects.RecordedSettings(spec)}
		p.addComplete(id, "night")
	})
}

func (e *testEnv) createWithSettings(ctx context.Context, spec, settings string) {
	c := e.parseCluster("demo", spec)
	c.SetAnnotations(map[string]string{objects.AnnotationRestoreSettings: settings})
	e.Expect(api.Create(ctx, c)).To(Succeed())
}

// restartsAfterStart counts the pods that were replaced after the cluster got its first map.
func (e *testEnv) restartsAfterStart(ctx context.Context) (n int) {
	e.Eventually(func() string { return e.get(ctx).Status.ClusterID }).ShouldNot(BeEmpty())
	pods := e.pods(ctx)
	e.waitConverged(ctx)
	// Force a pass that sees the finished restore and applies the template.
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.MaxConcurrentMoves++ })
	e.waitConverged(ctx)
	e.Expect(objects.RestoreMountsOf(e.statefulSet(ctx))).
		To(Equal(objects.BackupMounts{SecretName: "bucket", AwaitRestore: true}), "the template is unchanged")
	for name, uid := range e.pods(ctx) {
		if pods[name] != uid {
			n++
		}
	}
	return n
}

func TestRestore(t *testing.T) {
	t.Parallel()
	const location = `url: "s3://acme/shop", secretName: bucket`

	t.Run("lists the clusters in a location without choosing one; a trial restore takes no backups", func(t *testing.T) {
		ctx, b := newRestoreEnv(t)
		b.addBackupOf("first", "shop")
		b.addBackupOf("second", "other")
		b.kube.withBackups(func(p *fakeBackups) { p.slow = 1 })
		b.createWithSettings(ctx, `{nodes: 1, replicationFactor: 1, partitions: 4, access: {mode: Open}, peerTLS: {mode: Disabled},
			restore: {`+location+`}}`, "backup")
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True SeveralClusters")).To(ContainSubstring("set spec.restore.cluster"))
		b.Expect(b.get(ctx).Status.Restore.Candidates).To(HaveExactElements(
			And(HaveField("ClusterID", "second"), HaveField("Name", b.ns+"/other"), HaveField("Keys", int64(1234))),
			And(HaveField("ClusterID", "first"), HaveField("RestorableUntil", Not(BeNil())))))
		b.kube.withNodeState(func(k *fakeKube) { b.Expect(k.maps).To(BeEmpty(), "the cluster must not be bootstrapped") })

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Restore.Cluster = "shop" })
		b.Expect(b.restartsAfterStart(ctx)).To(BeZero())
		c := b.get(ctx)
		b.Expect(*c.Status.Restore).To(And(HaveField("Backup", "first/night"), HaveField("Cluster", b.ns+"/shop"),
			HaveField("Candidates", BeEmpty())))
		b.Expect(c.Spec.Backup).To(BeNil())
	})

	t.Run("gives a replacement the settings of the original before it loads data", func(t *testing.T) {
		ctx, b := newRestoreEnv(t)
		b.allowDataLoss = true // empty volumes are replaced
		b.addBackupOf("first", "demo")
		b.createWithSettings(ctx, `{partitions: 4, restore: {`+location+`}}`, "nodes,replicationFactor,databases,resources,storage.size,backup")
		b.Expect(b.restartsAfterStart(ctx)).To(BeZero())
		c := b.get(ctx)
		b.Expect(c.Spec).To(And(HaveField("Nodes", int32(2)), HaveField("Databases", v1alpha1.DatabasesWhole), HaveField("Image", "")))
		b.Expect(*c.Spec.Backup).To(And(HaveField("URL", "s3://acme/shop"), HaveField("Log", Not(BeNil()))))
		b.Expect(c.Status.Restore.ChangedSettings).To(And(ContainElement("image"), Not(ContainElement("resources"))))
		b.Expect(b.pod(ctx, 0).Spec.Containers[0].Resources.Limits.Memory().String()).To(Equal("3Gi"))
		size := b.statefulSet(ctx).Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage()
		b.Expect(size.String()).To(Equal("20Gi"))
		b.Expect(b.events.allReasons()).NotTo(ContainElement("VolumeGrows"), "not every storage class supports volume expansion")
	})

	t.Run("with StartEmpty starts empty only without a backup, and prefers retained volumes", func(t *testing.T) {
		ctx, b := newRestoreEnv(t)
		b.allowDataLoss = true
		const spec = `{nodes: 1, replicationFactor: 1, backup: {` + location + `}, restore: {` + location + `, ifNoBackup: StartEmpty}}`
		recreate := func(policy v1alpha1.RetentionPolicy) *v1alpha1.KVCluster {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.WhenDeleted = policy })
			b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
			b.waitDeleted(ctx)
			b.collectGarbage(ctx)
			b.Eventually(func() any { return b.pods(ctx) }).Should(BeEmpty())
			b.create(ctx, spec)
			return b.waitConverged(ctx)
		}
		b.addBackupOf("unrelated", "other")
		b.kube.withBackups(func(p *fakeBackups) {
			p.problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "no answer"}
		})
		b.create(ctx, spec)
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True BucketUnreachable")
		b.kube.withBackups(func(p *fakeBackups) { p.problem = nil })
		b.advanceClock(ctx, nodeclient.BackupRetryInterval)
		first := b.waitConverged(ctx)
		b.Expect(first.Status.Restore).To(BeNil())
		b.Expect(b.events.allReasons()).To(ContainElement("NothingToRestore"))

		b.addBackupOf(first.Status.ClusterID, "demo")
		b.Expect(recreate(v1alpha1.Retain).Status.ClusterID).To(Equal(first.Status.ClusterID))
		b.Expect(recreate(v1alpha1.Delete).Status.Restore.Backup).To(Equal(first.Status.ClusterID + "/night"))
	})

	t.Run("is suggested to a cluster that started empty beside earlier backups", func(t *testing.T) {
		ctx, b := newRestoreEnv(t)
		b.addBackupOf("first", "demo")
		b.create(ctx, `{nodes: 1, replicationFactor: 1, backup: {`+location+`}}`)
		b.waitConverged(ctx)
		b.advanceClock(ctx, nodeclient.BackupPollInterval)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionEarlierBackups, "True EarlierBackupsFound")).
			To(ContainSubstring("first (" + b.ns + "/demo, 1234 keys"))
		b.Eventually(b.events.allWarnings).Should(ContainElement(HavePrefix("EarlierBackupsFound")))

		t.Log("dismissing it, and preparing the manifest for the next time")
		pods := b.pods(ctx)
		b.Expect(api.Patch(ctx, b.get(ctx), client.RawPatch(types.MergePatchType, []byte(`{
			"metadata": {"annotations": {"ringkv.dev/ignore-earlier-backups": "true"}},
			"spec": {"restore": {"url": "s3://acme/shop", "secretName": "bucket", "ifNoBackup": "StartEmpty"}}}`)))).To(Succeed())
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionEarlierBackups)).To(Equal("missing"))
		b.Expect(objects.RestoreMountsOf(b.statefulSet(ctx))).To(BeZero())
		b.Expect(b.pods(ctx)).To(Equal(pods))
	})
}
