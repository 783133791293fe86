package controller

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/record"
	"github.com/ringkv/ringkv/internal/controller/secrets"
)

func (e *testEnv) liveRecord(ctx context.Context) *corev1.ConfigMap {
	e.t.Helper()
	cm := &corev1.ConfigMap{}
	e.Eventually(func() error { return api.Get(ctx, e.key("demo-map"), cm) }).Should(Succeed())
	return cm
}

// deleteSecrets stands in for the garbage collector.
func (e *testEnv) deleteSecrets(ctx context.Context, names ...string) {
	e.t.Helper()
	for _, name := range names {
		e.Expect(client.IgnoreNotFound(api.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: name}}))).To(Succeed())
	}
}

func (e *testEnv) deleteRecord(ctx context.Context) {
	e.t.Helper()
	e.Expect(api.Delete(ctx, e.liveRecord(ctx))).To(Succeed())
	e.deleteSecrets(ctx, "demo-retained-password")
}

func TestLostRecord(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, spec string) (ctx context.Context, e *testEnv, id, password string) {
		ctx, e = newTestEnv(t)
		e.create(ctx, spec)
		id = e.waitConverged(ctx).Status.ClusterID
		return ctx, e, id, string(e.waitSecret(ctx, "demo-retained-password").Data[objects.PasswordKey])
	}
	deleteCluster := func(ctx context.Context, e *testEnv) {
		e.waitDeleted(ctx)
		e.collectGarbage(ctx)
	}

	t.Run("is rebuilt with the password, whether or not the operator remembers it", func(t *testing.T) {
		ctx, e, id, password := start(t, "")
		e.deleteRecord(ctx)
		e.advanceClock(ctx, record.CacheTTL)
		e.Expect(e.liveRecord(ctx).Annotations).To(HaveKeyWithValue(objects.AnnotationInUse, "true"))
		e.Expect(e.waitSecret(ctx, "demo-retained-password").Data).To(HaveKeyWithValue(objects.PasswordKey, []byte(password)))

		e.stopOperator()
		e.deleteRecord(ctx)
		e.scale(ctx, 4)
		e.startOperator()
		e.Expect(e.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		e.Expect(e.waitSecret(ctx, "demo-retained-password").Data).To(HaveKeyWithValue(objects.PasswordKey, []byte(password)))
		e.Expect(e.kube.login("default", password)).To(BeTrue())
		e.Expect(e.events.allWarnings()).To(ContainElement(HavePrefix("RecordRebuilt")))
	})

	t.Run("replaces an old copy", func(t *testing.T) {
		ctx, e, _, _ := start(t, "")
		old := e.liveRecord(ctx)
		e.scale(ctx, 4)
		e.waitConverged(ctx)
		e.stopOperator()
		old.ResourceVersion = ""
		e.Expect(api.Update(ctx, old)).To(Succeed())
		e.scale(ctx, 3)
		e.startOperator()
		e.waitConverged(ctx)
	})

	t.Run("is rebuilt from all members of a stopped cluster, even if fewer are wanted", func(t *testing.T) {
		ctx, e, id, _ := start(t, `{nodes: 3, replicationFactor: 1}`)
		e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
		e.waitCondition(ctx, v1alpha1.ConditionReady, "True Stopped")
		e.stopOperator()
		e.deleteRecord(ctx)
		e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped, s.Nodes = false, 1 })
		e.startOperator()
		e.Expect(e.waitConverged(ctx).Status.ClusterID).To(Equal(id))
	})

	t.Run("keeps the password if the KVCluster is deleted and applied again", func(t *testing.T) {
		ctx, e, id, password := start(t, "")
		e.stopOperator()
		e.deleteRecord(ctx)
		e.Expect(api.Delete(ctx, e.get(ctx))).To(Succeed())
		e.startOperator()
		deleteCluster(ctx, e)
		e.Expect(e.liveRecord(ctx).Annotations).NotTo(HaveKey(objects.AnnotationInUse))
		e.create(ctx, "")
		e.Expect(e.waitConverged(ctx).Status.ClusterID).To(Equal(id))
		e.Expect(e.waitSecret(ctx, "demo-access").Data).To(HaveKeyWithValue(objects.PasswordKey, []byte(password)))
		e.Expect(e.kube.login("default", password)).To(BeTrue())
	})

	t.Run("does not change the password of volumes that a new KVCluster adopts", func(t *testing.T) {
		ctx, e, id, password := start(t, "")
		e.Expect(api.Delete(ctx, e.get(ctx))).To(Succeed())
		deleteCluster(ctx, e)
		e.deleteRecord(ctx)
		e.create(ctx, "")
		e.Expect(e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True CredentialsUnusable")).To(ContainSubstring("password has not changed"))
		e.Expect(e.get(ctx).Status.ClusterID).To(Equal(id))
		e.Expect(e.kube.login("default", password)).To(BeTrue())
	})
}

func TestOperatorKeepsReachingNodesWhoseCertificatesWereDeleted(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.create(ctx, "")
	e.waitConverged(ctx)
	old := e.waitSecret(ctx, objects.AuthorityName("demo")).Data[corev1.TLSCertKey]
	e.deleteSecrets(ctx, objects.AuthorityName("demo"), objects.PeerSecretName("demo"), objects.ViewerSecretName("demo"))
	e.advanceClock(ctx, secrets.CacheTTL)
	e.Eventually(func() string {
		return string(e.waitSecret(ctx, objects.PeerSecretName("demo")).Data[objects.ClientCAKey])
	}).
		ShouldNot(ContainSubstring(string(old)))
	e.scale(ctx, 4)
	e.waitConverged(ctx)
}
