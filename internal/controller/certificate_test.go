package controller

import (
	"context"
	"os"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// newTLSSecret returns a Secret with a certificate, its key and the CA.
func newTLSSecret(namespace, name string) *corev1.Secret {
	GinkgoHelper()
	authority, err := certtest.NewAuthority()
	Expect(err).NotTo(HaveOccurred())
	files, err := authority.Write(GinkgoT().TempDir(), "server", "demo")
	Expect(err).NotTo(HaveOccurred())
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Type:       corev1.SecretTypeTLS, Data: map[string][]byte{},
	}
	for key, file := range map[string]string{corev1.TLSCertKey: files.Cert, corev1.TLSPrivateKeyKey: files.Key, objects.ClientCAKey: files.ClientCA} {
		secret.Data[key], err = os.ReadFile(file)
		Expect(err).NotTo(HaveOccurred())
	}
	return secret
}

var _ = Describe("TLS of a KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	// liveTLS returns the TLS settings in the StatefulSet's template.
	liveTLS := func(ctx context.Context) *v1alpha1.TLSSpec {
		GinkgoHelper()
		var set appsv1.StatefulSet
		Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &set)).To(Succeed())
		return objects.TLSOf(&set)
	}
	ports := func(ctx context.Context) (out []int32) {
		GinkgoHelper()
		var service corev1.Service
		Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &service)).To(Succeed())
		for _, p := range service.Spec.Ports {
			out = append(out, p.Port)
		}
		return out
	}

	It("waits for a valid Secret, then rolls out pod by pod", func(ctx context.Context) {
		b.create(ctx, "")
		b.waitConverged(ctx)
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.watching, k.restarts = true, nil })

		tls := &v1alpha1.TLSSpec{SecretName: "demo-tls", ClientAuth: v1alpha1.ClientAuthRequire, Plain: v1alpha1.PlainAllowed}
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.TLS = tls })
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).To(ContainSubstring("Secret demo-tls not found: create it with kubectl create secret tls"))
		Expect(b.waitCondition(ctx, v1alpha1.ConditionAvailable, "True AllPartitionsAvailable")).NotTo(BeEmpty())
		secret := newTLSSecret(b.ns, "demo-tls")
		authority := secret.Data[objects.ClientCAKey]
		delete(secret.Data, objects.ClientCAKey)
		Expect(api.Create(ctx, secret)).To(Succeed())
		says := func() string { return b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable") }
		Eventually(says).Should(ContainSubstring("has no ca.crt"))
		Expect(liveTLS(ctx)).To(BeNil())
		Expect(b.pods(ctx)).To(Equal(before), "an invalid Secret restarts no pod")

		secret.Data[objects.ClientCAKey] = authority
		Expect(api.Update(ctx, secret)).To(Succeed())
		b.waitPodsReplaced(ctx, before)
		b.waitConverged(ctx)
		Expect(liveTLS(ctx)).To(Equal(tls))
		Expect(ports(ctx)).To(ConsistOf(int32(6379), int32(6380), int32(8080), int32(6389), int32(6390), int32(8443)))
		b.kube.set(func(k *fakeKube) { Expect(k.maxNotReady).To(Equal(1), "pods restart one at a time") })
	})

	It("stays unchanged and restarts no pod while its Secret is missing", func(ctx context.Context) {
		secret := newTLSSecret(b.ns, "demo-tls")
		Expect(api.Create(ctx, secret)).To(Succeed())
		b.create(ctx, `{tls: {secretName: demo-tls}}`)
		b.waitConverged(ctx)
		before := b.pods(ctx)
		Expect(api.Delete(ctx, secret)).To(Succeed())
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:three" })
		b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")
		Consistently(func() any { return b.pods(ctx) }, "2s", "200ms").Should(Equal(before))
		Expect(liveTLS(ctx)).To(Equal(&v1alpha1.TLSSpec{SecretName: "demo-tls", ClientAuth: v1alpha1.ClientAuthNone, Plain: v1alpha1.PlainAllowed}))

		Expect(api.Create(ctx, newTLSSecret(b.ns, "demo-tls"))).To(Succeed())
		Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:three"))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.TLS = nil })
		Eventually(func() any { return liveTLS(ctx) }).Should(BeNil())
		b.waitConverged(ctx)
		Expect(ports(ctx)).To(ConsistOf(int32(6379), int32(6380), int32(8080)))
	})

	DescribeTable("reports why a Secret is invalid", func(change func(*corev1.Secret), says string) {
		secret := newTLSSecret("shop", "demo-tls")
		change(secret)
		Expect(validateTLSSecret(secret, v1alpha1.ClientAuthRequire)).To(ContainSubstring(says))
	},
		Entry("no certificate", func(s *corev1.Secret) { delete(s.Data, "tls.crt") }, "Secret demo-tls has no tls.crt: spec.tls requires tls.crt, tls.key, ca.crt"),
		Entry("no key", func(s *corev1.Secret) { s.Data["tls.key"] = nil }, "has no tls.key"),
		Entry("an invalid certificate", func(s *corev1.Secret) { s.Data["tls.crt"] = []byte("x") }, "cannot be used: load the certificate and key"),
		Entry("a mismatched key", func(s *corev1.Secret) { s.Data["tls.key"] = newTLSSecret("shop", "other").Data["tls.key"] }, "does not match"),
		Entry("invalid CA certificates", func(s *corev1.Secret) { s.Data["ca.crt"] = []byte("x") }, "the client CA certificates"),
	)
})
