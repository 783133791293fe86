package controller

import (
	"context"
	"os"
	"testing"

	. "github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// clientAs returns a client that impersonates user.
func (a *apiTest) clientAs(user string, groups ...string) client.Client {
	a.t.Helper()
	config := rest.CopyConfig(apiConfig)
	config.Impersonate = rest.ImpersonationConfig{UserName: user, Groups: append(groups, "system:masters")}
	c, err := client.New(config, client.Options{Scheme: scheme})
	a.Expect(err).NotTo(HaveOccurred())
	return c
}

func scaleTo(
	ctx context.Context, c client.Client, set *appsv1.StatefulSet, replicas int32, options ...client.SubResourceUpdateOption,
) error {
	body := &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: replicas}}
	return c.SubResource("scale").Update(ctx, set.DeepCopy(), append(options, client.WithSubResourceBody(body))...)
}

// installPolicy installs a policy from config/policy for the test's namespace.
func (a *apiTest) installPolicy(ctx context.Context, name string) {
	policy := &admissionv1.ValidatingAdmissionPolicy{}
	raw, err := os.ReadFile("../../config/policy/" + name + ".yaml")
	a.Expect(err).NotTo(HaveOccurred())
	a.Expect(yaml.UnmarshalStrict(raw, policy)).To(Succeed())
	a.Expect(api.Create(ctx, policy)).To(Succeed())
	a.deleteOnCleanup(policy)
	binding := &admissionv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: metav1.ObjectMeta{Name: policy.Name},
		Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: policy.Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
			// Do not affect the other specs of the suite.
			MatchResources: &admissionv1.MatchResources{
				NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: a.ns}},
			},
		},
	}
	a.Expect(api.Create(ctx, binding)).To(Succeed())
	a.deleteOnCleanup(binding)
}

func TestAdmissionPolicy(t *testing.T) {
	t.Parallel()
	t.Run("prevents users and autoscalers from scaling, changing or deleting them, and blocks nothing else", func(t *testing.T) {
		ctx, b := newAPITest(t)
		b.installPolicy(ctx, "statefulsets")

		kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo", Namespace: b.ns, UID: "1"}, Spec: v1alpha1.KVClusterSpec{Nodes: 3}}
		operator := b.clientAs("system:serviceaccount:ringkv-system:ringkv-manager")
		in := objects.StatefulSetInput{Replicas: 3, Image: "image", VolumeSize: resource.MustParse("1Gi")}
		b.Expect(operator.Apply(ctx, objects.StatefulSet(kvc, in), client.FieldOwner(kubeutil.FieldOwner))).To(Succeed())
		set := &appsv1.StatefulSet{}
		b.Expect(api.Get(ctx, b.key("demo"), set)).To(Succeed())

		// The API server takes a moment to load a policy. Use a dry run, because a request admitted before then would
		// turn the next attempt into a no-op.
		admin := b.clientAs("admin")
		scaled := func() error { return scaleTo(ctx, admin, set, 1, client.DryRunAll) }
		b.Eventually(scaled).Should(MatchError(ContainSubstring("To scale it, run: kubectl scale kvcluster/demo --namespace " + b.ns +
			" --replicas=1")))
		b.Expect(scaleTo(ctx, admin, set, 0)).To(MatchError(ContainSubstring("To stop all nodes, set spec.stopped")))
		autoscaler := b.clientAs("system:serviceaccount:kube-system:horizontal-pod-autoscaler", "system:serviceaccounts:kube-system")
		b.Expect(scaleTo(ctx, autoscaler, set, 9)).To(MatchError(ContainSubstring("kubectl scale kvcluster/demo")))
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(set), set)).To(Succeed())

		change := func(c client.Client, edit func(*appsv1.StatefulSet)) error {
			next := set.DeepCopy()
			edit(next)
			return c.Patch(ctx, next, client.MergeFrom(set))
		}
		for name, edit := range map[string]func(*appsv1.StatefulSet){
			"the number of pods": func(s *appsv1.StatefulSet) { s.Spec.Replicas = ptr.To[int32](0) },
			"the image":          func(s *appsv1.StatefulSet) { s.Spec.Template.Spec.Containers[0].Image = "other" },
			"update strategy":    func(s *appsv1.StatefulSet) { s.Spec.UpdateStrategy.Type = appsv1.RollingUpdateStatefulSetStrategyType },
			"ordinals":           func(s *appsv1.StatefulSet) { s.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: 3} },
			"claim retention": func(s *appsv1.StatefulSet) {
				s.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled = appsv1.DeletePersistentVolumeClaimRetentionPolicyType
			},
		} {
			b.Expect(change(admin, edit)).To(MatchError(ContainSubstring("kubectl edit kvcluster/demo")), name)
		}
		b.Expect(admin.Delete(ctx, set)).To(MatchError(ContainSubstring("To delete the cluster, run: kubectl delete kvcluster/demo")))

		t.Log("allowing harmless changes")
		restart := map[string]string{"kubectl.kubernetes.io/restartedAt": "now"}
		b.Expect(change(admin, func(s *appsv1.StatefulSet) { s.Spec.Template.Annotations = restart })).To(Succeed(), "kubectl rollout restart")
		b.Expect(change(admin, func(s *appsv1.StatefulSet) { s.Annotations = restart })).To(Succeed())
		collector := b.clientAs("system:serviceaccount:kube-system:generic-garbage-collector", "system:serviceaccounts:kube-system")
		b.Expect(change(collector, func(s *appsv1.StatefulSet) { s.Finalizers = []string{"orphan"} })).To(Succeed())
		b.Expect(change(collector, func(s *appsv1.StatefulSet) { s.OwnerReferences = nil })).To(Succeed())
		other := set.DeepCopy()
		other.ObjectMeta = metav1.ObjectMeta{Namespace: b.ns, Name: "other", Labels: map[string]string{"app.kubernetes.io/name": "other"}}
		other.Spec.Selector.MatchLabels[objects.LabelName], other.Spec.Template.Labels[objects.LabelName] = "other", "other"
		b.Expect(api.Create(ctx, other)).To(Succeed())
		b.Expect(scaleTo(ctx, admin, other, 1)).To(Succeed(), "an unrelated StatefulSet")
		b.Expect(admin.Delete(ctx, other)).To(Succeed())

		t.Log("allowing the operator and Kubernetes controllers")
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(set), set)).To(Succeed())
		b.Expect(scaleTo(ctx, operator, set, 0)).To(Succeed())
		b.Expect(scaleTo(ctx, admin, set, 2)).To(MatchError(ContainSubstring("--replicas=2")), "starting a stopped cluster")
		b.Expect(scaleTo(ctx, operator, set, 4)).To(Succeed())
		dryRun := client.DryRunAll
		b.Expect(operator.Delete(ctx, set, dryRun)).To(Succeed())
		b.Expect(collector.Delete(ctx, set, dryRun)).To(Succeed())
		b.Expect(b.clientAs("system:kube-controller-manager").Delete(ctx, set, dryRun)).To(Succeed())
		b.Expect(api.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.ns}})).To(Succeed())
		b.Eventually(func() error { return admin.Delete(ctx, set) }).Should(Succeed(), "the namespace is being deleted")
	})
}

func TestAdmissionPolicyProtectsClaimsAndRecordWhileInUse(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.installPolicy(ctx, "data")
	e.create(ctx, `{nodes: 2, replicationFactor: 1, storage: {whenScaled: Retain}}`)
	e.waitRescued(ctx)
	admin := e.clientAs("admin")
	deleting := func(o client.Object) func() error {
		return func() error { return admin.Delete(ctx, o, client.DryRunAll) }
	}
	first, second, record := e.claim(ctx, 0), e.claim(ctx, 1), e.liveRecord(ctx)
	e.Eventually(deleting(second)).Should(MatchError(ContainSubstring("kubectl kv --namespace " + e.ns + " replacevolume demo-1.")))
	e.Expect(deleting(record)()).To(MatchError(ContainSubstring("kubectl delete kvcluster/demo --namespace " + e.ns)))
	e.Expect(admin.DeleteAllOf(ctx, &corev1.PersistentVolumeClaim{}, client.InNamespace(e.ns))).NotTo(Succeed())
	for _, user := range []string{"system:kube-controller-manager", "system:serviceaccount:ringkv-system:ringkv-manager"} {
		e.Expect(e.clientAs(user).Delete(ctx, first, client.DryRunAll)).To(Succeed())
	}

	e.scale(ctx, 1)
	e.Eventually(deleting(second)).Should(Succeed(), "its node has left")
	e.Expect(deleting(first)()).NotTo(Succeed())
	e.Expect(api.Delete(ctx, e.get(ctx))).To(Succeed())
	e.waitDeleted(ctx)
	e.Expect(deleting(first)()).To(Succeed())
	e.Expect(deleting(record)()).To(Succeed())

	e.annotate(ctx, record, objects.AnnotationInUse, "true")
	e.Expect(deleting(record)()).NotTo(Succeed())
	e.annotate(ctx, record, objects.AnnotationAllowDeletion, "true")
	e.Expect(deleting(record)()).To(Succeed())
}
