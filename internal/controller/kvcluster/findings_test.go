package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestClusterThatCommitsNoWriteIsNotReady(t *testing.T) {
	leader := cluster.ReplicaStatus{Role: cluster.RoleLeader}
	hung := cluster.DiskStatus{Condition: cluster.DiskStalled, StalledMillis: 9000}
	for _, test := range []struct {
		status      cluster.NodeStatus
		reason      string
		isAvailable bool
	}{
		{cluster.NodeStatus{Disk: hung}, "DisksSlow", true},
		{cluster.NodeStatus{Disk: hung, Replicas: []cluster.ReplicaStatus{leader}}, "DisksSlow", false},
		{cluster.NodeStatus{Origin: &cluster.OriginStatus{Hold: &cluster.BackupProblem{Reason: cluster.BackupReplaced}}}, "Replaced", true},
		{cluster.NodeStatus{Standby: &cluster.StandbyStatus{Timeline: 1, MaxLossExceeded: true}}, "MaxLossExceeded", true},
	} {
		in := healthyCluster()
		in.nodeFindings = health.Check(health.Observation{Nodes: []health.Node{{Name: "demo-0", Status: &test.status}}}, health.Commands{})
		all := append(conditions(in), in.readiness(0)...)
		require.True(t, meta.IsStatusConditionFalse(all, v1alpha1.ConditionReady), test.reason)
		require.Equal(t, test.reason, meta.FindStatusCondition(all, v1alpha1.ConditionDegraded).Reason)
		require.Equal(t, test.isAvailable, meta.IsStatusConditionTrue(all, v1alpha1.ConditionAvailable), test.reason)
	}
}
