package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestStopWaitsForInSyncReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		live     int32
		change   func(s *scope)
		replicas int
		wantText string // why the pods keep running; empty if they stop
	}{
		"fully replicated":            {3, func(*scope) {}, 0, ""},
		"stopped before":              {0, func(s *scope) { s.result.Health = coordinator.Health{Partitions: 64} }, 0, ""},
		"not observed":                {3, func(s *scope) { s.result = nil }, 3, "status of the nodes is unavailable"},
		"a replica is missing":        {3, func(s *scope) { s.result.Health.Lacking = map[string]int{"demo-1": 2} }, 3, "demo-1"},
		"under-replicated partitions": {3, func(s *scope) { s.result.Health.Full = 60 }, 3, "60 of 64 partitions"},
		"scale-out is pending": {3, func(s *scope) {
			s.replicas, s.result.Health.Full = 9, 60
		}, 3, "60 of 64 partitions"},
		"it never started": {3, func(s *scope) { s.result = &coordinator.Result{} }, 0, ""},
		"its record is gone": {3, func(s *scope) {
			s.result = &coordinator.Result{Blocked: []coordinator.Blocked{{Reason: coordinator.ReasonForeignData,
				Message: "demo-0 belongs to a cluster"}}}
		}, 3, "demo-0 belongs"},
	} {
		t.Run(name, func(t *testing.T) {
			in := healthyCluster()
			s := newScope(&v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Nodes: 3, Stopped: true}}, noon)
			s.kvc.Name = "demo"
			s.statefulSet = &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Replicas: ptr.To(c.live)}}
			s.result, s.pods, s.replicas = in.result, in.pods, 3
			c.change(s)
			require.NoError(t, (&Reconciler{}).decideStop(t.Context(), s))
			require.Equal(t, c.replicas, s.replicas)
			require.Equal(t, c.wantText == "", s.maintenance.stopped)
			require.Contains(t, s.maintenance.stopBlocker, c.wantText)
		})
	}
}

func TestFreezeSpec(t *testing.T) {
	m := &cluster.Map{ReplicationFactor: 3, VirtualNodes: 128, Settings: cluster.DefaultSettings(), Members: []cluster.Member{
		{Name: "demo-0", State: cluster.MemberActive}, {Name: "demo-1", State: cluster.MemberActive}, {Name: "demo-2",
			State: cluster.MemberLeaving},
	}}
	got := freezeSpec(coordinator.Spec{
		ReplicationFactor: 1, OnQuorumLoss: coordinator.QuorumLossPromoteSurvivor,
		MemberSlots: []coordinator.MemberSlot{{Name: "demo-0", Wanted: true}, {Name: "demo-1"}, {Name: "demo-2", Wanted: true}},
	}, m)
	require.Equal(t, coordinator.Spec{
		ReplicationFactor: 3, VirtualNodes: 128, Settings: m.Settings, Paused: true, OnQuorumLoss: coordinator.QuorumLossWait,
		MemberSlots: []coordinator.MemberSlot{{Name: "demo-0", Wanted: true}, {Name: "demo-1", Wanted: true}, {Name: "demo-2"}},
	}, got)
}
