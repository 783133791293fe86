package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestStrandedLocksAreCounted(t *testing.T) {
	o := Observation{Nodes: []Node{
		{Name: "down"},
		{Name: "n7", Status: &cluster.NodeStatus{Stranded: []cluster.StrandedLocks{{Partition: 2, Keys: 1, IsWhole: true}}}},
		{Name: "n4", Status: &cluster.NodeStatus{Stranded: []cluster.StrandedLocks{
			{Partition: 1, Keys: 22}, {Partition: 1, WaitsFor: 3, Keys: 1},
		}}},
	}}
	var messages []string
	for _, f := range Check(o, Commands{}) {
		if f.Reason == KeysLocked && f.Problem {
			messages = append(messages, f.Message)
		}
	}
	require.Equal(t, []string{
		"transactions that wait for partition 0 have locked 22 keys in partition 1, entire databases in partition 2",
		"transactions that wait for partition 3 have locked 1 key in partition 1",
	}, messages)
}
