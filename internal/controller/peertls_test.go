package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

func (e *testEnv) waitPeerTLS(ctx context.Context, mode v1alpha1.PeerTLSMode) {
	e.t.Helper()
	e.Eventually(func() v1alpha1.PeerTLSMode { return e.get(ctx).Status.PeerTLS.Mode }).Should(Equal(mode))
}

func (e *testEnv) secret(ctx context.Context, name string) *corev1.Secret {
	e.t.Helper()
	s := &corev1.Secret{}
	e.Expect(api.Get(ctx, e.key(name), s)).To(Succeed())
	return s
}

func (e *testEnv) certExpiry(ctx context.Context, name string) time.Time {
	e.t.Helper()
	i, err := identityOf(e.secret(ctx, name))
	e.Expect(err).NotTo(HaveOccurred())
	return i.Expires()
}

func TestPeerTLS(t *testing.T) {
	t.Parallel()

	t.Run("is enabled from the start and renews certificates without a restart", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.waitConverged(ctx)
		b.waitPeerTLS(ctx, v1alpha1.PeerTLSRequired)
		before := b.pods(ctx)
		b.Expect(environment(b.pod(ctx, 0))).
			To(HaveKeyWithValue("RINGKV_REQUIRE_PEER_TLS", "true"), "a new pod requires peer certificates from the start")
		for _, v := range b.pod(ctx, 0).Spec.Volumes {
			if v.Secret != nil {
				b.Expect(v.Secret.SecretName).To(Equal("demo-peer"), "no pod mounts the CA Secret")
			}
		}
		b.secret(ctx, "demo-viewer")

		first := b.certExpiry(ctx, "demo-peer")
		b.advanceClock(ctx, 246*24*time.Hour) // the certificate lasts 365 days and is renewed 120 days before it expires
		b.Eventually(func() time.Time { return b.certExpiry(ctx, "demo-peer") }).Should(BeTemporally(">", first))

		t.Log("deleting the CA Secret, which generates a new CA")
		old := string(b.secret(ctx, "demo-ca").Data[corev1.TLSCertKey])
		b.Expect(api.Delete(ctx, b.secret(ctx, "demo-ca"))).To(Succeed())
		b.Eventually(func(g Gomega) {
			b.advanceClock(ctx, time.Minute)
			now := &corev1.Secret{}
			g.Expect(api.Get(ctx, b.key("demo-ca"), now)).To(Succeed())
			authority := string(now.Data[corev1.TLSCertKey])
			g.Expect(authority).NotTo(Equal(old))
			g.Expect(string(b.secret(ctx, "demo-peer").Data[objects.ClientCAKey])).To(Equal(authority), "the old CA is no longer trusted")
		}).WithPolling(200 * time.Millisecond).Should(Succeed())
		b.waitConverged(ctx)
		b.Expect(b.pods(ctx)).To(Equal(before), "certificate rotation restarts no pod")
		b.Expect(b.events.allWarnings()).
			To(Or(BeEmpty(), HaveEach(ContainSubstring("too long ago to count"))), "only the clock jump may cause warnings")
	})

	t.Run("is enabled in an old cluster, and can be disabled", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.createOldCluster(ctx, "")
		b.kube.set(func(k *fakeKube) { k.watching = true })
		b.waitPeerTLS(ctx, v1alpha1.PeerTLSRequired)
		after := b.pods(ctx)
		b.waitConverged(ctx)
		b.Expect(environment(b.pod(ctx, 0))).To(HaveKeyWithValue("RINGKV_REQUIRE_PEER_TLS", "false"), "it had to accept plaintext peers")
		var set appsv1.StatefulSet
		b.Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, b.key("demo"), &set)).To(Succeed())
			g.Expect(objects.SecurityOf(&set).RequirePeerTLS).To(BeTrue(), "new pods require peer TLS from the start")
		}).Should(Succeed())
		b.scale(ctx, 4)
		b.waitConverged(ctx)
		for name, uid := range after {
			b.Expect(b.pods(ctx)).To(HaveKeyWithValue(name, uid), "existing pods are not restarted")
		}

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.PeerTLS = &v1alpha1.PeerTLSSpec{Mode: v1alpha1.PeerTLSDisabled} })
		b.waitPeerTLS(ctx, v1alpha1.PeerTLSDisabled)
		b.waitConverged(ctx)
		b.kube.set(func(k *fakeKube) { b.Expect(k.maxNotReady).To(Equal(1), "pods restart one at a time") })
		b.Expect(b.events.allReasons()).To(ContainElements("PeerTLSBegins", "PeerTLSEnds"))
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionUnprotected, "True NoPassword")).To(HaveSuffix("remove spec.peerTLS.mode"))
		b.Expect(b.events.allWarnings()).To(HaveEach(ContainSubstring("Unprotected is True")))
	})

	t.Run("stays on in a cluster with a password", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 1, replicationFactor: 1, peerTLS: {mode: Disabled}}`)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionStalled, "True InvalidSpec")).To(ContainSubstring("set spec.access.mode to Open"))
		b.Eventually(b.accessMode(ctx)).Should(Equal(v1alpha1.AccessRequired))
		b.waitPeerTLS(ctx, v1alpha1.PeerTLSRequired)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessOpen} })
		b.waitPeerTLS(ctx, v1alpha1.PeerTLSDisabled)
		b.Expect(b.waitConverged(ctx).Status.Access.Mode).To(Equal(v1alpha1.AccessOpen))
	})

	t.Run("uses user-provided Secrets and validates the certificate names", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{peerTLS: {issuerSecretName: company}}`)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).To(ContainSubstring("CA Secret company not found"))
		b.Expect(api.Create(ctx, b.newTLSSecret("company"))).To(Succeed())
		b.Eventually(func() string { return b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable") }).
			Should(ContainSubstring("cannot sign other certificates"))
		theirs := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-ca"}}
		b.Expect(apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(theirs), theirs))).
			To(BeTrue(), "no CA is generated when the user provides one")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.PeerTLS = nil })
		b.waitConverged(ctx)
		b.waitPeerTLS(ctx, v1alpha1.PeerTLSRequired)

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.PeerTLS = &v1alpha1.PeerTLSSpec{SecretName: "company", OperatorSecretName: "company"}
		})
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CertificateUnusable")).To(
			ContainSubstring("must have the DNS name node.demo." + b.ns + ".ringkv.internal"))
		b.waitCondition(ctx, v1alpha1.ConditionAvailable, "True AllPartitionsAvailable")
	})
}
