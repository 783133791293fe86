package controller

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// oneNode is the spec of the smallest cluster.
const oneNode = `{nodes: 1, replicationFactor: 1}`

// createOldCluster creates a cluster as early operators did, without a password or peer TLS, and then starts the current operator.
func (e *testEnv) createOldCluster(ctx context.Context, spec string) {
	e.t.Helper()
	e.stopOperator()
	e.create(ctx, spec)
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessOpen} })
	e.noSecrets = true
	e.startOperator()
	e.Expect(e.waitConverged(ctx).Status.PeerTLS.Mode).To(Equal(v1alpha1.PeerTLSDisabled))
	e.stopOperator()
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = nil })
	e.forgetAccess(ctx)
	e.noSecrets = false
	e.startOperator()
}

// forgetAccess removes what operators before 0.6.0 did not record. The operator must be stopped.
func (e *testEnv) forgetAccess(ctx context.Context) {
	e.t.Helper()
	record := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: objects.RecordName("demo")}}
	patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"ringkv.dev/access":null}}}`))
	e.Expect(api.Patch(ctx, record, patch)).To(Succeed())
	c := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: "demo"}}
	patch = client.RawPatch(types.MergePatchType, []byte(`{"status":{"access":{"default":null},"plainPorts":null}}`))
	e.Expect(client.IgnoreNotFound(api.Status().Patch(ctx, c, patch))).To(Succeed())
}

// loseStatus restarts the operator with an empty status, as after a restore with Velero.
func (e *testEnv) loseStatus(ctx context.Context) {
	e.t.Helper()
	e.stopOperator()
	c := e.get(ctx)
	c.Status = v1alpha1.KVClusterStatus{}
	e.Expect(api.Status().Update(ctx, c)).To(Succeed())
	e.startOperator()
}

// deleteKeepingVolumes deletes the KVCluster and what Kubernetes would delete with it.
func (e *testEnv) deleteKeepingVolumes(ctx context.Context) {
	e.t.Helper()
	c := e.get(ctx)
	e.Expect(api.Delete(ctx, c)).To(Succeed())
	e.waitDeleted(ctx)
	e.Eventually(func() map[string]types.UID { return e.pods(ctx) }).Should(BeEmpty())
	all := e.clusterObjects(ctx)
	for _, name := range e.dependentsOf(ctx, c) {
		e.Expect(client.IgnoreNotFound(api.Delete(ctx, all[name]))).To(Succeed())
	}
	e.clockOffset.Add(int64(secrets.CacheTTL))
}

// setUsers changes users as ACL SETUSER does.
func (e *testEnv) setUsers(users ...cluster.SetUser) {
	e.t.Helper()
	var err error
	e.kube.withNodeState(func(k *fakeKube) { k.users, err = k.users.Apply(cluster.ChangeUsers{Set: users}) })
	e.Expect(err).NotTo(HaveOccurred())
}

func (e *testEnv) createPassword(ctx context.Context, name, password string) *corev1.Secret {
	e.t.Helper()
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: name}, StringData: map[string]string{"password": password}}
	e.Expect(api.Create(ctx, secret)).To(Succeed())
	return secret
}

// expectPassword waits until the operator has recorded the Secret, and checks that only its password logs in.
func (e *testEnv) expectPassword(ctx context.Context, secret, password string) {
	e.t.Helper()
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Status.ObservedGeneration).To(Equal(c.Generation))
		g.Expect(c.Status.Access.Default.SecretName).To(Equal(secret))
		g.Expect(c.Status.Access.Mode).To(Equal(v1alpha1.AccessRequired))
		g.Expect(e.kube.login("default", password)).To(BeTrue())
	})
	e.Expect(e.kube.login("default", "")).To(BeFalse())
}

func TestAbsentAccess(t *testing.T) {
	t.Parallel()
	const first, second = "the-first-long-password", "the-second-long-password"

	t.Run("keeps following the Secret that the spec named last", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		own := b.createPassword(ctx, "own", first)
		b.create(ctx, `{nodes: 1, replicationFactor: 1, access: {secretName: own, metrics: Required}}`)
		b.waitConverged(ctx)
		pods := b.pods(ctx)
		b.Expect(api.Patch(ctx, b.get(ctx), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"access":null}}`)))).To(Succeed())
		b.expectPassword(ctx, "own", first)

		b.loseStatus(ctx)
		b.changeSecret(ctx, "own", map[string]string{"password": second})
		b.expectPassword(ctx, "own", second)
		b.waitConverged(ctx)
		b.Expect(b.pods(ctx)).To(Equal(pods))

		t.Log("adopting the volumes while the Secret is missing")
		b.deleteKeepingVolumes(ctx)
		b.Expect(api.Delete(ctx, own)).To(Succeed())
		b.create(ctx, oneNode)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CredentialsUnusable")).To(ContainSubstring("Secret own not found"))
		b.Expect(b.kube.login("default", second)).To(BeTrue())
		b.createPassword(ctx, "own", first)
		b.expectPassword(ctx, "own", first)
		b.Expect(environment(b.pod(ctx, 0))).To(HaveKey("RINGKV_METRICS_LOGIN"))
		b.Expect(api.Get(ctx, b.key("demo-access"), &corev1.Secret{})).To(MatchError(ContainSubstring("not found")))
	})

	t.Run("keeps the password of volumes that an older operator has left", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 1, replicationFactor: 1, access: {}}`)
		b.waitConverged(ctx)
		password := string(b.secret(ctx, "demo-access").Data["password"])
		b.waitSecret(ctx, objects.RetainedPasswordName("demo"))
		b.deleteKeepingVolumes(ctx)
		b.stopOperator()
		b.forgetAccess(ctx)
		b.startOperator()
		b.create(ctx, oneNode)
		b.expectPassword(ctx, "demo-access", password)
		b.Expect(string(b.secret(ctx, "demo-access").Data["password"])).To(Equal(password))
	})

	t.Run("leaves an old cluster open, and then with the users that were set by hand", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.createOldCluster(ctx, oneNode)
		b.Expect(b.waitConverged(ctx).Status.Access).To(Equal(v1alpha1.AccessStatus{
			Mode: v1alpha1.AccessOpen, Default: v1alpha1.AccessDefault{Mode: v1alpha1.AccessUnmanaged},
		}))
		b.deleteKeepingVolumes(ctx)
		b.create(ctx, oneNode)
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionUnprotected)).To(Equal("True NoPassword"))
		b.Expect(b.pod(ctx, 0).Spec.Containers[0].Args).NotTo(ContainElement("--require-login"))

		b.setUsers(cluster.SetUser{Name: "default", Rules: []string{">by-hand"}})
		b.stopOperator()
		b.forgetAccess(ctx)
		b.startOperator()
		b.Eventually(func() v1alpha1.AccessStatus { return b.get(ctx).Status.Access }).Should(Equal(v1alpha1.AccessStatus{
			Mode: v1alpha1.AccessRequired, Revision: 1, Default: v1alpha1.AccessDefault{Mode: v1alpha1.AccessUnmanaged},
		}))
		b.Expect(b.kube.login("default", "by-hand")).To(BeTrue())
		b.Expect(api.Get(ctx, b.key("demo-access"), &corev1.Secret{})).To(MatchError(ContainSubstring("not found")))
	})

	t.Run("does not start a cluster open if the operator may not create Secrets", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.stopOperator()
		b.noSecrets = true
		b.startOperator()
		b.create(ctx, oneNode)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).
			To(And(ContainSubstring("spec.peerTLS.secretName"), ContainSubstring("Secret demo-access not found")))
		b.Expect(objects.SecurityOf(b.statefulSet(ctx))).To(And(HaveField("RequireLogin", true), HaveField("RequirePeerTLS", true)))
	})
}

func TestMisspelledSecretNameKeepsThePassword(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, oneNode)
	b.waitConverged(ctx)
	password := string(b.secret(ctx, "demo-access").Data["password"])
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{SecretName: "demo-acess"} })
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CredentialsUnusable")).To(ContainSubstring("Secret demo-acess not found"))
	b.expectPassword(ctx, "demo-access", password)
	b.Expect(api.Get(ctx, b.key("demo-acess"), &corev1.Secret{})).To(MatchError(ContainSubstring("not found")))

	b.createPassword(ctx, "demo-acess", "it-was-meant-after-all")
	b.expectPassword(ctx, "demo-acess", "it-was-meant-after-all")
	b.Expect(b.kube.login("default", password)).To(BeFalse())
}
