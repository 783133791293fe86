package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestLinksThatKeepBreakingAreAProblemWhileTheyWork(t *testing.T) {
	o := Observation{Nodes: []Node{
		{Name: "n1", Status: &cluster.NodeStatus{Node: "a", Flapping: []cluster.NodeID{"b"}}},
		{Name: "n2", Status: &cluster.NodeStatus{Node: "b", Flapping: []cluster.NodeID{"a", "c", "d"}}},
		{Name: "n3", Status: &cluster.NodeStatus{Node: "c"}},
		{Name: "down"},
	}}
	findings := Check(o, local)
	require.Len(t, findings, 1)
	require.False(t, Healthy(findings))
	require.Regexp(t, `\(check the MTU\): n1 and n2, n2 and n3$`, findings[0].Message)
}
