package controller

import (
	"context"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// deleteInForeground deletes the KVCluster and simulates a garbage collector that runs before the operator: dependents
// with another owner lose their reference to the KVCluster, and the others are deleted.
func (b *testEnv) deleteInForeground(ctx context.Context) {
	GinkgoHelper()
	b.stopOperator()
	uid := b.get(ctx).UID
	Expect(api.Delete(ctx, b.get(ctx), client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
	for _, list := range []client.ObjectList{
		&appsv1.StatefulSetList{}, &corev1.ServiceList{}, &corev1.ServiceAccountList{}, &corev1.SecretList{}, &corev1.ConfigMapList{},
		&policyv1.PodDisruptionBudgetList{},
	} {
		Eventually(func() error {
			Expect(api.List(ctx, list, client.InNamespace(b.ns))).To(Succeed())
			return meta.EachListItem(list, func(item runtime.Object) error {
				o := item.(client.Object)
				had := len(o.GetOwnerReferences())
				o.SetOwnerReferences(slices.DeleteFunc(o.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return ref.UID == uid }))
				switch len(o.GetOwnerReferences()) {
				case had:
					return nil
				case 0:
					return api.Delete(ctx, o)
				}
				return api.Update(ctx, o)
			})
		}).Should(Succeed())
	}
	c := b.get(ctx)
	controllerutil.RemoveFinalizer(c, metav1.FinalizerDeleteDependents)
	Expect(api.Update(ctx, c)).To(Succeed())
	b.startOperator()
}

func (b *testEnv) storedBackups() (names []string) {
	b.kube.withBackups(func(p *fakeBackups) { names = p.names() })
	return names
}

var _ = Describe("Deletion", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })
	key := func(name string) client.ObjectKey { return client.ObjectKey{Namespace: b.ns, Name: name} }
	const final = `{nodes: 1, replicationFactor: 1, peerTLS: {mode: Disabled},
		backup: {url: "s3://acme/shop", final: true}, storage: {whenDeleted: Delete}}`

	It("in the foreground keeps the record and the password with retained volumes", func(ctx context.Context) {
		const spec = `{nodes: 1, replicationFactor: 1, access: {}}`
		password := func(name string) string {
			var secret corev1.Secret
			Eventually(func() error { return api.Get(ctx, key(name), &secret) }).Should(Succeed())
			return string(secret.Data[objects.PasswordKey])
		}
		b.create(ctx, spec)
		id, first := b.waitConverged(ctx).Status.ClusterID, password("demo-access")
		b.deleteInForeground(ctx)
		b.waitDeleted(ctx)
		for name, o := range map[string]client.Object{"demo-map": &corev1.ConfigMap{}, "data-demo-0": &corev1.PersistentVolumeClaim{}} {
			Expect(api.Get(ctx, key(name), o)).To(Succeed())
			Expect(o.GetAnnotations()).To(HaveKeyWithValue("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"))
		}
		b.create(ctx, spec)
		Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		Expect(password("demo-access")).To(Equal(first))
		Expect(b.kube.login("default", first)).To(BeTrue())

		By("deleting the Secret of the running cluster, which still generates a new password")
		Expect(api.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-access"}})).To(Succeed())
		b.advanceClock(ctx, secretPollInterval)
		second := password("demo-access")
		Expect(second).NotTo(Equal(first))
		Eventually(func() string { return password("demo-retained-password") }).Should(Equal(second))
	})

	It("in the foreground takes the final backup before it deletes the volumes", func(ctx context.Context) {
		b.allowDataLoss = true
		b.create(ctx, final)
		id := b.waitConverged(ctx).Status.ClusterID
		pods := b.pods(ctx)
		b.deleteInForeground(ctx)
		Eventually(func() (running *cluster.BackupProgress) {
			b.kube.withBackups(func(p *fakeBackups) { running = p.running })
			return running
		}).ShouldNot(BeNil())
		Expect(b.pods(ctx)).To(Equal(pods))
		Expect(b.claims(ctx)).To(HaveLen(1))
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "final") })
		b.waitDeleted(ctx)
		Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
		Expect(b.events.allReasons()).To(ContainElement("LastBackupMade"))
	})

	It("keeps the volumes whenever the final backup cannot be taken", func(ctx context.Context) {
		kept := func(why string) {
			GinkgoHelper()
			Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
			b.startOperator()
			b.waitDeleted(ctx)
			Expect(b.events.allWarnings()).To(ContainElement(And(HavePrefix("LastBackupFailed"), ContainSubstring(why))))
			var claim corev1.PersistentVolumeClaim
			Expect(api.Get(ctx, key("data-demo-0"), &claim)).To(Succeed())
			Expect(claim.DeletionTimestamp).To(BeNil())
			Expect(api.Get(ctx, key("demo-map"), &corev1.ConfigMap{})).To(Succeed())
			b.collectGarbage(ctx)
		}
		b.create(ctx, final)
		b.waitConverged(ctx)
		b.stopOperator()
		Expect(api.Delete(ctx, &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}})).To(Succeed())
		kept("the StatefulSet was deleted first")

		By("a successor that is deleted before it has started on those volumes")
		b.create(ctx, `{restore: {url: "s3://acme/shop"}, `+final[1:])
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True DataFound")
		b.stopOperator()
		kept("has not started")
	})

	It("of all KVBackups deletes no backup, but deleting an old one does", func(ctx context.Context) {
		b.create(ctx, `{nodes: 1, replicationFactor: 1, backup: {url: "s3://acme/shop", keep: {atLeast: 1}}}`)
		id := b.waitConverged(ctx).Status.ClusterID
		b.kube.withBackups(func(p *fakeBackups) {
			for i, name := range []string{"monday", "tuesday", "wednesday"} {
				p.addComplete(id, name)
				p.backups[i].Taken += cluster.Millis(i)
			}
		})
		live := func() (names []string) {
			var list v1alpha1.KVBackupList
			Expect(api.List(ctx, &list, client.InNamespace(b.ns))).To(Succeed())
			for _, i := range list.Items {
				if i.DeletionTimestamp == nil && i.Status.Taken != nil {
					names = append(names, i.Name)
				}
			}
			return names
		}
		b.stopOperator() // a new operator queries the nodes immediately
		b.startOperator()
		Eventually(live).Should(HaveLen(3))
		Expect(api.DeleteAllOf(ctx, &v1alpha1.KVBackup{}, client.InNamespace(b.ns))).To(Succeed())
		Eventually(live).Should(HaveLen(3), "the KVBackups are recreated")
		Expect(b.storedBackups()).To(HaveLen(3))
		Expect(b.events.allWarnings()).To(ContainElement(ContainSubstring("the deletion includes the newest backup, wednesday")))

		b.clockOffset.Add(int64(pruneWindow))
		Expect(api.Delete(ctx, &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo.monday"}})).To(Succeed())
		Eventually(b.storedBackups).Should(Equal([]string{"tuesday", "wednesday"}))
	})
})

func TestPruningDecisionSurvivesAPartialRelease(t *testing.T) {
	kvc := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Backup: &v1alpha1.BackupSpec{}}}
	f := backupState{kvc: kvc, status: &cluster.BackupsStatus{Looked: 1, Backups: []cluster.Backup{{Name: "b", Taken: 2}, {Name: "a", Taken: 1}}}}
	const reason = "the deletion includes the newest backup, b"
	remaining := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{
		Name: "a", DeletionTimestamp: &metav1.Time{}, Annotations: map[string]string{annotationKept: reason},
	}}
	NewWithT(t).Expect(decidePruning([]*v1alpha1.KVBackup{remaining}, f, time.Now())).To(Equal(pruneDecision{keepReason: reason}))
}

func TestPruningKeepsLastBackups(t *testing.T) {
	kvc := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Backup: &v1alpha1.BackupSpec{Keep: v1alpha1.BackupKeepSpec{AtLeast: 2}}}}
	f := backupState{kvc: kvc, status: &cluster.BackupsStatus{Looked: 1, Backups: []cluster.Backup{
		{Name: "damaged", Taken: 9, Damage: "an object is missing"}, {Name: "incomplete", Taken: 8, Incomplete: true},
		{Name: "d", Taken: 4}, {Name: "c", Taken: 3}, {Name: "b", Taken: 2}, {Name: "a", Taken: 1},
	}}}
	for deleted, want := range map[string]string{ // uppercase: deletion is forced by the annotation
		"a": "", "ab": "", "Da": "", "abc": "would leave 1 good", "ABc": "would leave 1 good",
		"d": "the newest backup, d", "abcd": "the newest backup, d", "Dc": "the newest backup, c",
	} {
		var all []*v1alpha1.KVBackup
		for _, letter := range deleted {
			b := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Name: string(letter | ' '), DeletionTimestamp: &metav1.Time{Time: noon}}}
			if letter < 'a' {
				b.Annotations = map[string]string{objects.AnnotationDeleteBackup: "true"}
			}
			all = append(all, b)
		}
		p := decidePruning(all, f, noon.Add(time.Second))
		require.Equal(t, want == "", p.keepReason == "", deleted)
		require.Contains(t, p.keepReason, want, deleted)
		require.Equal(t, pruneWindow-time.Second, p.wait, deleted)
	}
}
