package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func (e *testEnv) accessMode(ctx context.Context) func() v1alpha1.AccessMode {
	return func() v1alpha1.AccessMode { return e.get(ctx).Status.Access.Mode }
}

func (e *testEnv) waitSecret(ctx context.Context, name string) *corev1.Secret {
	e.t.Helper()
	s := &corev1.Secret{}
	e.Eventually(func() error { return api.Get(ctx, e.key(name), s) }).Should(Succeed())
	return s
}

// changeSecret replaces the data of a Secret and expires the operator's cached copy.
func (e *testEnv) changeSecret(ctx context.Context, name string, content map[string]string) {
	e.t.Helper()
	e.Eventually(func() error {
		s := e.waitSecret(ctx, name)
		s.Data, s.StringData = nil, content
		return api.Update(ctx, s)
	}).Should(Succeed())
	e.passTime(ctx, secrets.CacheTTL)
}

func TestAccess(t *testing.T) {
	t.Parallel()

	t.Run("requires the generated password from the start", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 3, replicationFactor: 3}`)
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionUnprotected)).To(Equal("missing"))
		b.Expect(b.accessMode(ctx)()).To(Equal(v1alpha1.AccessRequired), "clients can log in as soon as the cluster is Available")
		b.Expect(b.pod(ctx, 0).Spec.Containers[0].Args).To(ContainElement("--require-login"))
		made := b.waitSecret(ctx, "demo-access").Data
		b.Expect(made["password"]).To(HaveLen(26))
		b.Expect(string(made["uri"])).To(Equal("redis://default:" + string(made["password"]) + "@demo." + b.ns + ".svc:6379"))
		b.Expect(b.kube.login("default", string(made["password"]))).To(BeTrue())
		b.Expect(b.kube.login("default", "")).To(BeFalse())
		before := b.pods(ctx)

		t.Log("adding a second password, then removing the first")
		next := "correct-horse-battery-staple"
		b.changeSecret(ctx, "demo-access", map[string]string{"password": next + "\n", "previousPassword": string(made["password"])})
		b.Eventually(func() bool { return b.kube.login("default", next) }).Should(BeTrue())
		b.Expect(b.kube.login("default", string(made["password"]))).To(BeTrue())
		b.Expect(b.events.allReasons()).To(ContainElement("LineBreakIgnored"))
		b.Eventually(func() string { return string(b.waitSecret(ctx, "demo-access").Data["uri"]) }).Should(ContainSubstring(":" + next + "@"))
		b.changeSecret(ctx, "demo-access", map[string]string{"password": next})
		b.Eventually(func() bool { return b.kube.login("default", string(made["password"])) }).Should(BeFalse())
		b.Expect(b.kube.login("default", next)).To(BeTrue())

		t.Log("setting a password that is too short")
		b.changeSecret(ctx, "demo-access", map[string]string{"password": "secret"})
		message := b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CredentialsUnusable")
		b.Expect(message).To(ContainSubstring("password in Secret demo-access has 6 characters: it must have at least 16"))
		b.Expect(b.kube.login("default", next)).To(BeTrue(), "the previous password remains valid")
		b.changeSecret(ctx, "demo-access", map[string]string{"password": next})

		t.Log("disabling authentication without restarting pods")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessOptional} })
		b.Eventually(b.accessMode(ctx)).Should(Equal(v1alpha1.AccessOptional))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access.Mode = v1alpha1.AccessOpen })
		b.Eventually(b.accessMode(ctx)).Should(Equal(v1alpha1.AccessOpen))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = nil })
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionUnprotected)).To(Equal("True NoPassword"), "it stays open")
		b.Expect(b.pods(ctx)).To(Equal(before))
		b.Expect(b.events.allWarnings()).To(HaveEach(Or(HavePrefix("CredentialsUnusable"), HavePrefix("NoPassword"))))
		b.Expect(b.events.allWarnings()).To(ContainElement(HavePrefix("NoPassword")))
		for _, text := range b.events.notes {
			b.Expect(text).NotTo(Or(ContainSubstring(next), ContainSubstring(string(made["password"]))), "events must not contain passwords")
		}
	})

	t.Run("ends a lockout, and resets the password when its Secret is deleted", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.createOldCluster(ctx, "")
		b.setUsers(cluster.SetUser{Name: "default", Rules: []string{"reset"}}, cluster.SetUser{Name: "app", Rules: []string{"on", ">pw"}})

		b.Expect(api.Patch(ctx, b.get(ctx), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"access":{}}}`)))).To(Succeed())
		first := b.waitSecret(ctx, "demo-access")
		b.Eventually(func() bool { return b.kube.login("default", string(first.Data["password"])) }).Should(BeTrue())
		b.Expect(b.kube.rulesOf("default")).To(HaveSuffix("~* &* +@all"))
		b.Expect(b.kube.login("default", "")).To(BeFalse())
		b.Expect(b.kube.login("app", "pw")).To(BeTrue())
		b.waitConverged(ctx)

		warned := len(b.events.allWarnings())
		b.Expect(api.Delete(ctx, first)).To(Succeed())
		b.advanceClock(ctx, secrets.CacheTTL)
		second := b.waitSecret(ctx, "demo-access")
		b.Eventually(func() bool { return b.kube.login("default", string(second.Data["password"])) }).Should(BeTrue())
		b.Expect(b.kube.login("default", string(first.Data["password"]))).To(BeFalse())
		b.Expect(b.events.allWarnings()[warned:]).To(ContainElement(ContainSubstring("PasswordReset")))
	})

	t.Run("admits declared users with their permissions", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		checkout := &v1alpha1.KVUser{
			ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "checkout"},
			Spec:       v1alpha1.KVUserSpec{Cluster: "demo", Rules: "~cart:* +@read +@write"},
		}
		b.Expect(api.Create(ctx, checkout)).To(Succeed())
		ready := func() string {
			b.Expect(api.Get(ctx, client.ObjectKeyFromObject(checkout), checkout)).To(Succeed())
			if c := meta.FindStatusCondition(checkout.Status.Conditions, v1alpha1.ConditionReady); c != nil {
				return string(c.Status) + " " + c.Reason + ": " + c.Message
			}
			return ""
		}
		b.Eventually(ready).Should(Equal("False NoSuchCluster: KVCluster demo not found in namespace " + b.ns))
		b.Expect(checkout.Finalizers).To(BeEmpty(), "without a cluster, it can be deleted after the operator is uninstalled")
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.Eventually(ready).Should(Equal("True InForce: the user can log in on all nodes"))
		b.Expect(checkout.Status.Revision).To(BeNumerically(">", 0))
		password := string(b.waitSecret(ctx, "checkout-kv").Data["password"])
		b.Expect(b.kube.login("checkout", password)).To(BeTrue())

		change := func(rules string) {
			b.t.Helper()
			b.Eventually(func() error {
				b.Expect(api.Get(ctx, client.ObjectKeyFromObject(checkout), checkout)).To(Succeed())
				checkout.Spec.Rules = rules
				return api.Update(ctx, checkout)
			}).Should(Succeed())
		}
		change("~cart:* +nosuch")
		b.Eventually(ready).Should(HavePrefix("False RulesInvalid: Error in ACL SETUSER modifier '+nosuch'"))
		change("~cart:* nopass")
		b.Eventually(ready).Should(HavePrefix("False RulesInvalid: Error in ACL SETUSER modifier 'nopass'"))
		b.Expect(b.kube.login("checkout", password)).To(BeTrue(), "the user can still log in")
		change("~cart:* +@read")
		b.Eventually(ready).Should(HavePrefix("True InForce"))

		setDatabases := func(list string) error {
			return api.Patch(ctx, checkout, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"databases":`+list+`}}`)))
		}
		b.Expect(setDatabases("[16]")).To(MatchError(ContainSubstring("less than or equal to 15")))
		b.Expect(setDatabases("[]")).To(MatchError(ContainSubstring("at least 1 items")))
		b.Expect(setDatabases("[3,1]")).To(Succeed())
		b.Eventually(func() string { return b.kube.rulesOf("checkout") }).Should(ContainSubstring("~cart:* resetchannels db=1,3 -@all +@read"))

		b.Expect(api.Delete(ctx, checkout)).To(Succeed())
		b.Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(checkout), checkout) }).ShouldNot(Succeed())
		b.Expect(b.kube.login("checkout", password)).To(BeFalse(), "the user is deleted before its KVUser")

		t.Log("deleting the KVCluster before its KVUser")
		last := &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "last"}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
		b.Expect(api.Create(ctx, last)).To(Succeed())
		b.waitSecret(ctx, "last-kv")
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.Expect(api.Delete(ctx, last)).To(Succeed())
		b.Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(last), last) }).ShouldNot(Succeed())
		b.waitDeleted(ctx)
	})

	t.Run("changes Secrets only after the nodes", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 2, replicationFactor: 2, access: {}}`)
		b.waitConverged(ctx)
		uri := func(name string) func() string {
			return func() string { return string(b.waitSecret(ctx, name).Data["uri"]) }
		}
		const next = "correct-horse-battery-staple"

		b.partitioned.Store(true)
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "Unknown NodesUnreachable")
		user := &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "shop"}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
		b.Expect(api.Create(ctx, user)).To(Succeed())
		b.changeSecret(ctx, "demo-access", map[string]string{"password": next})
		b.reconcileOnce(ctx)
		b.Eventually(func() []metav1.Condition {
			b.Expect(api.Get(ctx, b.key("shop"), user)).To(Succeed())
			return user.Status.Conditions
		}).Should(ConsistOf(HaveField("Reason", "NotInForce")))
		b.Expect(api.Get(ctx, b.key("shop-kv"), &corev1.Secret{})).To(MatchError(ContainSubstring("not found")))
		b.Expect(uri("demo-access")()).NotTo(ContainSubstring(next))
		b.partitioned.Store(false)
		b.Expect(b.kube.login("shop", string(b.waitSecret(ctx, "shop-kv").Data["password"]))).To(BeTrue())
		b.Eventually(uri("demo-access")).Should(ContainSubstring(next))

		t.Log("enabling TLS, with a rollout that is stuck at the first pod")
		b.Expect(api.Create(ctx, b.newTLSSecret("demo-tls"))).To(Succeed())
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-1"] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.TLS = &v1alpha1.TLSSpec{SecretName: "demo-tls", Plain: v1alpha1.PlainRefused}
		})
		b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False CopiesMissing")
		b.Expect(uri("demo-access")()).To(HaveSuffix(":6379"))
		b.Expect(b.servicePorts(ctx)).To(ContainElement(int32(6379)))
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-1"] = false })
		b.waitConverged(ctx)
		b.Expect(uri("demo-access")()).To(HaveSuffix(":6389"))
		b.Expect(b.servicePorts(ctx)).To(ConsistOf(int32(6389), int32(6390), int32(8443)))

		t.Log("disabling it in the same way")
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-1"] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.TLS = nil })
		b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False CopiesMissing")
		b.Expect(uri("demo-access")()).To(HaveSuffix(":6389"))
		b.Expect(b.servicePorts(ctx)).To(ContainElements(int32(6379), int32(6389)))
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-1"] = false })
		b.waitConverged(ctx)
		b.Expect(uri("demo-access")()).To(HaveSuffix(":6379"))
		b.Eventually(uri("shop-kv")).Should(HaveSuffix(":6379"))
	})

	t.Run("is enabled on a running cluster in stages", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{access: {mode: Open}}`)
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessOptional} })
		b.Eventually(b.accessMode(ctx)).Should(Equal(v1alpha1.AccessOptional))
		b.waitConverged(ctx)
		pods := b.pods(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access.Mode = v1alpha1.AccessRequired })
		b.Eventually(b.accessMode(ctx)).Should(Equal(v1alpha1.AccessRequired))
		b.Consistently(func() any { return b.pods(ctx) }, time.Second, 100*time.Millisecond).Should(Equal(pods), "no pod restarts")
		b.Expect(b.kube.login("default", string(b.waitSecret(ctx, "demo-access").Data["password"]))).To(BeTrue())
	})
}
