package controller

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

func TestUserWhoseKVUserWasDeletedWithTheClusterCannotLogIn(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, oneNode)
	users, passwords := map[string]*v1alpha1.KVUser{}, map[string]string{}
	for _, name := range []string{"contractor", "shop"} {
		users[name] = &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: name}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
		b.Expect(api.Create(ctx, users[name])).To(Succeed())
		passwords[name] = string(b.waitSecret(ctx, name+"-kv").Data["password"])
	}
	b.deleteKeepingVolumes(ctx)
	b.Expect(api.Delete(ctx, users["contractor"])).To(Succeed())
	b.Eventually(func() error { return api.Get(ctx, b.key("contractor"), &v1alpha1.KVUser{}) }).ShouldNot(Succeed())
	b.setUsers(cluster.SetUser{Name: "manual", Rules: []string{"on", ">by-hand"}})
	var err error
	b.kube.withNodeState(func(k *fakeKube) {
		k.users, err = k.users.Apply(cluster.ChangeUsers{ClusterID: "former-primary", Set: []cluster.SetUser{
			{Name: "inherited", Owner: "KVUser " + b.ns + "/inherited", Rules: []string{"on", ">from-the-primary"}},
		}})
	})
	b.Expect(err).NotTo(HaveOccurred())

	b.create(ctx, oneNode)
	b.waitConverged(ctx)
	b.Expect(b.kube.login("contractor", passwords["contractor"])).To(BeTrue(), "its KVUser may be about to be created")
	b.Eventually(func() []string {
		b.advanceClock(ctx, time.Minute)
		return b.events.allReasons()
	}).Should(ContainElement("UserDeleted"))
	b.reconcileOnce(ctx)
	b.Expect(b.kube.login("contractor", passwords["contractor"])).To(BeFalse())
	b.Expect(b.kube.login("shop", passwords["shop"])).To(BeTrue())
	b.Expect(b.kube.login("manual", "by-hand")).To(BeTrue())
	b.Expect(b.kube.login("inherited", "from-the-primary")).To(BeTrue())
}

// The source had the KVUsers shop and contractor. While no cluster ran, contractor was deleted and the other passwords were replaced.
func TestRestoreRevivesNoAccessUnlessTheNamespaceWasLost(t *testing.T) {
	t.Parallel()
	for name, survived := range map[string]bool{"the namespace has survived": true, "only the bucket is left": false} {
		t.Run(name, func(t *testing.T) {
			ctx, b := newRestoreEnv(t)
			shop := &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "shop"}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
			b.createPassword(ctx, "demo-access", "the-new-password-of-default")
			b.createPassword(ctx, "shop-kv", "the-new-password-of-shop")
			b.Expect(api.Create(ctx, shop)).To(Succeed())
			b.addBackupOf("first", "demo")
			point := time.Now().Add(-time.Hour)
			if survived {
				point = time.Now().Add(time.Hour)
			}
			b.kube.withBackups(func(p *fakeBackups) { p.backups[0].Taken = cluster.MillisOf(point) })
			source, err := access.Open().Apply(cluster.ChangeUsers{ClusterID: "first", Set: []cluster.SetUser{
				{Name: "default", Owner: "KVCluster " + b.ns + "/demo", Rules: []string{"resetpass", ">old"}},
				{Name: "shop", Owner: "KVUser " + b.ns + "/shop", Rules: []string{"on", ">old"}},
				{Name: "contractor", Owner: "KVUser " + b.ns + "/contractor", Rules: []string{"on", ">old"}},
				{Name: "manual", Rules: []string{"on", ">old"}},
			}})
			b.Expect(err).NotTo(HaveOccurred())
			b.kube.withNodeState(func(k *fakeKube) { k.users = source.Restored(true) })

			t.Log("the restore ends while the operator's cache still lacks status.restore")
			b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"] = true })
			b.create(ctx, `{nodes: 1, replicationFactor: 1, restore: {url: "s3://acme/shop", secretName: bucket}}`)
			b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False Starting")
			b.staleCluster.Store(b.get(ctx))
			b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"] = false })
			b.Eventually(b.events.allReasons).Should(ContainElement("RestoreFinished"))
			b.Eventually(b.staleReads.Load).Should(BeNumerically(">", b.staleReads.Load()+1))
			b.staleCluster.Store(nil)
			b.waitConverged(ctx)
			b.Eventually(func() []string {
				b.advanceClock(ctx, time.Minute)
				return b.events.allReasons()
			}).Should(ContainElement(map[bool]string{true: "UserDeleted", false: "UserWithoutKVUser"}[survived]))
			b.Eventually(func() bool { return b.kube.login("shop", "the-new-password-of-shop") }).Should(BeTrue())
			b.Expect(b.kube.login("default", "the-new-password-of-default")).To(BeTrue())
			for _, user := range []string{"default", "shop", "contractor"} {
				b.Expect(b.kube.login(user, "old")).To(Equal(!survived), user)
			}
			b.Expect(b.kube.login("manual", "old")).To(BeTrue())
		})
	}
}
