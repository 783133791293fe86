package inspectcmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestStatusShowsTheSlowestBuildOfEachIndex(t *testing.T) {
	node := func(name string, bytes uint64, builds ...cluster.IndexBuild) target.Node {
		return target.Node{Name: name, Status: &cluster.NodeStatus{
			Indexes: cluster.IndexesStatus{Builds: builds}, Replicas: []cluster.ReplicaStatus{{IndexBytes: bytes}},
		}}
	}
	o := &target.Observation{Nodes: []target.Node{
		node("n0", 100, cluster.IndexBuild{Name: "bikes", Percent: 70}),
		node("n1", 300, cluster.IndexBuild{Name: "bikes", Percent: 40}, cluster.IndexBuild{Database: 2, Name: "bikes", LacksMemory: true}),
		{Name: "down"},
	}}
	require.Subset(t, stateLines(o, o.Summarize()), []string{
		`building search index "bikes": 40% done on n0, n1`,
		`search index "bikes" of database 2 does not fit in the memory of n1`,
		"search indexes take up to 300 B of a node's memory",
	})
}

func TestStatusIsHealthyOnlyIfDoctorAgrees(t *testing.T) {
	o := targettest.Observe(3, 16, 3)
	require.Contains(t, stateLines(o, o.Summarize()), "healthy and balanced")
	o.Nodes[0].Status.MemoryUsed = o.Nodes[0].Status.MemoryLimit
	require.Equal(t, []string{"all replicas are in place, but there are problems: run the doctor command"}, stateLines(o, o.Summarize()))
}
