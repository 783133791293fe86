package controller

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

var _ = Describe("Peer TLS of a KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	waitMode := func(ctx context.Context, mode v1alpha1.PeerTLSMode) {
		GinkgoHelper()
		Eventually(func() v1alpha1.PeerTLSMode { return b.get(ctx).Status.PeerTLS.Mode }).Should(Equal(mode))
	}
	secret := func(ctx context.Context, name string) *corev1.Secret {
		GinkgoHelper()
		s := &corev1.Secret{}
		Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: name}, s)).To(Succeed())
		return s
	}
	ends := func(ctx context.Context, name string) time.Time {
		GinkgoHelper()
		i, err := certBundle(secret(ctx, name).Data).identity()
		Expect(err).NotTo(HaveOccurred())
		return i.Expires()
	}

	It("is enabled from the start and renews certificates without a restart", func(ctx context.Context) {
		b.create(ctx, "")
		c := b.waitConverged(ctx)
		waitMode(ctx, v1alpha1.PeerTLSRequired)
		Expect(c.Status.Access.Mode).To(Equal(v1alpha1.AccessOpen), "access is open by default")
		before := b.pods(ctx)
		Expect(environment(b.pod(ctx, 0))).To(HaveKeyWithValue("RINGKV_REQUIRE_PEER_TLS", "true"), "a new pod requires peer certificates from the start")
		for _, v := range b.pod(ctx, 0).Spec.Volumes {
			if v.Secret != nil {
				Expect(v.Secret.SecretName).To(Equal("demo-peer"), "no pod mounts the CA Secret")
			}
		}
		secret(ctx, "demo-viewer")

		first := ends(ctx, "demo-peer")
		b.advanceClock(ctx, nodeCertLifetime-nodeCertRenewBefore+day)
		Eventually(func() time.Time { return ends(ctx, "demo-peer") }).Should(BeTemporally(">", first))

		By("deleting the CA Secret, which generates a new CA")
		old := string(secret(ctx, "demo-ca").Data[corev1.TLSCertKey])
		Expect(api.Delete(ctx, secret(ctx, "demo-ca"))).To(Succeed())
		Eventually(func(g Gomega) {
			b.advanceClock(ctx, time.Minute)
			now := &corev1.Secret{}
			g.Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo-ca"}, now)).To(Succeed())
			authority := string(now.Data[corev1.TLSCertKey])
			g.Expect(authority).NotTo(Equal(old))
			g.Expect(string(secret(ctx, "demo-peer").Data[objects.ClientCAKey])).To(Equal(authority), "the old CA is no longer trusted")
		}).WithPolling(200 * time.Millisecond).Should(Succeed())
		b.waitConverged(ctx)
		Expect(b.pods(ctx)).To(Equal(before), "certificate rotation restarts no pod")
		Expect(b.events.allWarnings()).To(Or(BeEmpty(), HaveEach(ContainSubstring("too long ago to count"))), "only the clock jump may cause warnings")
	})

	It("can be enabled and disabled on a running cluster", func(ctx context.Context) {
		b.stopOperator()
		b.noSecrets = true // the operator issues no certificates
		b.startOperator()
		b.create(ctx, "")
		b.waitConverged(ctx)
		waitMode(ctx, v1alpha1.PeerTLSDisabled)
		before := b.pods(ctx)
		b.stopOperator()
		c := b.get(ctx)
		c.Status.PeerTLS, c.Status.Access = v1alpha1.PeerTLSStatus{}, v1alpha1.AccessStatus{} // as written by early operator versions
		Expect(api.Status().Update(ctx, c)).To(Succeed())
		b.noSecrets = false
		b.startOperator()
		Consistently(func() any { return b.pods(ctx) }, "2s", "200ms").Should(Equal(before), "an operator upgrade restarts no pod")

		b.kube.set(func(k *fakeKube) { k.watching, k.restarts = true, nil })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.PeerTLS = &v1alpha1.PeerTLSSpec{} })
		waitMode(ctx, v1alpha1.PeerTLSRequired)
		after := b.pods(ctx)
		b.waitConverged(ctx)
		Expect(environment(b.pod(ctx, 0))).NotTo(HaveKey("RINGKV_REQUIRE_PEER_TLS"), "it would reject peers without a certificate")
		var set appsv1.StatefulSet
		Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &set)).To(Succeed())
			g.Expect(objects.SecurityOf(&set).RequirePeerTLS).To(BeTrue(), "new pods require peer TLS from the start")
		}).Should(Succeed())
		b.scale(ctx, 4)
		b.waitConverged(ctx)
		for name, uid := range after {
			Expect(b.pods(ctx)).To(HaveKeyWithValue(name, uid), "existing pods are not restarted")
		}

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.PeerTLS = nil }) // mode: Disabled would do the same
		waitMode(ctx, v1alpha1.PeerTLSDisabled)
		b.waitConverged(ctx)
		b.kube.set(func(k *fakeKube) { Expect(k.maxNotReady).To(Equal(1), "pods restart one at a time") })
		Expect(b.events.allReasons()).To(ContainElements("PeerTLSBegins", "PeerTLSEnds"))
		Expect(b.events.allWarnings()).To(BeEmpty())
	})

	It("uses user-provided Secrets and validates the certificate names", func(ctx context.Context) {
		b.create(ctx, `{peerTLS: {issuerSecretName: company}}`)
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).To(ContainSubstring("CA Secret company not found"))
		Expect(api.Create(ctx, newTLSSecret(b.ns, "company"))).To(Succeed())
		Eventually(func() string { return b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable") }).
			Should(ContainSubstring("cannot sign other certificates"))
		theirs := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-ca"}}
		Expect(apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(theirs), theirs))).To(BeTrue(), "no CA is generated when the user provides one")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.PeerTLS = nil })
		b.waitConverged(ctx)
		waitMode(ctx, v1alpha1.PeerTLSRequired)

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.PeerTLS = &v1alpha1.PeerTLSSpec{SecretName: "company", OperatorSecretName: "company"}
		})
		Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).To(
			ContainSubstring("must have the DNS name node.demo." + b.ns + ".ringkv.internal"))
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "True AllPartitionsAvailable")
	})
})
