package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// newRollout returns a cluster of three pods, in which those named in old run an older template.
func newRollout(old ...string) (*appsv1.StatefulSet, map[int]*corev1.Pod, *coordinator.Result) {
	sts := &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Replicas: ptr.To[int32](3)},
		Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}
	result := &coordinator.Result{Initialized: true, ClusterID: "c", Health: coordinator.Health{Partitions: 64, Available: 64, Full: 64}}
	pods := map[int]*corev1.Pod{}
	for i, name := range []string{"demo-0", "demo-1", "demo-2"} {
		pods[i] = newTestPod(name)
		pods[i].Labels = map[string]string{appsv1.ControllerRevisionHashLabelKey: "new"}
		for _, o := range old {
			if o == name {
				pods[i].Labels[appsv1.ControllerRevisionHashLabelKey] = "old"
			}
		}
		result.Members = append(result.Members, coordinator.MemberStatus{Name: name, Up: true})
	}
	return sts, pods, result
}

func TestPlanRestart(t *testing.T) {
	all := []string{"demo-0", "demo-1", "demo-2"}
	for name, c := range map[string]struct {
		old     []string
		change  func(*appsv1.StatefulSet, map[int]*corev1.Pod, *coordinator.Result)
		replace string // the pod to be replaced
		broken  bool
		waiting string
	}{
		"nothing to do":             {nil, nil, "", false, ""},
		"the highest ordinal first": {all, nil, "demo-2", false, ""},
		"then the next":             {[]string{"demo-0", "demo-1"}, nil, "demo-1", false, ""},
		"another pod is not ready": {[]string{"demo-0"},
			func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, _ *coordinator.Result) { starting(p[2]) }, "", false, "demo-2 is not ready"},
		"another pod is stopping": {[]string{"demo-0"},
			func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, _ *coordinator.Result) { stopping(p[2]) }, "", false, "demo-2 is stopping"},
		"a pod is missing": {[]string{"demo-0"},
			func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, _ *coordinator.Result) { delete(p, 2) }, "", false, "2 of 3 pods exist"},
		"a replica is missing": {all, func(_ *appsv1.StatefulSet, _ map[int]*corev1.Pod, d *coordinator.Result) { d.Health.Full = 63 }, "",
			false, "not every partition has its full set of caught-up replicas"},
		"nothing is known": {all, func(_ *appsv1.StatefulSet, _ map[int]*corev1.Pod, d *coordinator.Result) {
			d.Health = coordinator.Health{}
		}, "", false, "not every partition has its full set of caught-up replicas"},
		"StatefulSet not observed yet": {all, func(s *appsv1.StatefulSet, _ map[int]*corev1.Pod, _ *coordinator.Result) { s.Generation = 2 }, "",
			false, ""},
		"StatefulSet has no revision": {all, func(s *appsv1.StatefulSet, _ map[int]*corev1.Pod, _ *coordinator.Result) {
			s.Status.UpdateRevision = ""
		}, "", false, ""},
		"starting, still responds": {[]string{"demo-1"},
			func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, _ *coordinator.Result) { starting(p[1]) }, "", false, ""},
		"starting, no node has data yet": {[]string{"demo-1"}, func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, d *coordinator.Result) {
			starting(p[1])
			d.Initialized, d.ClusterID = false, ""
		}, "demo-1", true, ""},
		"broken: replaced immediately": {all, func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, d *coordinator.Result) {
			crashing(p[1])
			d.Members[1].Up, d.Health.Full = false, 0
		}, "demo-1", true, ""},
		"a pod of the new template is broken": {[]string{"demo-0", "demo-1"},
			func(_ *appsv1.StatefulSet, p map[int]*corev1.Pod, d *coordinator.Result) {
				crashing(p[2])
				d.Members[2].Up = false
			}, "", false, "demo-2 is not ready"},
		"ready, but not responding": {all, func(_ *appsv1.StatefulSet, _ map[int]*corev1.Pod, d *coordinator.Result) {
			d.Members[2].Up, d.Health.Full = false, 0
		}, "", false, "not every partition has its full set of caught-up replicas"},
	} {
		t.Run(name, func(t *testing.T) {
			sts, pods, result := newRollout(c.old...)
			if c.change != nil {
				c.change(sts, pods, result)
			}
			got := planRestart(sts, pods, result)
			if c.replace == "" {
				require.Nil(t, got.pod)
			} else {
				require.NotNil(t, got.pod)
				require.Equal(t, c.replace, got.pod.Name)
			}
			require.Equal(t, c.broken, got.broken)
			require.Equal(t, c.waiting, got.waiting)
		})
	}
	t.Run("the nodes were not observed", func(t *testing.T) {
		sts, pods, _ := newRollout(all...)
		require.Nil(t, planRestart(sts, pods, nil).pod)
	})
}

func TestOutdatedPodThatHoldsUpARolloutIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		unready []int
		lacking map[string]int
		moves   int
		want    bool
	}{
		"it is not ready":             {[]int{1}, nil, 0, true},
		"it lags":                     {nil, map[string]int{"demo-1": 1}, 0, true},
		"its empty volume is refused": {nil, map[string]int{"the lost node abc of demo-1": 64}, 0, true},
		"its empty volume is filling": {nil, map[string]int{"the lost node abc of demo-1": 64}, 1, false},
		"another pod lags too":        {[]int{1}, map[string]int{"demo-1": 1, "demo-2": 1}, 0, false},
		"another pod is not ready":    {[]int{2}, map[string]int{"demo-1": 1}, 0, false},
		"the cause is not outdated":   {[]int{2}, nil, 0, false},
	} {
		sts, pods, result := newRollout("demo-1")
		result.Health.Full, result.Health.Lacking, result.Progress.Running = 64-len(c.lacking), c.lacking, c.moves
		for _, n := range c.unready {
			starting(pods[n])
		}
		if got := stuckPod(planRestart(sts, pods, result), pods, result); c.want {
			require.Same(t, pods[1], got, name)
		} else {
			require.Nil(t, got, name)
		}
	}
}
