package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/record"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func newFakeClient(t *testing.T, all ...client.Object) client.Client {
	t.Helper()
	scheme := runtime.NewScheme()
	require.NoError(t, corev1.AddToScheme(scheme))
	require.NoError(t, policyv1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(all...).Build()
}

// newIdleReconciler returns a freshly started reconciler whose runner for kvc has no coordinator.
func newIdleReconciler(c client.Client, kvc *v1alpha1.KVCluster) *Reconciler {
	runner := &coordinatorRunner{
		uid: kvc.UID, store: record.NewStore(c, c, kvc, time.Now), timers: conditionTimers{}, replaced: map[cluster.NodeID]bool{},
	}
	runners := &runnerSet{byName: map[types.NamespacedName]*coordinatorRunner{client.ObjectKeyFromObject(kvc): runner}}
	return &Reconciler{Client: c, Reader: c, Clock: time.Now, runners: runners}
}

func TestPlannedReplacementIsRememberedAfterOperatorRestart(t *testing.T) {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo", Annotations: map[string]string{"team": "shop"}}}
	c, result := newFakeClient(t, kvc), healthyCluster().result
	pass := func(r *Reconciler, result *coordinator.Result) *scope {
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(kvc), kvc))
		s := newScope(kvc, noon)
		if s.result = result; result != nil {
			s.applyGracePeriods(r.runners.getOrStart(kvc), result, noon)
		}
		require.NoError(t, r.replaceVolume(t.Context(), s))
		return s
	}
	first := newIdleReconciler(c, kvc)
	first.runners.getOrStart(kvc).replaced[result.Members[0].Node] = true
	pass(first, result)

	second := newIdleReconciler(c, kvc)
	pass(second, nil) // the nodes have not been observed yet
	result.Members[0].State, result.Members[1].State = cluster.MemberLost, cluster.MemberLost
	require.Equal(t, []string{"demo-1"}, pass(second, result).situation().unexpectedlyLost())

	result.Members[0].Node, result.Members[0].State = "successor", cluster.MemberActive
	pass(second, result)
	require.Equal(t, map[string]string{"team": "shop"}, pass(second, result).kvc.Annotations)
}

func TestConditionsNamePendingClaim(t *testing.T) {
	const want = "volume claim data-demo-0 with StorageClass broken is Pending; "
	for reason, c := range map[string]struct {
		pod       func(*corev1.Pod)
		replacing string
	}{
		health.ReplacingVolume: {starting, "the volume of demo-1 will be replaced once all other replicas are in sync"},
		health.PodsStarting:    {starting, ""},
		health.NodesDown:       {unschedulable, ""},
	} {
		t.Run(reason, func(t *testing.T) {
			healthy := healthyCluster().withNodeDown(0)
			s := newScope(&v1alpha1.KVCluster{}, noon)
			s.kvc.Spec.Nodes, s.replicas, s.result, s.pods, s.maintenance.replacing = 3, 3, healthy.result, healthy.pods, c.replacing
			s.pods[0] = newTestPod("demo-0", c.pod)
			claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data-demo-0"}}
			claim.Spec.StorageClassName = new("broken")
			s.claims = map[int]*corev1.PersistentVolumeClaim{0: claim}
			pending := s.situation().ready()
			require.Equal(t, reason, pending.Reason)

			claim.Spec.VolumeName = "volume"
			require.Equal(t, want+s.situation().ready().Message, pending.Message)
		})
	}
}

func TestDrainedPodGetsItsVolumeFirst(t *testing.T) {
	s := newScope(&v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Nodes: 3}}, noon)
	s.pods = healthyCluster().pods
	for _, pod := range s.pods {
		pod.Annotations = map[string]string{objects.AnnotationReplaceVolume: "true"}
	}
	require.Equal(t, "demo-0", s.toReplace().Name)
	unschedulable(s.pods[2])
	require.Equal(t, "demo-2", s.toReplace().Name)
}
