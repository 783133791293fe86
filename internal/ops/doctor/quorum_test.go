package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// withTwoLostVolumes returns a cluster in which n1 and n2 have restarted empty.
func withTwoLostVolumes() *target.Observation {
	o := targettest.Observe(3, 4, 3)
	for i := range 2 {
		o.Record.Map.Members[i].State = cluster.MemberLost
		o.Nodes[i].Status.Node, o.Nodes[i].Status.Replicas, o.Nodes[i].NotReady = targettest.NodeID(10+i), nil, "no leader"
	}
	for i := range o.Nodes[2].Status.Replicas {
		r := &o.Nodes[2].Status.Replicas[i]
		r.Role, r.Progress = cluster.RoleCandidate, nil
	}
	return o
}

func TestLostMajorityIsOneProblemWithItsWaysOut(t *testing.T) {
	o := withTwoLostVolumes()
	findings := Examine(o, "kvctl ")
	require.Len(t, findings, 1)
	require.Contains(t, findings[0].Message, "4 partitions unavailable until you act")
	require.Contains(t, findings[0].Advice, "kvctl recover; or restore a backup")
	require.Equal(t, "n3", o.NodesForReading()[0].Name, "dump --stale must not pick an empty node")
	require.False(t, o.HasScatteredSurvivors())
}

func TestAbandonedNodeNeedsAnEmptyVolume(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	o.Object, o.Record.Map.Abandoned = "kvcluster/demo", []cluster.NodeID{targettest.NodeID(0)}
	o.MarkAbandoned()
	require.Contains(t, Examine(o, "kubectl kv "), health.Finding{
		Reason: health.VolumeAbandoned, Situation: health.NodeAbandoned, Problem: true,
		Message: "node n1 needs an empty volume: " + cluster.AbandonedVolume, Advice: "kubectl kv replacevolume n1",
	})
}
