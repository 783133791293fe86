package controller

import (
	"context"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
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
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// deleteInForeground deletes the KVCluster and simulates a garbage collector that runs before the operator: dependents
// with another owner lose their reference to the KVCluster, and the others are deleted.
func (e *testEnv) deleteInForeground(ctx context.Context) {
	e.t.Helper()
	e.stopOperator()
	uid := e.get(ctx).UID
	e.Expect(api.Delete(ctx, e.get(ctx), client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
	for _, list := range []client.ObjectList{
		&appsv1.StatefulSetList{}, &corev1.ServiceList{}, &corev1.ServiceAccountList{}, &corev1.SecretList{}, &corev1.ConfigMapList{},
		&policyv1.PodDisruptionBudgetList{},
	} {
		e.Eventually(func() error {
			e.Expect(api.List(ctx, list, client.InNamespace(e.ns))).To(Succeed())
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
	c := e.get(ctx)
	controllerutil.RemoveFinalizer(c, metav1.FinalizerDeleteDependents)
	e.Expect(api.Update(ctx, c)).To(Succeed())
	e.startOperator()
}

func (e *testEnv) storedBackups() (names []string) {
	e.kube.withBackups(func(p *fakeBackups) { names = p.names() })
	return names
}

func TestDeletion(t *testing.T) {
	t.Parallel()
	const final = `{nodes: 1, replicationFactor: 1, access: {mode: Open}, peerTLS: {mode: Disabled},
		backup: {url: "s3://acme/shop", final: true}, storage: {whenDeleted: Delete}}`

	t.Run("in the foreground keeps the record and the password with retained volumes", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		const spec = `{nodes: 1, replicationFactor: 1}`
		password := func(name string) string {
			var secret corev1.Secret
			b.Eventually(func() error { return api.Get(ctx, b.key(name), &secret) }).Should(Succeed())
			return string(secret.Data[objects.PasswordKey])
		}
		b.create(ctx, spec)
		id, first := b.waitConverged(ctx).Status.ClusterID, password("demo-access")
		b.deleteInForeground(ctx)
		b.waitDeleted(ctx)
		for name, o := range map[string]client.Object{"demo-map": &corev1.ConfigMap{}, "data-demo-0": &corev1.PersistentVolumeClaim{}} {
			b.Expect(api.Get(ctx, b.key(name), o)).To(Succeed())
			b.Expect(o.GetAnnotations()).To(HaveKeyWithValue("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"))
		}
		b.create(ctx, spec)
		b.Expect(b.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		b.Expect(password("demo-access")).To(Equal(first))
		b.Expect(b.kube.login("default", first)).To(BeTrue())

		t.Log("deleting the Secret of the running cluster, which still generates a new password")
		b.Expect(api.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-access"}})).To(Succeed())
		b.advanceClock(ctx, secrets.PollInterval)
		second := password("demo-access")
		b.Expect(second).NotTo(Equal(first))
		b.Eventually(func() string { return password("demo-retained-password") }).Should(Equal(second))
	})

	t.Run("in the foreground takes the final backup before it deletes the volumes", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true
		b.create(ctx, final)
		id := b.waitConverged(ctx).Status.ClusterID
		pods := b.pods(ctx)
		b.deleteInForeground(ctx)
		b.Eventually(func() (running *cluster.BackupProgress) {
			b.kube.withBackups(func(p *fakeBackups) { running = p.running })
			return running
		}).ShouldNot(BeNil())
		b.Expect(b.pods(ctx)).To(Equal(pods))
		b.Expect(b.claims(ctx)).To(HaveLen(1))
		b.kube.withBackups(func(p *fakeBackups) { p.addComplete(id, "final") })
		b.waitDeleted(ctx)
		b.Eventually(func() []string { return b.claims(ctx) }).Should(BeEmpty())
		b.Expect(b.events.allReasons()).To(ContainElement("LastBackupMade"))
	})

	t.Run("in the foreground leaves no object without an owner if the garbage collector is slow", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, final)
		uid := b.waitConverged(ctx).UID
		owners := func() []metav1.OwnerReference { return read(ctx, b, "demo-nodes", &corev1.Service{}).OwnerReferences }
		b.Eventually(owners).Should(HaveLen(2))
		b.stopOperator()
		b.Expect(api.Delete(ctx, read(ctx, b, "demo", &appsv1.StatefulSet{}))).To(Succeed()) // so that no backup delays the operator
		b.Expect(api.Delete(ctx, b.get(ctx), client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
		b.startOperator()
		b.Eventually(b.events.allReasons).Should(ContainElement("LastBackupFailed"))
		b.Consistently(owners, "1s", "100ms").Should(HaveLen(2), "the collector may have seen both owners, and be about to remove one")
		b.deleteInForeground(ctx)
		b.waitDeleted(ctx)
		b.Expect(owners()).To(ConsistOf(HaveField("UID", uid)))
	})

	t.Run("does not mistake a user's Service for an orphaned one", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true
		b.create(ctx, `{nodes: 1, replicationFactor: 1, storage: {whenDeleted: Delete}}`)
		kvc := b.waitConverged(ctx)
		b.stopOperator()
		service := read(ctx, b, "demo", &corev1.Service{})
		service.Labels, service.OwnerReferences = nil, nil
		b.Expect(api.Update(ctx, service)).To(Succeed())
		b.Expect(api.Delete(ctx, kvc)).To(Succeed())
		b.startOperator()
		b.waitDeleted(ctx)
		b.Expect(b.events.allReasons()).To(ContainElement("DataDeleted"))
	})

	t.Run("keeps the volumes whenever the final backup cannot be taken", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		kept := func(why string) {
			b.t.Helper()
			b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
			b.startOperator()
			b.waitDeleted(ctx)
			b.Expect(b.events.allWarnings()).To(ContainElement(And(HavePrefix("LastBackupFailed"), ContainSubstring(why))))
			var claim corev1.PersistentVolumeClaim
			b.Expect(api.Get(ctx, b.key("data-demo-0"), &claim)).To(Succeed())
			b.Expect(claim.DeletionTimestamp).To(BeNil())
			b.Expect(api.Get(ctx, b.key("demo-map"), &corev1.ConfigMap{})).To(Succeed())
			b.collectGarbage(ctx)
		}
		b.create(ctx, final)
		b.waitConverged(ctx)
		b.stopOperator()
		b.Expect(api.Delete(ctx, &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}})).To(Succeed())
		kept("the StatefulSet was deleted first")

		t.Log("a successor that is deleted before it has started on those volumes")
		b.create(ctx, `{restore: {url: "s3://acme/shop"}, `+final[1:])
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True DataFound")
		b.stopOperator()
		kept("has not started")
	})

	t.Run("of all KVBackups deletes no backup, but deleting an old one does", func(t *testing.T) {
		ctx, b := newTestEnv(t)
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
			b.Expect(api.List(ctx, &list, client.InNamespace(b.ns))).To(Succeed())
			for _, i := range list.Items {
				if i.DeletionTimestamp == nil && i.Status.Taken != nil {
					names = append(names, i.Name)
				}
			}
			return names
		}
		b.stopOperator() // a new operator queries the nodes immediately
		b.startOperator()
		b.Eventually(live).Should(HaveLen(3))
		b.Expect(api.DeleteAllOf(ctx, &v1alpha1.KVBackup{}, client.InNamespace(b.ns))).To(Succeed())
		b.Eventually(live).Should(HaveLen(3), "the KVBackups are recreated")
		b.Expect(b.storedBackups()).To(HaveLen(3))
		b.Expect(b.events.allWarnings()).To(ContainElement(ContainSubstring("the deletion includes the newest backup, wednesday")))

		b.clockOffset.Add(int64(3 * time.Second)) // skip the wait for further deletions
		b.Expect(api.Delete(ctx, &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo.monday"}})).To(Succeed())
		b.Eventually(b.storedBackups).Should(Equal([]string{"tuesday", "wednesday"}))
	})
}
