package controller

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var _ = Describe("Backups of a KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	// kvbackups polls the Ready condition of each KVBackup in the namespace.
	kvbackups := func(ctx context.Context) func() map[string]string {
		return func() map[string]string {
			var list v1alpha1.KVBackupList
			Expect(api.List(ctx, &list, client.InNamespace(b.ns))).To(Succeed())
			out := map[string]string{}
			for _, i := range list.Items {
				out[i.Name] = ""
				if c := meta.FindStatusCondition(i.Status.Conditions, v1alpha1.ConditionReady); c != nil {
					out[i.Name] = string(c.Status) + " " + c.Reason
				}
			}
			return out
		}
	}
	asked := func(name string) *v1alpha1.KVBackup {
		return &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: name}, Spec: v1alpha1.KVBackupSpec{Cluster: "demo"}}
	}
	const spec = `{backup: {url: "s3://acme/shop", secretName: bucket, log: {}}}`

	It("are created on demand and stay in sync with their KVBackups", func(ctx context.Context) {
		Expect(api.Create(ctx, asked("early"))).To(Succeed())
		Eventually(kvbackups(ctx)).Should(Equal(map[string]string{"early": "False NoSuchCluster"}))
		b.create(ctx, spec)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionBackedUp, "False CredentialsUnusable")).To(ContainSubstring("Secret bucket not found"))
		id := b.waitConverged(ctx).Status.ClusterID
		pods := b.pods(ctx)
		Expect(environment(b.pod(ctx, 0))).To(HaveKeyWithValue("RINGKV_BACKUP_CREDENTIALS", "/backup-credentials"))
		Expect(api.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "bucket"}})).To(Succeed())
		Eventually(kvbackups(ctx)).Should(Equal(map[string]string{"early": "False Running"}))
		b.kube.withNodeState(func(k *fakeKube) {
			Expect(k.maps["demo-0"].Backups).To(Equal(cluster.Backups{
				Place: cluster.BackupDestination{URL: "s3://acme/shop"}, Schedule: "0 3 * * *", KeepDays: 14, KeepAtLeast: 3, Verify: cluster.VerifyWeekly, LogSeconds: 10,
				Identity: cluster.Identity{Namespace: b.ns, Name: "demo"}, Spec: objects.RecordedSettings(&b.get(ctx).Spec),
			}))
		})
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "early") })
		Eventually(kvbackups(ctx)).Should(Equal(map[string]string{"early": "True Restorable"}))
		b.advanceClock(ctx, secretCacheTTL)
		b.waitCondition(ctx, v1alpha1.ConditionBackedUp, "True Restorable")
		Expect(b.get(ctx).Status.Backup.Last).NotTo(BeNil())
		Expect(b.pods(ctx)).To(Equal(pods), "creating the Secret late restarts no pod")

		By("verifying the backup")
		early := asked("early")
		Expect(api.Patch(ctx, early, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"ringkv.dev/verify": "now"}}}`)))).To(Succeed())
		Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(early), early)).To(Succeed())
			g.Expect(early.Status.Verified).NotTo(BeNil())
			g.Expect(early.Annotations).To(BeEmpty())
		}).Should(Succeed())

		By("adding a scheduled backup and deleting one directly from the backup location")
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "Night_1") })
		b.advanceClock(ctx, time.Minute)
		Eventually(kvbackups(ctx)).Should(And(HaveLen(2), HaveKeyWithValue(HavePrefix("demo.night-1-"), "True Restorable")))
		b.kube.withBackups(func(p *fakeBackups) { p.backups = p.backups[1:] })
		b.advanceClock(ctx, time.Minute)
		Eventually(kvbackups(ctx)).Should(And(HaveLen(1), HaveKey(HavePrefix("demo.night"))))

		// deleteAll forces the deletion, because the last backup would otherwise be kept.
		deleteAll := func() {
			for name := range kvbackups(ctx)() {
				force := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"ringkv.dev/delete-backup": "true"}}}`))
				Expect(api.Patch(ctx, asked(name), force)).To(Succeed())
				Expect(api.Delete(ctx, asked(name))).To(Succeed())
			}
		}

		By("making the backup location unreachable")
		b.kube.withBackups(func(p *fakeBackups) {
			p.problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "s3.example does not answer"}
		})
		b.advanceClock(ctx, time.Minute)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionBackedUp, "False BucketUnreachable")).To(HavePrefix("s3.example does not answer"))
		Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionDegraded)).To(Equal("False AsExpected"), "the cluster is not degraded")
		deleteAll()
		Eventually(func() any { b.advanceClock(ctx, time.Minute); return kvbackups(ctx)() }).Should(BeEmpty(), "deletion does not block")
		Expect(b.events.allReasons()).To(ContainElement("BackupKept"))
		Consistently(func() any { b.advanceClock(ctx, time.Minute); return kvbackups(ctx)() }, "1s", "100ms").Should(BeEmpty(), "the remaining backup is not listed while the location is unreachable")

		By("making the backup location reachable again")
		b.kube.withBackups(func(p *fakeBackups) { p.problem = nil })
		b.advanceClock(ctx, time.Minute)
		Eventually(kvbackups(ctx)).Should(HaveLen(1), "the backup that could not be deleted reappears")
		deleteAll()
		Eventually(kvbackups(ctx)).Should(BeEmpty())
		b.kube.withBackups(func(p *fakeBackups) { Expect(p.backups).To(BeEmpty()) })
	})

	It("outlive their KVCluster and namespace, and include a final backup before volume deletion", func(ctx context.Context) {
		b.allowDataLoss = true
		b.create(ctx, `{backup: {url: "s3://acme/shop", final: true}, storage: {whenDeleted: Delete}}`)
		id := b.waitConverged(ctx).Status.ClusterID
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "night") })
		b.advanceClock(ctx, time.Minute)
		Eventually(kvbackups(ctx)).Should(HaveKeyWithValue("demo.night", "True Restorable"))
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		Eventually(time.Now).Should(BeTemporally(">", b.get(ctx).DeletionTimestamp.Add(time.Second)))
		var last string
		Eventually(func() string {
			b.kube.withBackups(func(p *fakeBackups) {
				if p.running != nil {
					last = p.running.Name
				}
			})
			return last
		}).ShouldNot(BeEmpty())
		Expect(b.pods(ctx)).To(HaveLen(3))
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, last) })
		b.waitDeleted(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
		Expect(kvbackups(ctx)()).To(Equal(map[string]string{"demo.night": "True Restorable", "demo." + last: "True Restorable"}))
		var left v1alpha1.KVBackupList
		Expect(api.List(ctx, &left, client.InNamespace(b.ns))).To(Succeed())
		for _, i := range left.Items {
			Eventually(func() []string {
				Expect(client.IgnoreNotFound(api.Get(ctx, client.ObjectKeyFromObject(&i), &i))).To(Succeed())
				return i.Finalizers
			}).Should(BeEmpty(), "finalizers are removed once the KVCluster is gone")
			Expect(api.Delete(ctx, &i)).To(Succeed())
		}
		b.kube.withBackups(func(p *fakeBackups) { Expect(p.names()).To(Equal([]string{"night", last})) })

		By("deleting a cluster together with its namespace")
		b.collectGarbage(ctx)
		b.create(ctx, `{backup: {url: "s3://acme/shop", final: true}, storage: {whenDeleted: Delete}}`)
		id = b.waitConverged(ctx).Status.ClusterID
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "night") })
		b.advanceClock(ctx, time.Minute)
		Eventually(kvbackups(ctx)).Should(HaveKeyWithValue("demo.night", "True Restorable"))
		Expect(api.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.ns}})).To(Succeed())
		Expect(api.Delete(ctx, &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo.night"}})).To(Succeed())
		Eventually(kvbackups(ctx)).Should(BeEmpty())
		b.kube.withBackups(func(p *fakeBackups) { Expect(p.names()).To(HaveLen(3)) })
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		Expect(b.events.allReasons()).To(ContainElement("LastBackupFailed"), "the pods are deleted before the final backup can run")
	})

	It("are restored into a new cluster, which never starts empty instead", func(ctx context.Context) {
		b.create(ctx, `{restore: {url: "s3://acme/shop", backup: night}}`)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True BackupNotFound")).To(Equal("there is no backup night"))
		b.kube.withNodeState(func(k *fakeKube) { Expect(k.maps).To(BeEmpty(), "the cluster must not be bootstrapped") })
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete("other", "night") })
		b.advanceClock(ctx, backupRetryInterval)
		c := b.waitConverged(ctx)
		Expect(c.Status.Restore.Backup).To(Equal("other/night"))
		Expect(b.events.allReasons()).To(ContainElement("RestoreBegins"))

		By("changing spec.restore on a running cluster")
		c.Spec.Restore.Backup = "later"
		err := api.Update(ctx, c)
		Expect(apierrors.IsInvalid(err)).To(BeTrue(), "got %v", err)
		Expect(err).To(MatchError(ContainSubstring("a cluster that has started cannot be restored in place")))

		By("changing spec.restore for the retained data")
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.collectGarbage(ctx)
		b.create(ctx, `{restore: {url: "s3://acme/shop", backup: later}}`)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True DataFound")).To(ContainSubstring("a restore does not overwrite it"))
		Expect(b.pods(ctx)).To(BeEmpty())
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Restore = nil })
		Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(c.Status.ClusterID))
	})
})
