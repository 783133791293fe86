package kube

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func lease(renewed time.Time) *coordinationv1.Lease {
	return &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ringkv-system", Name: leaseName},
		Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: renewed}},
	}
}

func manager(replicas int32, args ...string) *appsv1.Deployment {
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "ringkv-system", Name: "ringkv", Labels: map[string]string{objects.LabelName: "ringkv", objects.LabelComponent: "manager"},
		},
		Spec: appsv1.DeploymentSpec{
			Replicas: ptr.To(replicas), Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Args: args}}}},
		},
	}
}

// inSecondNamespace moves o to the namespace of a second operator.
func inSecondNamespace(o client.Object) client.Object {
	o.SetNamespace("second")
	return o
}

func TestOperatorHealth(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		objects []client.Object
		changed bool // the spec changed long ago and was not reconciled
		denied  bool // the user may not read the operator's objects
		stale   string
		remedy  string
	}{
		"it works":                {objects: []client.Object{lease(now), manager(2)}},
		"no permission to see it": {objects: []client.Object{lease(now.Add(-time.Hour)), manager(2)}, denied: true},
		"down": {
			objects: []client.Object{lease(now.Add(-150 * time.Second)), manager(2)}, stale: "the operator has not responded for 2 minutes",
			remedy: "check deployment ringkv in namespace ringkv-system",
		},
		"scaled to 0": {
			objects: []client.Object{lease(now.Add(-time.Hour)), manager(0)}, stale: "has not responded for 60 minutes",
			remedy: "kubectl -n ringkv-system scale deployment/ringkv --replicas=2",
		},
		"location unknown": {
			objects: []client.Object{lease(now.Add(-time.Hour))}, stale: "has not responded for",
			remedy: "its deployment in namespace ringkv-system",
		},
		"watches other namespaces": {
			objects: []client.Object{lease(now), manager(2, "--leader-elect", "--namespaces=a,b")},
			stale:   "the operator does not watch namespace shop", remedy: "Helm value namespaces",
		},
		"another operator watches this namespace": {objects: []client.Object{
			lease(now), manager(2, "--namespaces=a,b"), inSecondNamespace(lease(now.Add(-time.Second))),
			inSecondNamespace(manager(2, "--namespaces=shop")),
		}},
		"watches this namespace": {objects: []client.Object{lease(now), manager(2, "--namespaces=a,shop")}},
		"does not reconcile": {
			objects: []client.Object{lease(now), manager(2)}, changed: true,
			stale: "the operator has not reconciled the spec since it was changed 60 minutes ago", remedy: "check the log of deployment ringkv",
		},
		"no information": {changed: true, denied: true, stale: "has not reconciled the spec", remedy: "kubectl get pods -A"},
	} {
		t.Run(name, func(t *testing.T) {
			kvc, _ := demo(targettest.Observe(3, 16, 3))
			if test.changed {
				kvc.Generation, kvc.CreationTimestamp = 5, metav1.NewTime(now.Add(-time.Hour))
			}
			c := fake.NewClientBuilder().WithScheme(scheme()).WithObjects(test.objects...).
				WithIndex(&coordinationv1.Lease{}, "metadata.name", func(o client.Object) []string { return []string{o.GetName()} })
			if test.denied {
				no := apierrors.NewForbidden(schema.GroupResource{}, "", nil)
				c.WithInterceptorFuncs(interceptor.Funcs{
					Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
						return no
					},
					List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error { return no },
				})
			}
			clock := now
			op := &operatorMonitor{
				client: c.Build(), namespace: "shop", clock: func() time.Time { clock = clock.Add(time.Second); return clock }, sleep: func() {},
			}
			o := new(target.Observation)
			op.checkHealth(t.Context(), kvc, o)
			if test.stale == "" {
				require.Empty(t, o.Stale+o.Remedy)
				return
			}
			require.Contains(t, o.Stale, test.stale)
			require.Contains(t, o.Remedy, test.remedy)
		})
	}
}

// TestOperatorHealthToleratesClockSkew checks that a manager that keeps renewing its lease counts as healthy even if
// its clock is far behind.
func TestOperatorHealthToleratesClockSkew(t *testing.T) {
	clock := time.Now()
	behind := clock.Add(-time.Hour)
	c := fake.NewClientBuilder().WithScheme(scheme()).WithObjects(lease(behind)).Build()
	op := &operatorMonitor{client: c, namespace: "shop", clock: func() time.Time { return clock }, sleep: func() {
		clock, behind = clock.Add(time.Second), behind.Add(time.Second)
		l := lease(behind)
		require.NoError(t, c.Patch(t.Context(), l, client.Merge))
	}}
	kvc, _ := demo(targettest.Observe(3, 16, 3))
	o := new(target.Observation)
	op.checkHealth(t.Context(), kvc, o)
	require.Empty(t, o.Stale)
}

func TestChangeWithoutTimestampIsNotOlderThanTheLastObservation(t *testing.T) {
	clock := time.Now()
	op := &operatorMonitor{clock: func() time.Time { return clock }}
	kvc, _ := demo(targettest.Observe(3, 16, 3))
	kvc.CreationTimestamp, kvc.Status.ObservedGeneration = metav1.NewTime(clock.Add(-time.Hour)), kvc.Generation
	require.Zero(t, op.unreconciledFor(kvc))
	kvc.Generation++
	require.Zero(t, op.unreconciledFor(kvc))
	clock = clock.Add(time.Minute)
	require.Equal(t, time.Minute, op.unreconciledFor(kvc))
}

// machine returns a ready Kubernetes node.
func machine(name string, cordoned bool) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}},
		Spec:       corev1.NodeSpec{Unschedulable: cordoned},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

// volume returns the claim of node i and, unless machine is empty, a bound volume that is local to that machine.
func volume(i int, class, machine string) []client.Object {
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: objects.ClaimName("demo", i), Labels: objects.SelectorLabels("demo")},
		Spec:       corev1.PersistentVolumeClaimSpec{StorageClassName: &class},
	}
	if machine == "" {
		return []client.Object{claim}
	}
	claim.Spec.VolumeName = "pv-" + claim.Name
	only := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{machine}}
	return []client.Object{claim, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName},
		Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{only}}},
		}}},
	}}
}

func TestObserveExplainsPendingVolumes(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	kvc.Spec.Nodes = 6
	objs := []client.Object{
		kvc, record, machine("w1", false), machine("w2", true), &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "slow"}},
	}
	objs = append(objs, volume(3, "gold", "")...)
	objs = append(objs, volume(4, "slow", "")...)
	objs = append(objs, volume(5, "slow", "w2")...)
	k, c, _ := open(t, observed, "demo", objs...)
	for i, why := range []string{
		"pod has unbound immediate PersistentVolumeClaims. not found", "pod has unbound immediate PersistentVolumeClaims.",
		"1 node(s) didn't match PersistentVolume's node affinity",
	} {
		pending := pod(i + 3)
		pending.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: why},
		}}
		require.NoError(t, c.Create(t.Context(), pending))
	}
	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.Equal(t, "its volume claim data-demo-3 is pending: storage class gold does not exist", o.Nodes[3].Problem())
	require.Contains(t, o.Nodes[4].Problem(), "its volume claim data-demo-4 is waiting for a volume of storage class slow: its pod is Pending")
	require.Equal(t, "its volume (claim data-demo-5) is on machine w2, which is cordoned", o.Nodes[5].Problem())
	require.Equal(t, &target.Volume{Claim: "data-demo-5", Class: "slow", Machine: "w2", Cordoned: true}, o.Nodes[5].Volume)

	require.NoError(t, c.Delete(t.Context(), machine("w2", true)))
	o, err = k.Observe(t.Context())
	require.NoError(t, err)
	require.Equal(t, "its volume (claim data-demo-5) is on machine w2, which no longer exists", o.Nodes[5].Problem())
	require.Equal(t, &target.Volume{Claim: "data-demo-5", Class: "slow", Machine: "w2", MachineDeleted: true}, o.Nodes[5].Volume)
}

func TestMaintenanceOperations(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	other := kvc.DeepCopy()
	other.Namespace, other.ResourceVersion = "other", ""
	k, c, _ := open(t, observed, "demo", kvc, record, other, machine("w1", false), machine("w2", false))
	require.NoError(t, k.SetStopped(t.Context(), true))
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(kvc), kvc))
	require.True(t, kvc.Spec.Stopped)
	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.True(t, o.Stopped)

	require.NoError(t, k.ReplaceVolume(t.Context(), "demo-1"))
	now := &corev1.Pod{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(pod(1)), now))
	require.Equal(t, map[string]string{"ringkv.dev/replace-volume": "true"}, now.Annotations)
	require.ErrorIs(t, k.ReplaceVolume(t.Context(), "demo-7"), target.ErrRefused)

	require.ErrorContains(t, k.Cordon(t.Context(), "w9"), "Kubernetes node w9 not found; the nodes are w1, w2")
	require.NoError(t, k.Cordon(t.Context(), "w1"))
	w1 := &corev1.Node{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Name: "w1"}, w1))
	require.True(t, w1.Spec.Unschedulable)
	require.ErrorContains(t, k.Cordon(t.Context(), "w2"), "no other Kubernetes node is schedulable")

	all, err := k.AllClusters(t.Context())
	require.NoError(t, err)
	require.Len(t, all, 2)
}
