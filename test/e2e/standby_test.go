package e2e

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// standbySpecs tests a primary and its standby in two namespaces, which share only a bucket.
func standbySpecs() {
	It("switches over to a standby in another namespace, and fails over", Label("standby"), func(ctx SpecContext) {
		const east, west, name = framework.Namespace, framework.Namespace + "-west", "shop"
		Expect(env.SupportImage).NotTo(BeEmpty(), "RINGKV_SUPPORT_IMAGE is not set: `make e2e` builds it")
		fixture.Clear(ctx)
		fixture.Prepare(ctx)
		DeferCleanup(func(SpecContext) { fixture.MarkDirty() })
		location := env.StartStore(ctx)
		kvctl := func(namespace string, args ...string) (string, error) {
			return env.Kvctl(ctx, append([]string{"--namespace", namespace, "--cluster", name}, args...)...)
		}

		framework.Step("create the primary and the standby at once, from the same manifest")
		primary := framework.NewCluster(env, name)
		follow := &v1alpha1.FollowSpec{URL: location.URL, Endpoint: location.Endpoint, SecretName: location.SecretName}
		primary.Apply(ctx, 2, oneNode, func(s *v1alpha1.KVClusterSpec) {
			s.Backup = &v1alpha1.BackupSpec{BackupPlace: location, Log: &v1alpha1.BackupLogSpec{Every: metav1.Duration{Duration: 2 * time.Second}}}
		})
		createNamespace(ctx, west, location.SecretName)
		standby := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: west, Name: name}, Spec: primary.MustGet(ctx).Spec}
		standby.Spec.Follow = follow
		Expect(env.Client.Create(ctx, standby)).To(Succeed())
		defer func() { // DeferCleanup would run after the operator is uninstalled if this is the last spec
			Expect(env.Client.Delete(ctx, standby)).To(Succeed())
			framework.Within(ctx, framework.Deleted, func(g Gomega) { // its finalizer needs the operator
				g.Expect(apierrors.IsNotFound(env.Client.Get(ctx, client.ObjectKeyFromObject(standby), standby))).To(BeTrue())
			})
			Expect(env.Client.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: west}})).To(Succeed())
		}()
		primary.WaitAvailable(ctx, framework.FirstAvailable)
		Expect(kvctl(east, "put", "apple", "from-east")).Error().NotTo(HaveOccurred())
		expectRole(ctx, west, name, "Standby", 1, "Following")
		Expect(kvctl(west, "standby", "verify", "--timeout", "30s")).To(ContainSubstring("identical"))

		framework.Step("kubectl kv standby switchover")
		Expect(kvctl(west, "standby", "switchover", "--timeout", "40s")).To(ContainSubstring("now the primary"))
		expectRole(ctx, west, name, "Primary", 2, "Following")
		expectRole(ctx, east, name, "Standby", 2, "Following")
		framework.Within(ctx, framework.WriteAccepted, func(g Gomega) { // the operator has yet to apply the new primary's own password
			g.Expect(kvctl(west, "get", "apple", "--raw")).To(ContainSubstring("from-east"))
			g.Expect(kvctl(west, "put", "pear", "from-west")).Error().NotTo(HaveOccurred())
		})
		Expect(kvctl(east, "standby", "verify", "--timeout", "30s")).To(ContainSubstring("identical"))

		framework.Step("stop the new primary, and fail over with spec.promote")
		setStopped := func(stopped bool) {
			Expect(env.Client.Patch(ctx, standby, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"stopped":%t}}`, stopped)))).
				To(Succeed())
		}
		setStopped(true)
		framework.Within(ctx, framework.Deleted, func(g Gomega) {
			g.Expect(apierrors.IsNotFound(env.Client.Get(ctx, client.ObjectKey{Namespace: west, Name: name + "-0"}, &corev1.Pod{}))).To(BeTrue())
		})
		Expect(primary.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.Promote = &v1alpha1.PromoteSpec{Timeline: 3, Mode: v1alpha1.PromoteFailover}
		})).To(Succeed())
		expectRole(ctx, east, name, "Primary", 3, "NoStandby")
		Expect(kvctl(east, "get", "pear", "--raw")).To(ContainSubstring("from-west"))
		Expect(kvctl(east, "put", "plum", "after-failover")).Error().NotTo(HaveOccurred())

		framework.Step("the former primary returns, and refuses writes")
		setStopped(false)
		expectRole(ctx, west, name, "Superseded", 3, "Superseded")
		refusal, err := kvctl(west, "put", "plum", "lost")
		Expect(err).To(HaveOccurred())
		Expect(refusal).To(ContainSubstring("READONLY"))
	}, SpecTimeout(6*time.Minute))
}

// createNamespace creates a namespace with a copy of a Secret.
func createNamespace(ctx context.Context, namespace, secretName string) {
	GinkgoHelper()
	Expect(env.Client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})).To(Succeed())
	var secret corev1.Secret
	Expect(env.Client.Get(ctx, client.ObjectKey{Namespace: framework.Namespace, Name: secretName}, &secret)).To(Succeed())
	secret.ObjectMeta = metav1.ObjectMeta{Namespace: namespace, Name: secretName}
	Expect(env.Client.Create(ctx, &secret)).To(Succeed())
}

// expectRole waits until a KVCluster of one node and its pod show a role, and the condition Following has a reason.
func expectRole(ctx context.Context, namespace, name, role string, timeline int64, reason string) {
	GinkgoHelper()
	framework.Within(ctx, framework.ConfigApplied, func(g Gomega) {
		var c v1alpha1.KVCluster
		g.Expect(env.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &c)).To(Succeed())
		g.Expect(meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionFollowing)).To(HaveValue(HaveField("Reason", reason)))
		g.Expect(meta.IsStatusConditionTrue(c.Status.Conditions, v1alpha1.ConditionFollowing)).To(Equal(reason == "Following"))
		g.Expect(c.Status.Standby).To(And(HaveField("Role", role), HaveField("Timeline", timeline)))
		var pod corev1.Pod
		g.Expect(env.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name + "-0"}, &pod)).To(Succeed())
		g.Expect(pod.Labels).To(HaveKeyWithValue(objects.LabelRole, role))
	})
}
