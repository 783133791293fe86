package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBrokenLinksArePairsOfRunningNodes(t *testing.T) {
	node := func(name string, unreachable ...UnreachablePeer) *NodeStatus {
		return &NodeStatus{Node: NodeID(name), Name: name, Revision: 1, Unreachable: unreachable}
	}
	stopping, joining := node("stopping", UnreachablePeer{Node: "a"}), node("joining")
	stopping.Draining, joining.Revision = true, 0
	links := BrokenLinks([]*NodeStatus{
		node("a", UnreachablePeer{Node: "b"}, UnreachablePeer{Node: "down"}, UnreachablePeer{Node: "stopping"}),
		node("b", UnreachablePeer{Node: "a", Error: "timeout"}, UnreachablePeer{Node: "joining"}, UnreachablePeer{Node: "old"}),
		node("old"), stopping, joining,
	})
	require.Equal(t, []BrokenLink{{From: "b", To: "a", Error: "timeout"}, {From: "b", To: "old"}}, links)
}
