package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestReplicasShrinkOnlyPastRemovableOrdinals(t *testing.T) {
	may := func(ordinals ...int) (out []departure) {
		for _, n := range ordinals {
			out = append(out, departure{ordinal: n})
		}
		return out
	}
	for name, c := range map[string]struct {
		wanted, live int
		members      []int
		may          []departure
		want         int
	}{
		"a new cluster":                          {3, 0, nil, nil, 3},
		"at rest":                                {3, 3, []int{0, 1, 2}, nil, 3},
		"growing: at once":                       {5, 3, []int{0, 1, 2}, nil, 5},
		"shrinking without proof":                {3, 5, []int{0, 1, 2, 3, 4}, nil, 5},
		"shrinking with proof":                   {3, 5, []int{0, 1, 2}, may(3, 4), 3},
		"only the highest may go":                {3, 5, []int{0, 1, 2, 3}, may(4), 4},
		"the highest may not go":                 {3, 5, []int{0, 1, 2, 4}, may(3), 5},
		"scaled down by hand below its members":  {5, 2, []int{0, 1, 2, 3, 4}, nil, 5},
		"scaled down by hand while it shrinks":   {3, 3, []int{0, 1, 2, 3}, nil, 4},
		"scaled up by hand, the new ones empty":  {3, 9, []int{0, 1, 2}, may(3, 4, 5, 6, 7, 8), 3},
		"never below what is wanted":             {3, 4, []int{0}, may(0, 1, 2, 3), 3},
		"proof for an ordinal that is not there": {3, 3, []int{0, 1, 2}, may(7), 3},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, replicas(c.wanted, c.live, c.members, c.may))
		})
	}
}

// newScaleInFixture returns the observed state when demo-3 should leave a cluster that is scaling in to three nodes.
func newScaleInFixture() *scope {
	bound := &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "pv"}}
	l := &scope{
		kvc: &v1alpha1.KVCluster{
			ObjectMeta: metav1.ObjectMeta{Name: "demo"},
			Spec:       v1alpha1.KVClusterSpec{Nodes: 3, Storage: v1alpha1.StorageSpec{WhenScaled: v1alpha1.Delete}},
		},
		result: &coordinator.Result{
			Health:    coordinator.Health{Partitions: 64, Available: 64, Full: 64},
			Removable: []coordinator.Removal{{MemberSlot: "demo-3", Node: "abc"}},
		},
		pods:   map[int]*corev1.Pod{3: newTestPod("demo-3")},
		claims: map[int]*corev1.PersistentVolumeClaim{3: bound},
	}
	for i, name := range []string{"demo-0", "demo-1", "demo-2", "demo-3"} {
		l.slots = append(l.slots, coordinator.MemberSlot{Name: name, Wanted: i < 3})
		state := cluster.MemberActive
		if i == 3 {
			state = "" // no longer a member
		}
		l.result.Members = append(l.result.Members, coordinator.MemberStatus{Name: name, State: state, Up: true})
	}
	return l
}

func TestDeparturesRequireProof(t *testing.T) {
	type want struct{ removed, empty bool }
	neverRan := func(l *scope) {
		l.result.Removable = nil
		l.pods[3] = newTestPod("demo-3", starting)
	}
	now := metav1.Now()
	justCreated := func(l *scope) {
		neverRan(l)
		l.pods[3].CreationTimestamp = now
	}
	refused := func(l *scope) {
		l.result.Removable, l.podsRefused = nil, true
		delete(l.pods, 3)
	}
	for name, c := range map[string]struct {
		change func(*scope)
		want   want
	}{
		"proven by the coordinator":                   {func(*scope) {}, want{true, true}},
		"not observed":                                {func(l *scope) { l.result = nil }, want{}},
		"no proof":                                    {func(l *scope) { l.result.Removable = nil }, want{}},
		"the proof is about another slot":             {func(l *scope) { l.result.Removable[0].MemberSlot = "demo-2" }, want{}},
		"wanted after all":                            {func(l *scope) { l.slots[3].Wanted = true }, want{}},
		"still a member":                              {func(l *scope) { l.result.Members[3].State = cluster.MemberLeaving }, want{}},
		"a lost identity in the slot is a member too": {func(l *scope) { l.result.Members[3].State = cluster.MemberLost }, want{}},
		"never ran, has a volume":                     {neverRan, want{true, false}},
		"still starting, has a volume":                {justCreated, want{}},
		"still starting, has a volume that is retained anyway": {func(l *scope) {
			justCreated(l)
			l.kvc.Spec.Storage.WhenScaled = v1alpha1.Retain
		}, want{true, false}},
		"still starting, has no volume yet": {func(l *scope) {
			justCreated(l)
			l.claims[3].Spec.VolumeName = ""
		}, want{true, true}},
		"still starting, its claim is being replaced": {func(l *scope) {
			justCreated(l)
			l.claims[3].Spec.VolumeName, l.claims[3].DeletionTimestamp = "", &now
		}, want{}},
		"never ran, has a volume, and is being replaced": {func(l *scope) {
			neverRan(l)
			l.pods[3].DeletionTimestamp = &now
		}, want{}},
		"never ran, never had a volume": {func(l *scope) {
			neverRan(l)
			l.claims[3].Spec.VolumeName = ""
		}, want{true, true}},
		"never ran, and a partition is not full": {func(l *scope) {
			neverRan(l)
			l.result.Health.Full = 63
		}, want{}},
		"never ran, and nothing is known of any partition": {func(l *scope) {
			neverRan(l)
			l.result.Health = coordinator.Health{}
		}, want{}},
		"crashed before": {func(l *scope) {
			l.result.Removable = nil
			l.pods[3] = newTestPod("demo-3", starting, func(p *corev1.Pod) { p.Status.ContainerStatuses[0].RestartCount = 1 })
		}, want{}},
		"ended before": {func(l *scope) {
			l.result.Removable = nil
			l.pods[3] = newTestPod("demo-3", starting, func(p *corev1.Pod) {
				p.Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{}
			})
		}, want{}},
		"refused, has a volume": {refused, want{true, false}},
		"refused, has a volume, and a partition is not full": {func(l *scope) {
			refused(l)
			l.result.Health.Full = 63
		}, want{}},
		"refused, has no claim, and a partition is not full": {func(l *scope) {
			refused(l)
			l.result.Health.Full, l.claims = 63, nil
		}, want{true, true}},
		"refused, but a member": {func(l *scope) {
			refused(l)
			l.result.Members[3].State = cluster.MemberLeaving
		}, want{}},
		"silent, while another pod is refused": {func(l *scope) { l.result.Removable, l.podsRefused = nil, true }, want{}},
		"the pod is not there": {func(l *scope) {
			l.result.Removable = nil
			delete(l.pods, 3)
		}, want{}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newScaleInFixture()
			c.change(l)
			got := departures(l, now.Time)
			require.Equal(t, c.want.removed, len(got) == 1, "%v", got)
			if c.want.removed {
				require.Equal(t, 3, got[0].ordinal)
				require.Equal(t, c.want.empty, got[0].empty)
				require.NotEmpty(t, got[0].why)
			}
		})
	}
}

func TestScalingInDoesNotRelyOnStaleCache(t *testing.T) {
	set := func(generation int64, replicas int32) *appsv1.StatefulSet {
		return &appsv1.StatefulSet{
			ObjectMeta: metav1.ObjectMeta{Name: "demo", UID: "set", Generation: generation},
			Spec:       appsv1.StatefulSetSpec{Replicas: &replicas},
		}
	}
	holding := func(all ...client.Object) client.Client { return fake.NewClientBuilder().WithObjects(all...).Build() }
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data-demo-3", Labels: objects.SelectorLabels("demo")}}
	r := &Reconciler{Client: holding(set(1, 3)), Reader: holding(set(2, 4), claim), Clock: time.Now, applier: newApplier(nil, nil)}
	r.applier.seen["set"] = applied{generation: 2}

	s := newScaleInFixture()
	r.runners = newIdleReconciler(r.Client, s.kvc).runners
	require.NoError(t, r.observe(t.Context(), s))
	require.Equal(t, 4, s.liveReplicas())
	require.NoError(t, r.decideSize(t.Context(), s))
	require.Equal(t, 3, s.replicas)
	require.Contains(t, s.claims, 3, "the claim must be marked before its pod is removed")
}
