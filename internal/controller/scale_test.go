package controller

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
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

// scaleInFixture is the observed state when demo-3 should leave a cluster that is scaling in to three nodes.
type scaleInFixture struct {
	slots  []coordinator.MemberSlot
	result *coordinator.Result
	pods   map[int]*corev1.Pod
	claims map[int]*corev1.PersistentVolumeClaim
}

func newScaleInFixture() scaleInFixture {
	bound := &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "pv"}}
	l := scaleInFixture{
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
	type want struct{ goes, empty bool }
	neverRan := func(l *scaleInFixture) {
		l.result.Removable = nil
		l.pods[3] = newTestPod("demo-3", starting)
	}
	for name, c := range map[string]struct {
		change func(*scaleInFixture)
		want   want
	}{
		"proven by the coordinator":              {func(*scaleInFixture) {}, want{true, true}},
		"nobody looked":                          {func(l *scaleInFixture) { l.result = nil }, want{}},
		"no proof":                               {func(l *scaleInFixture) { l.result.Removable = nil }, want{}},
		"the proof is about another seat":        {func(l *scaleInFixture) { l.result.Removable[0].MemberSlot = "demo-2" }, want{}},
		"wanted after all":                       {func(l *scaleInFixture) { l.slots[3].Wanted = true }, want{}},
		"still a member":                         {func(l *scaleInFixture) { l.result.Members[3].State = cluster.MemberLeaving }, want{}},
		"a lost identity of the seat is one too": {func(l *scaleInFixture) { l.result.Members[3].State = cluster.MemberLost }, want{}},
		"never ran, has a volume":                {neverRan, want{true, false}},
		"never ran, never had a volume": {func(l *scaleInFixture) {
			neverRan(l)
			l.claims[3].Spec.VolumeName = ""
		}, want{true, true}},
		"never ran, and a partition is not full": {func(l *scaleInFixture) {
			neverRan(l)
			l.result.Health.Full = 63
		}, want{}},
		"never ran, and nothing is known of any partition": {func(l *scaleInFixture) {
			neverRan(l)
			l.result.Health = coordinator.Health{}
		}, want{}},
		"crashed before": {func(l *scaleInFixture) {
			l.result.Removable = nil
			l.pods[3] = newTestPod("demo-3", starting, func(p *corev1.Pod) { p.Status.ContainerStatuses[0].RestartCount = 1 })
		}, want{}},
		"ended before": {func(l *scaleInFixture) {
			l.result.Removable = nil
			l.pods[3] = newTestPod("demo-3", starting, func(p *corev1.Pod) {
				p.Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{}
			})
		}, want{}},
		"the pod is not there": {func(l *scaleInFixture) {
			l.result.Removable = nil
			delete(l.pods, 3)
		}, want{}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newScaleInFixture()
			c.change(&l)
			got := departures("demo", l.slots, l.result, l.pods, l.claims)
			require.Equal(t, c.want.goes, len(got) == 1, "%v", got)
			if c.want.goes {
				require.Equal(t, 3, got[0].ordinal)
				require.Equal(t, c.want.empty, got[0].empty)
				require.NotEmpty(t, got[0].why)
			}
		})
	}
}
