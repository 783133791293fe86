package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// newPinnedVolume returns a volume that requires one of the values of a label, and its claim, which was provisioned for machine w1.
func newPinnedVolume(label string, values ...string) (*corev1.PersistentVolume, *corev1.PersistentVolumeClaim) {
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv"}}
	if label != "" {
		only := corev1.NodeSelectorRequirement{Key: label, Operator: corev1.NodeSelectorOpIn, Values: values}
		volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{only}}},
		}}
	}
	return volume, &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Name: "data-demo-0", UID: "claim", Annotations: map[string]string{objects.AnnotationSelectedNode: "w1"}},
		Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: volume.Name},
	}
}

func newTestMachine(name, hostname string, ready corev1.ConditionStatus, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: hostname}},
		Spec:       corev1.NodeSpec{Taints: taints},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}},
	}
}

func TestMachineIsGoneOnlyIfKubernetesSaysSo(t *testing.T) {
	const host, driver = corev1.LabelHostname, "topology.topolvm.io/node"
	w1, taint := []string{"w1"}, corev1.Taint{Key: corev1.TaintNodeOutOfService}
	for name, c := range map[string]struct {
		label   string
		values  []string
		machine *corev1.Node
		gone    bool
	}{
		"deleted":                        {host, w1, nil, true},
		"deleted, with a driver's label": {driver, w1, nil, true},
		"out of service":                 {host, w1, newTestMachine("w1", "w1", corev1.ConditionUnknown, taint), true},
		"only not ready":                 {host, w1, newTestMachine("w1", "w1", corev1.ConditionUnknown), false},
		"tainted, but ready":             {host, w1, newTestMachine("w1", "w1", corev1.ConditionTrue, taint), false},
		"registered under another name":  {host, w1, newTestMachine("w1.example", "w1", corev1.ConditionTrue), false},
		"registered, without its labels": {driver, w1, newTestMachine("w1", "w1", corev1.ConditionTrue), false},
		"a network volume":               {"", nil, nil, false},
		"a zone without machines":        {"topology.ebs.csi.aws.com/zone", []string{"eu-west-1a"}, nil, false},
		"a zone named like the machine":  {corev1.LabelTopologyZone, w1, nil, false},
		"a volume on two machines":       {host, []string{"w1", "w2"}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			volume, claim := newPinnedVolume(c.label, c.values...)
			all := []client.Object{volume}
			if c.machine != nil {
				all = append(all, c.machine)
			}
			why, err := (&Reconciler{Reader: newFakeClient(t, all...)}).describeGoneHost(t.Context(), claim)
			require.NoError(t, err)
			require.Equal(t, c.gone, why != "", why)
		})
	}
}

// newStrandedFixture returns a cluster whose node demo-0 is down, with a volume on a machine that does not exist.
func newStrandedFixture(t *testing.T) (*Reconciler, *scope) {
	volume, claim := newPinnedVolume(corev1.LabelHostname, "w1")
	kvc, in := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}, healthyCluster().withNodeDown(0)
	r := newIdleReconciler(newFakeClient(t, volume), kvc)
	r.Events = &events.FakeRecorder{}
	s := newScope(kvc, noon)
	s.result, s.pods = in.result, in.pods
	s.claims = map[int]*corev1.PersistentVolumeClaim{0: claim}
	s.pods[0] = newTestPod("demo-0", unschedulable)
	s.statefulSet = &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Replicas: new(int32(3))}}
	return r, s
}

func TestVolumeIsStrandedAfterTheGracePeriodAndWithAQuorum(t *testing.T) {
	r, s := newStrandedFixture(t)
	strandedAfter := func(d time.Duration) bool {
		r.Clock = func() time.Time { return noon.Add(d) }
		require.NoError(t, r.checkMachines(t.Context(), s))
		return r.runners.getOrStart(s.kvc).stranded["claim"]
	}
	require.False(t, strandedAfter(0))
	require.False(t, strandedAfter(goneGrace))
	require.True(t, strandedAfter(2*goneGrace))
	s.result.Health.Available--
	require.False(t, strandedAfter(3*goneGrace))
}

func TestStrandedVolumeIsConfirmedBeforeItIsDeleted(t *testing.T) {
	r, s := newStrandedFixture(t)
	confirms := func(proof coordinator.Removal) bool {
		ok, err := r.confirmStranded(t.Context(), s, 0, proof)
		require.NoError(t, err)
		return ok
	}
	require.True(t, confirms(coordinator.Removal{ByQuorum: true}))
	require.False(t, confirms(coordinator.Removal{Abandoned: true}), "it may have writes that the recovery lost")
	require.NoError(t, r.Create(t.Context(), newTestMachine("w1", "w1", corev1.ConditionTrue)))
	require.False(t, confirms(coordinator.Removal{ByQuorum: true}), "the machine is back")
}

func TestProofByQuorumNeedsThePodsThatResponded(t *testing.T) {
	_, s := newStrandedFixture(t)
	delete(s.pods, 0)
	require.Empty(t, s.respondersMissing())
	s.pods[1].DeletionTimestamp = &metav1.Time{Time: noon}
	require.Equal(t, "demo-1 is stopping", s.respondersMissing())
}
