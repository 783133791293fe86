package controller

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// Velero restores Secrets before custom resources, and without owner references.
func TestRestoredUserAdoptsItsSecret(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.allowOwnerChanges(ctx)
	restore := func(name, userInSecret string) *v1alpha1.KVUser {
		u := &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: name}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
		secret := objects.UserSecret(u, map[string][]byte{
			"username": []byte(userInSecret), "password": []byte("correct-horse-battery-staple"), "host": []byte("demo.production.svc"),
		})
		secret.Namespace, secret.Name, secret.OwnerReferences = e.ns, name+"-kv", nil
		e.Expect(api.Create(ctx, secret)).To(Succeed())
		e.Expect(api.Create(ctx, u)).To(Succeed())
		return u
	}
	user := restore("checkout", "checkout")
	restore("borrower", "lender")
	e.create(ctx, `{nodes: 1, replicationFactor: 1, access: {}}`)
	e.Eventually(func(g Gomega) {
		secret := e.waitSecret(ctx, "checkout-kv")
		g.Expect(metav1.IsControlledBy(secret, user)).To(BeTrue())
		g.Expect(string(secret.Data["host"])).To(Equal("demo." + e.ns + ".svc"))
		g.Expect(e.kube.login("checkout", "correct-horse-battery-staple")).To(BeTrue())
		g.Expect(e.kube.login("borrower", "correct-horse-battery-staple")).To(BeTrue())
	}).Should(Succeed())
	e.Expect(e.waitSecret(ctx, "borrower-kv").OwnerReferences).To(BeEmpty(), "it was made for another user")
}
