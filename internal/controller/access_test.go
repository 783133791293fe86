package controller

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

var _ = Describe("Access to a KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	mode := func(ctx context.Context) func() v1alpha1.AccessMode {
		return func() v1alpha1.AccessMode { return b.get(ctx).Status.Access.Mode }
	}
	secret := func(ctx context.Context, name string) *corev1.Secret {
		GinkgoHelper()
		s := &corev1.Secret{}
		Eventually(func() error { return api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: name}, s) }).Should(Succeed())
		return s
	}
	// changed replaces the data of a Secret and expires the operator's cached copy.
	changed := func(ctx context.Context, name string, content map[string]string) {
		GinkgoHelper()
		Eventually(func() error {
			s := secret(ctx, name)
			s.Data, s.StringData = nil, content
			return api.Update(ctx, s)
		}).Should(Succeed())
		b.advanceClock(ctx, secretCacheTTL)
	}

	It("requires the generated password from the start", func(ctx context.Context) {
		b.create(ctx, `{access: {}}`)
		b.waitConverged(ctx)
		Expect(mode(ctx)()).To(Equal(v1alpha1.AccessRequired), "clients can log in as soon as the cluster is Available")
		Expect(b.pod(ctx, 0).Spec.Containers[0].Args).To(ContainElement("--require-login"))
		made := secret(ctx, "demo-access").Data
		Expect(made["password"]).To(HaveLen(26))
		Expect(string(made["uri"])).To(Equal("redis://default:" + string(made["password"]) + "@demo." + b.ns + ".svc:6379"))
		Expect(b.kube.login("default", string(made["password"]))).To(BeTrue())
		Expect(b.kube.login("default", "")).To(BeFalse())
		before := b.pods(ctx)

		By("adding a second password, then removing the first")
		next := "correct-horse-battery-staple"
		changed(ctx, "demo-access", map[string]string{"password": next + "\n", "previousPassword": string(made["password"])})
		Eventually(func() bool { return b.kube.login("default", next) }).Should(BeTrue())
		Expect(b.kube.login("default", string(made["password"]))).To(BeTrue())
		Expect(b.events.allReasons()).To(ContainElement("LineBreakIgnored"))
		Eventually(func() string { return string(secret(ctx, "demo-access").Data["uri"]) }).Should(ContainSubstring(":" + next + "@"))
		changed(ctx, "demo-access", map[string]string{"password": next})
		Eventually(func() bool { return b.kube.login("default", string(made["password"])) }).Should(BeFalse())
		Expect(b.kube.login("default", next)).To(BeTrue())

		By("setting a password that is too short")
		changed(ctx, "demo-access", map[string]string{"password": "secret"})
		message := b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CredentialsUnusable")
		Expect(message).To(ContainSubstring("password in Secret demo-access has 6 characters: it must have at least 16"))
		Expect(b.kube.login("default", next)).To(BeTrue(), "the previous password remains valid")
		changed(ctx, "demo-access", map[string]string{"password": next})

		By("disabling authentication without restarting pods")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access.Mode = v1alpha1.AccessOptional })
		Eventually(mode(ctx)).Should(Equal(v1alpha1.AccessOptional))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = nil })
		Eventually(mode(ctx)).Should(Equal(v1alpha1.AccessOpen))
		b.waitConverged(ctx)
		Expect(b.pods(ctx)).To(Equal(before))
		Expect(b.events.allWarnings()).To(HaveEach(ContainSubstring("CredentialsUnusable")))
		for _, text := range b.events.notes {
			Expect(text).NotTo(Or(ContainSubstring(next), ContainSubstring(string(made["password"]))), "events must not contain passwords")
		}
	})

	It("admits declared users with their permissions", func(ctx context.Context) {
		checkout := &v1alpha1.KVUser{
			ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "checkout"},
			Spec:       v1alpha1.KVUserSpec{Cluster: "demo", Rules: "~cart:* +@read +@write"},
		}
		Expect(api.Create(ctx, checkout)).To(Succeed())
		ready := func() string {
			Expect(api.Get(ctx, client.ObjectKeyFromObject(checkout), checkout)).To(Succeed())
			if c := meta.FindStatusCondition(checkout.Status.Conditions, v1alpha1.ConditionReady); c != nil {
				return string(c.Status) + " " + c.Reason + ": " + c.Message
			}
			return ""
		}
		Eventually(ready).Should(Equal("False NoSuchCluster: KVCluster demo not found in namespace " + b.ns))
		b.create(ctx, `{access: {}}`)
		b.waitConverged(ctx)
		Eventually(ready).Should(HavePrefix("True InForce"))
		Expect(checkout.Status.Revision).To(BeNumerically(">", 0))
		password := string(secret(ctx, "checkout-kv").Data["password"])
		Expect(b.kube.login("checkout", password)).To(BeTrue())

		change := func(rules string) {
			GinkgoHelper()
			Eventually(func() error {
				Expect(api.Get(ctx, client.ObjectKeyFromObject(checkout), checkout)).To(Succeed())
				checkout.Spec.Rules = rules
				return api.Update(ctx, checkout)
			}).Should(Succeed())
		}
		change("~cart:* +nosuch")
		Eventually(ready).Should(HavePrefix("False RulesInvalid: Error in ACL SETUSER modifier '+nosuch'"))
		change("~cart:* nopass")
		Eventually(ready).Should(HavePrefix("False RulesInvalid: Error in ACL SETUSER modifier 'nopass'"))
		Expect(b.kube.login("checkout", password)).To(BeTrue(), "the user can still log in")
		change("~cart:* +@read")
		Eventually(ready).Should(HavePrefix("True InForce"))

		Expect(api.Delete(ctx, checkout)).To(Succeed())
		Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(checkout), checkout) }).ShouldNot(Succeed())
		Expect(b.kube.login("checkout", password)).To(BeFalse(), "the user is deleted before its KVUser")

		By("deleting the KVCluster before its KVUser")
		last := &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "last"}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
		Expect(api.Create(ctx, last)).To(Succeed())
		secret(ctx, "last-kv")
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		Expect(api.Delete(ctx, last)).To(Succeed())
		Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(last), last) }).ShouldNot(Succeed())
		b.waitDeleted(ctx)
	})

	It("is enabled on a running cluster in stages", func(ctx context.Context) {
		b.image = oldImage
		b.stopOperator()
		b.startOperator()
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessOptional} })
		Eventually(func() string {
			b.advanceClock(ctx, podGrace)
			return conditionSummary(b.get(ctx), v1alpha1.ConditionDegraded)
		}).
			WithPolling(200 * time.Millisecond).Should(Equal("True ImageTooOld"))
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ImageTooOld")).To(ContainSubstring("all clients are still served: set spec.image to a newer image"))
		Expect(mode(ctx)()).To(Equal(v1alpha1.AccessOpen))

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:one" })
		Eventually(mode(ctx)).Should(Equal(v1alpha1.AccessOptional))
		b.waitConverged(ctx)
		pods := b.pods(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access.Mode = v1alpha1.AccessRequired })
		Eventually(mode(ctx)).Should(Equal(v1alpha1.AccessRequired))
		Consistently(func() any { return b.pods(ctx) }, time.Second, 100*time.Millisecond).Should(Equal(pods), "no pod restarts")
		Expect(b.kube.login("default", string(secret(ctx, "demo-access").Data["password"]))).To(BeTrue())
	})
})
