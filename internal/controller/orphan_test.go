package controller

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
)

// clusterObjects returns the objects that make up the cluster, by type and name. It omits those that are being deleted.
func (e *testEnv) clusterObjects(ctx context.Context) map[string]client.Object {
	e.t.Helper()
	all := map[string]client.Object{}
	for _, list := range []client.ObjectList{
		&appsv1.StatefulSetList{}, &corev1.ServiceList{}, &corev1.ServiceAccountList{}, &corev1.SecretList{}, &corev1.ConfigMapList{},
		&policyv1.PodDisruptionBudgetList{}, &networkingv1.NetworkPolicyList{}, &corev1.PodList{}, &corev1.PersistentVolumeClaimList{},
	} {
		e.Expect(api.List(ctx, list, client.InNamespace(e.ns))).To(Succeed())
		e.Expect(meta.EachListItem(list, func(item runtime.Object) error {
			if o := item.(client.Object); o.GetDeletionTimestamp() == nil {
				all[fmt.Sprintf("%T %s", o, o.GetName())] = o
			}
			return nil
		})).To(Succeed())
	}
	return all
}

// identities returns the UID of each of the cluster's objects.
func (e *testEnv) identities(ctx context.Context) map[string]types.UID {
	uids := map[string]types.UID{}
	for name, o := range e.clusterObjects(ctx) {
		uids[name] = o.GetUID()
	}
	return uids
}

// dependentsOf returns the types and names of the objects that have the given owner.
func (e *testEnv) dependentsOf(ctx context.Context, owner client.Object) (names []string) {
	for name, o := range e.clusterObjects(ctx) {
		if slices.ContainsFunc(o.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return ref.UID == owner.GetUID() }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// startOrphaning does what kubectl delete --cascade=orphan does, and returns the KVCluster as it was before.
func (e *testEnv) startOrphaning(ctx context.Context) *v1alpha1.KVCluster {
	e.t.Helper()
	kvc := e.get(ctx)
	e.Expect(api.Delete(ctx, kvc.DeepCopy(), client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
	return kvc
}

// finishOrphaning simulates the garbage collector. It removes the KVCluster from the owners of every dependent except those in missed,
// and then removes its finalizer.
func (e *testEnv) finishOrphaning(ctx context.Context, kvc *v1alpha1.KVCluster, missed ...string) {
	e.t.Helper()
	all := e.clusterObjects(ctx)
	patch := fmt.Appendf(nil, `{"metadata":{"ownerReferences":[{"$patch":"delete","uid":%q}]}}`, kvc.UID)
	for _, name := range e.dependentsOf(ctx, kvc) {
		if !slices.Contains(missed, name) {
			e.Expect(api.Patch(ctx, all[name], client.RawPatch(types.StrategicMergePatchType, patch))).To(Succeed())
		}
	}
	e.Eventually(func() error {
		c := e.get(ctx)
		controllerutil.RemoveFinalizer(c, metav1.FinalizerOrphanDependents)
		return api.Update(ctx, c)
	}).Should(Succeed())
}

// deleteAndOrphan performs an orphaning deletion in which the operator finishes before the garbage collector starts.
func (e *testEnv) deleteAndOrphan(ctx context.Context) {
	e.t.Helper()
	kvc := e.startOrphaning(ctx)
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Finalizers).NotTo(ContainElement(kubeutil.Finalizer))
	})
	e.finishOrphaning(ctx, kvc)
	e.waitDeleted(ctx)
}

// allowOwnerChanges lets the operator change the owners of every kind of object, as an API server without the admission plugin
// OwnerReferencesPermissionEnforcement does.
func (e *testEnv) allowOwnerChanges(ctx context.Context) {
	e.t.Helper()
	name := metav1.ObjectMeta{Namespace: e.ns, Name: "owners"}
	e.Expect(api.Create(ctx, &rbacv1.Role{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"secrets", "serviceaccounts"}, Verbs: []string{"delete"}},
	}})).To(Succeed())
	e.Expect(api.Create(ctx, &rbacv1.RoleBinding{
		ObjectMeta: name,
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: name.Name},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: "operator"}},
	})).To(Succeed())
}

func TestOrphaningDeletion(t *testing.T) {
	t.Parallel()
	const (
		single = `{nodes: 1, replicationFactor: 1, access: {}, storage: {whenDeleted: Delete}}`
		final  = `{backup: {url: "s3://acme/shop", final: true}, `
		set    = "*v1.StatefulSet demo"
	)

	t.Run("keeps everything if the operator is faster than the garbage collector", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, single)
		b.waitConverged(ctx)
		before := b.identities(ctx)
		b.deleteAndOrphan(ctx)
		b.Expect(b.identities(ctx)).To(Equal(before))
		b.Eventually(b.events.allReasons).Should(ContainElement("Orphaned"))
	})

	for name, c := range map[string]struct {
		spec       string
		missed     []string
		ownsRecord bool
		withoutSet bool
	}{
		"keeps everything if the garbage collector is faster":   {spec: single},
		"keeps the objects that the record also owns":           {spec: final + single[1:]},
		"keeps a StatefulSet that the garbage collector missed": {spec: single, missed: []string{set}},
		"keeps a record that an earlier release gave an owner":  {spec: single, ownsRecord: true},
		"keeps the pods while their StatefulSet is recreated":   {spec: single, withoutSet: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, b := newTestEnv(t)
			b.create(ctx, c.spec)
			b.waitConverged(ctx)
			b.reconcileOnce(ctx)
			b.stopOperator()
			record := read(ctx, b, "demo-map", &corev1.ConfigMap{})
			if c.ownsRecord {
				b.Expect(controllerutil.SetControllerReference(b.get(ctx), record, scheme)).To(Succeed())
				b.Expect(api.Update(ctx, record)).To(Succeed())
			}
			if c.withoutSet {
				b.Expect(api.Delete(ctx, read(ctx, b, "demo", &appsv1.StatefulSet{}), client.PropagationPolicy("Orphan"))).To(Succeed())
				b.Eventually(func() []metav1.OwnerReference { return b.pod(ctx, 0).OwnerReferences }).Should(BeEmpty())
			}
			before := b.identities(ctx)
			kvc := b.startOrphaning(ctx)
			b.finishOrphaning(ctx, kvc, c.missed...)
			b.startOperator()
			b.waitDeleted(ctx)
			b.Expect(b.identities(ctx)).To(Equal(before))
			b.Expect(b.dependentsOf(ctx, kvc)).To(BeEmpty(), "objects that the garbage collector would delete")
			b.Expect(b.dependentsOf(ctx, record)).To(ConsistOf("*v1.Secret demo-retained-password"))
			b.Expect(read(ctx, b, "demo-retained-password", &corev1.Secret{}).Data).To(HaveKey(objects.PasswordKey))
		})
	}

	t.Run("is not undone by an operator whose cache does not show it yet", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowOwnerChanges(ctx)
		b.create(ctx, final+single[1:])
		b.waitConverged(ctx)
		b.reconcileOnce(ctx)
		b.stopOperator()
		before := b.identities(ctx)
		kvc := b.startOrphaning(ctx)
		b.finishOrphaning(ctx, kvc)
		b.staleCluster.Store(kvc)
		b.startOperator()
		b.Eventually(func() int64 {
			b.advanceClock(ctx, 1)
			return b.staleReads.Load()
		}).Should(BeNumerically(">", 10), "reconcile passes")
		b.Expect(b.dependentsOf(ctx, kvc)).To(BeEmpty())
		b.staleCluster.Store(nil)
		b.advanceClock(ctx, 1)
		b.waitDeleted(ctx)
		b.Expect(b.identities(ctx)).To(Equal(before))
	})

	for name, mayChangeOwners := range map[string]bool{
		"is followed by adoption": true,
		"is followed by adoption where owner references need permissions": false,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, b := newTestEnv(t)
			if mayChangeOwners {
				b.allowOwnerChanges(ctx)
			}
			const spec = `{access: {}, tls: {secretName: demo-tls, generate: {}}, externalAccess: {type: NodePort},
				networkPolicy: {clients: [{podSelector: {}}]}, storage: {whenDeleted: Delete}}`
			access := func() *corev1.Secret { return read(ctx, b, "demo-access", &corev1.Secret{}) }
			certificate := func() map[string][]byte { return read(ctx, b, "demo-tls", &corev1.Secret{}).Data }
			b.create(ctx, spec)
			first := b.waitConverged(ctx)
			b.reconcileOnce(ctx)
			before, dependents, credentials, served := b.identities(ctx), b.dependentsOf(ctx, first), access().Data, certificate()
			b.deleteAndOrphan(ctx)

			b.create(ctx, spec)
			second := b.waitConverged(ctx)
			b.reconcileOnce(ctx)
			b.Expect(second.Status.ClusterID).To(Equal(first.Status.ClusterID))
			b.Expect(b.identities(ctx)).To(Equal(before))
			b.Expect(access().Data).To(Equal(credentials))
			b.Expect(certificate()).To(Equal(served))
			if !mayChangeOwners {
				dependents = slices.DeleteFunc(dependents, func(name string) bool {
					return strings.HasPrefix(name, "*v1.Secret ") || strings.HasPrefix(name, "*v1.ServiceAccount ")
				})
			}
			b.Expect(b.dependentsOf(ctx, second)).To(Equal(dependents))

			t.Log("the operator maintains the adopted Secrets")
			const password = "a-password-of-our-own"
			edited := access()
			edited.Data[objects.PasswordKey] = []byte(password)
			b.Expect(api.Update(ctx, edited)).To(Succeed())
			b.advanceClock(ctx, secrets.PollInterval)
			b.Eventually(func() string { return string(access().Data["uri"]) }).Should(ContainSubstring(password))
			b.Eventually(func() map[string][]byte { return read(ctx, b, "demo-retained-password", &corev1.Secret{}).Data }).
				Should(HaveKeyWithValue(objects.PasswordKey, []byte(password)))

			t.Log("an ordinary deletion removes the adopted objects")
			b.allowDataLoss = true
			b.Expect(api.Delete(ctx, second)).To(Succeed())
			b.waitDeleted(ctx)
			b.Eventually(b.claims).WithArguments(ctx).Should(BeEmpty())
			b.Expect(b.pods(ctx)).To(BeEmpty())
		})
	}
}
