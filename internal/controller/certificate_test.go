package controller

import (
	"context"
	"os"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// newTLSSecret returns a Secret with a certificate, its key and the CA.
func (a *apiTest) newTLSSecret(name string) *corev1.Secret {
	a.t.Helper()
	authority, err := certtest.NewAuthority()
	a.Expect(err).NotTo(HaveOccurred())
	files, err := authority.Write(a.t.TempDir(), "server", "demo")
	a.Expect(err).NotTo(HaveOccurred())
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: a.ns, Name: name},
		Type:       corev1.SecretTypeTLS, Data: map[string][]byte{},
	}
	for key, file := range map[string]string{corev1.TLSCertKey: files.Cert, corev1.TLSPrivateKeyKey: files.Key,
		objects.ClientCAKey: files.ClientCA} {
		secret.Data[key], err = os.ReadFile(file)
		a.Expect(err).NotTo(HaveOccurred())
	}
	return secret
}

// liveTLS returns the TLS settings in the StatefulSet's template.
func (e *testEnv) liveTLS(ctx context.Context) *v1alpha1.TLSSpec {
	e.t.Helper()
	var set appsv1.StatefulSet
	e.Expect(api.Get(ctx, e.key("demo"), &set)).To(Succeed())
	return objects.TLSOf(&set)
}

func (e *testEnv) servicePorts(ctx context.Context) (out []int32) {
	e.t.Helper()
	var service corev1.Service
	e.Expect(api.Get(ctx, e.key("demo"), &service)).To(Succeed())
	for _, p := range service.Spec.Ports {
		out = append(out, p.Port)
	}
	return out
}

func TestClientTLS(t *testing.T) {
	t.Parallel()
	t.Run("waits for a valid Secret, then rolls out pod by pod", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.watching, k.restarts = true, nil })

		tls := &v1alpha1.TLSSpec{SecretName: "demo-tls", ClientAuth: v1alpha1.ClientAuthRequire, Plain: v1alpha1.PlainAllowed}
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.TLS = tls })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).
			To(ContainSubstring("Secret demo-tls not found: create it with kubectl create secret tls"))
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionAvailable, "True AllPartitionsAvailable")).NotTo(BeEmpty())
		secret := b.newTLSSecret("demo-tls")
		authority := secret.Data[objects.ClientCAKey]
		delete(secret.Data, objects.ClientCAKey)
		b.Expect(api.Create(ctx, secret)).To(Succeed())
		wantText := func() string { return b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable") }
		b.Eventually(wantText).Should(ContainSubstring("has no ca.crt"))
		b.Expect(b.liveTLS(ctx)).To(BeNil())
		b.Expect(b.pods(ctx)).To(Equal(before), "an invalid Secret restarts no pod")

		secret.Data[objects.ClientCAKey] = authority
		b.Expect(api.Update(ctx, secret)).To(Succeed())
		b.waitPodsReplaced(ctx, before)
		b.waitConverged(ctx)
		b.Expect(b.liveTLS(ctx)).To(Equal(tls))
		b.waitCondition(ctx, v1alpha1.ConditionUnprotected, "True PlainPortsOpen")
		b.Expect(b.servicePorts(ctx)).To(ConsistOf(int32(6379), int32(6380), int32(8080), int32(6389), int32(6390), int32(8443)))
		b.kube.set(func(k *fakeKube) { b.Expect(k.maxNotReady).To(Equal(1), "pods restart one at a time") })
		b.Expect(b.earlyEvictions.Load()).To(BeZero(), "each would delay the rollout by ten seconds")
	})

	t.Run("keeps the plaintext ports of a running cluster until client certificates are required", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, oneNode)
		b.waitConverged(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.TLS = &v1alpha1.TLSSpec{SecretName: "demo-tls", Generate: &v1alpha1.GeneratedCertificate{}}
		})
		b.Expect(b.waitConverged(ctx).Spec.TLS.Plain).To(BeEmpty(), "the schema has no default")
		b.Expect(environment(b.pod(ctx, 0))).To(HaveKeyWithValue("RINGKV_PLAIN_BIND", "0.0.0.0"))
		b.loseStatus(ctx)
		b.Expect(b.waitConverged(ctx).Status.PlainPorts).To(Equal(v1alpha1.PlainAllowed))
		b.Expect(b.servicePorts(ctx)).To(ContainElement(int32(6379)))

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.TLS.ClientAuth = v1alpha1.ClientAuthRequire })
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionUnprotected)).To(Equal("missing"))
		b.Expect(b.pod(ctx, 0).Spec.Containers[0].Args).To(ContainElement("--plain-bind=localhost"))
		b.Expect(b.servicePorts(ctx)).NotTo(ContainElement(int32(6379)))
		b.Expect(b.secret(ctx, "demo-access").Data).To(HaveKey(objects.ClientCertificateKey))
	})

	t.Run("stays unchanged and restarts no pod while its Secret is missing", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		secret := b.newTLSSecret("demo-tls")
		b.Expect(api.Create(ctx, secret)).To(Succeed())
		b.create(ctx, `{tls: {secretName: demo-tls}}`)
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.Expect(api.Delete(ctx, secret)).To(Succeed())
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:three" })
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")
		b.Consistently(func() any { return b.pods(ctx) }, "2s", "200ms").Should(Equal(before))
		b.Expect(b.liveTLS(ctx)).To(Equal(&v1alpha1.TLSSpec{SecretName: "demo-tls", ClientAuth: v1alpha1.ClientAuthNone,
			Plain: v1alpha1.PlainRefused}))
		b.Expect(b.servicePorts(ctx)).To(ConsistOf(int32(6389), int32(6390), int32(8443)), "a cluster created with TLS has no plaintext ports")

		b.Expect(api.Create(ctx, b.newTLSSecret("demo-tls"))).To(Succeed())
		b.Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:three"))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.TLS = nil })
		b.Eventually(func() any { return b.liveTLS(ctx) }).Should(BeNil())
		b.waitConverged(ctx)
		b.Expect(b.servicePorts(ctx)).To(ConsistOf(int32(6379), int32(6380), int32(8080)))
	})
}
