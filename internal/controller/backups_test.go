package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// kvBackups polls the Ready condition of each KVBackup in the namespace.
func (e *testEnv) kvBackups(ctx context.Context) func() map[string]string {
	return func() map[string]string {
		var list v1alpha1.KVBackupList
		e.Expect(api.List(ctx, &list, client.InNamespace(e.ns))).To(Succeed())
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

func (e *testEnv) kvBackup(name string) *v1alpha1.KVBackup {
	return &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: name}, Spec: v1alpha1.KVBackupSpec{Cluster: "demo"}}
}

func TestBackups(t *testing.T) {
	t.Parallel()
	const spec = `{backup: {url: "s3://acme/shop", secretName: bucket}}`

	t.Run("are created on demand and stay in sync with their KVBackups", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.Expect(api.Create(ctx, b.kvBackup("early"))).To(Succeed())
		b.Eventually(b.kvBackups(ctx)).Should(Equal(map[string]string{"early": "False NoSuchCluster"}))
		b.create(ctx, spec)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionBackedUp, "False CredentialsUnusable")).To(ContainSubstring("Secret bucket not found"))
		id := b.waitConverged(ctx).Status.ClusterID
		pods := b.pods(ctx)
		b.Expect(environment(b.pod(ctx, 0))).To(HaveKeyWithValue("RINGKV_BACKUP_CREDENTIALS", "/backup-credentials"))
		b.Expect(api.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "bucket"}})).To(Succeed())
		b.Eventually(b.kvBackups(ctx)).Should(Equal(map[string]string{"early": "False Running"}))
		b.kube.withNodeState(func(k *fakeKube) {
			b.Expect(k.maps["demo-0"].Backups).To(Equal(cluster.Backups{
				Location: cluster.BackupLocation{URL: "s3://acme/shop"}, Schedule: "0 3 * * *",
				KeepDays: 14, KeepAtLeast: 3, Verify: cluster.VerifyWeekly, LogSeconds: 10,
				Identity: cluster.Identity{Namespace: b.ns, Name: "demo"}, Spec: objects.RecordedSettings(&b.get(ctx).Spec),
			}))
		})
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "early") })
		b.Eventually(b.kvBackups(ctx)).Should(Equal(map[string]string{"early": "True Restorable"}))
		b.advanceClock(ctx, secrets.CacheTTL)
		b.waitCondition(ctx, v1alpha1.ConditionBackedUp, "True Restorable")
		b.Expect(b.get(ctx).Status.Backup.Last).NotTo(BeNil())
		b.Expect(b.pods(ctx)).To(Equal(pods), "creating the Secret late restarts no pod")

		t.Log("verifying the backup")
		early := b.kvBackup("early")
		b.Expect(api.Patch(ctx, early,
			client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"ringkv.dev/verify": "now"}}}`)))).To(Succeed())
		b.Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(early), early)).To(Succeed())
			g.Expect(early.Status.Verified).NotTo(BeNil())
			g.Expect(early.Annotations).To(BeEmpty())
		}).Should(Succeed())

		t.Log("adding a scheduled backup and deleting one directly from the backup location")
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "Night_1") })
		b.advanceClock(ctx, time.Minute)
		b.Eventually(b.kvBackups(ctx)).Should(And(HaveLen(2), HaveKeyWithValue(HavePrefix("demo.night-1-"), "True Restorable")))
		b.kube.withBackups(func(p *fakeBackups) { p.backups = p.backups[1:] })
		b.advanceClock(ctx, time.Minute)
		b.Eventually(b.kvBackups(ctx)).Should(And(HaveLen(1), HaveKey(HavePrefix("demo.night"))))

		// deleteAll forces the deletion, because the last backup would otherwise be kept.
		deleteAll := func() {
			for name := range b.kvBackups(ctx)() {
				force := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"ringkv.dev/delete-backup": "true"}}}`))
				b.Expect(api.Patch(ctx, b.kvBackup(name), force)).To(Succeed())
				b.Expect(api.Delete(ctx, b.kvBackup(name))).To(Succeed())
			}
		}

		t.Log("making the backup location unreachable")
		b.kube.withBackups(func(p *fakeBackups) {
			p.problem = &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "s3.example does not answer"}
		})
		b.advanceClock(ctx, time.Minute)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionBackedUp, "False BucketUnreachable")).To(HavePrefix("s3.example does not answer"))
		b.Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionDegraded)).To(Equal("False AsExpected"), "the cluster is not degraded")
		deleteAll()
		b.Eventually(func() any { b.advanceClock(ctx, time.Minute); return b.kvBackups(ctx)() }).Should(BeEmpty(), "deletion does not block")
		b.Expect(b.events.allReasons()).To(ContainElement("BackupKept"))
		b.Consistently(func() any { b.advanceClock(ctx, time.Minute); return b.kvBackups(ctx)() }, "1s", "100ms").
			Should(BeEmpty(), "the remaining backup is not listed while the location is unreachable")

		t.Log("making the backup location reachable again")
		b.kube.withBackups(func(p *fakeBackups) { p.problem = nil })
		b.advanceClock(ctx, time.Minute)
		b.Eventually(b.kvBackups(ctx)).Should(HaveLen(1), "the backup that could not be deleted reappears")
		deleteAll()
		b.Eventually(b.kvBackups(ctx)).Should(BeEmpty())
		b.kube.withBackups(func(p *fakeBackups) { b.Expect(p.backups).To(BeEmpty()) })
	})

	t.Run("outlive their KVCluster and namespace, and include a final backup before volume deletion", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true
		b.create(ctx, `{backup: {url: "s3://acme/shop", final: true}, storage: {whenDeleted: Delete}}`)
		id := b.waitConverged(ctx).Status.ClusterID
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "night") })
		b.advanceClock(ctx, time.Minute)
		b.Eventually(b.kvBackups(ctx)).Should(HaveKeyWithValue("demo.night", "True Restorable"))
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.Eventually(time.Now).Should(BeTemporally(">", b.get(ctx).DeletionTimestamp.Add(time.Second)))
		var last string
		b.Eventually(func() string {
			b.kube.withBackups(func(p *fakeBackups) {
				if p.running != nil {
					last = p.running.Name
				}
			})
			return last
		}).ShouldNot(BeEmpty())
		b.Expect(b.pods(ctx)).To(HaveLen(3))
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, last) })
		b.waitDeleted(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
		b.Expect(b.kvBackups(ctx)()).To(Equal(map[string]string{"demo.night": "True Restorable", "demo." + last: "True Restorable"}))
		var left v1alpha1.KVBackupList
		b.Expect(api.List(ctx, &left, client.InNamespace(b.ns))).To(Succeed())
		for _, i := range left.Items {
			b.Eventually(func() []string {
				b.Expect(client.IgnoreNotFound(api.Get(ctx, client.ObjectKeyFromObject(&i), &i))).To(Succeed())
				return i.Finalizers
			}).Should(BeEmpty(), "finalizers are removed once the KVCluster is gone")
			b.Expect(api.Delete(ctx, &i)).To(Succeed())
		}
		b.kube.withBackups(func(p *fakeBackups) { b.Expect(p.names()).To(Equal([]string{"night", last})) })

		t.Log("deleting a cluster together with its namespace")
		b.collectGarbage(ctx)
		b.create(ctx, `{backup: {url: "s3://acme/shop", final: true}, storage: {whenDeleted: Delete}}`)
		id = b.waitConverged(ctx).Status.ClusterID
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "night") })
		b.advanceClock(ctx, time.Minute)
		b.Eventually(b.kvBackups(ctx)).Should(HaveKeyWithValue("demo.night", "True Restorable"))
		b.Expect(api.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.ns}})).To(Succeed())
		b.Expect(api.Delete(ctx, &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo.night"}})).To(Succeed())
		b.Eventually(b.kvBackups(ctx)).Should(BeEmpty())
		b.kube.withBackups(func(p *fakeBackups) { b.Expect(p.names()).To(HaveLen(3)) })
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.Expect(b.events.allReasons()).To(ContainElement("LastBackupFailed"), "the pods are deleted before the final backup can run")
	})

	t.Run("are restored into a new cluster, which never starts empty instead", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{restore: {url: "s3://acme/shop", backup: night}}`)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True BackupNotFound")).To(Equal("there is no backup night"))
		b.kube.withNodeState(func(k *fakeKube) { b.Expect(k.maps).To(BeEmpty(), "the cluster must not be bootstrapped") })
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete("other", "night") })
		b.advanceClock(ctx, nodeclient.BackupRetryInterval)
		c := b.waitConverged(ctx)
		b.Expect(c.Status.Restore.Backup).To(Equal("other/night"))
		b.Expect(b.events.allReasons()).To(ContainElement("RestoreBegins"))

		t.Log("changing spec.restore on a running cluster")
		c.Spec.Restore.Backup = "later"
		err := api.Update(ctx, c)
		b.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "got %v", err)
		b.Expect(err).To(MatchError(ContainSubstring("a cluster that has started cannot be restored in place")))

		t.Log("changing spec.restore for the retained data")
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.collectGarbage(ctx)
		b.Eventually(b.pods).WithContext(ctx).Should(BeEmpty(), "the pods of the deleted cluster")
		b.create(ctx, `{restore: {url: "s3://acme/shop", backup: later}}`)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True DataFound")).To(ContainSubstring("a restore does not overwrite it"))
		b.Expect(b.pods(ctx)).To(BeEmpty())
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Restore = nil })
		b.Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(c.Status.ClusterID))
	})
}

func TestNewStandbyWaitsWhilePromoteIsSet(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, `{follow: {url: "s3://acme/shop"}, promote: {timeline: 2, mode: Failover}}`)
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True PromoteSet")).To(ContainSubstring("remove that field"))
	b.kube.withNodeState(func(k *fakeKube) { b.Expect(k.maps).To(BeEmpty(), "the cluster must not be bootstrapped") })
}

func TestSchemaHasTheBackupDefaultsOfTheOtherTools(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, `{nodes: 1, replicationFactor: 1, backup: {url: "s3://acme/shop", log: {}}}`)
	settings := func() (s cluster.Backups) {
		b.kube.withNodeState(func(k *fakeKube) { s = k.maps["demo-0"].Backups })
		s.Identity, s.Spec = cluster.Identity{}, ""
		return s
	}
	want := cluster.Backups{Location: cluster.BackupLocation{URL: "s3://acme/shop"}, KeepDays: 14}.WithDefaults()
	b.waitConverged(ctx)
	b.Eventually(settings).Should(Equal(want))
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Backup.Log.Disabled = true })
	want.LogSeconds = 0
	b.Eventually(settings).Should(Equal(want))
}
