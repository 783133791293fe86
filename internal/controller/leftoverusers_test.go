package controller

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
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
