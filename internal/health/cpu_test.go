package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestStarvedNodeIsNoted(t *testing.T) {
	o := Observation{Nodes: []Node{{Name: "n1", Status: &cluster.NodeStatus{CPUWaitMillis: 4}}, {Name: "down"}}}
	require.Empty(t, o.checkCPU())
	o.Nodes = append(o.Nodes, Node{Name: "n3", Status: &cluster.NodeStatus{CPUWaitMillis: 47}})
	found := Check(o, Commands{})
	require.Len(t, found, 1)
	require.Equal(t, "commands wait for a CPU on n3 (47 ms each time)", found[0].Message)
	require.False(t, found[0].Problem)
}

func TestNodeThatHasStoppedLeadingForLackOfCPUIsNoted(t *testing.T) {
	o := Observation{Nodes: []Node{{Name: "n1", Status: &cluster.NodeStatus{CPUWaitMillis: 4, CPUCondition: cluster.DiskRecovering}}}}
	found := Check(o, Commands{})
	require.Len(t, found, 1)
	require.Equal(t, "commands wait for a CPU on n1 (it has just had less than a tenth of one)", found[0].Message)
}
