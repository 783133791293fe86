package health

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// withDisks returns a cluster with one partition, which n1 leads.
func withDisks(disks ...cluster.DiskStatus) (o Observation) {
	leader := cluster.ReplicaStatus{Role: cluster.RoleLeader}
	for i, disk := range disks {
		name := fmt.Sprint("n", i+1)
		o.Nodes = append(o.Nodes, Node{Name: name, Status: &cluster.NodeStatus{Node: cluster.NodeID(name), Disk: disk}})
		leader.Config.Voters = append(leader.Config.Voters, cluster.Replica{ID: uint64(i + 1), Node: cluster.NodeID(name)})
	}
	o.Nodes[0].Status.Replicas = []cluster.ReplicaStatus{leader}
	return o
}

func TestSickDisksAreNamed(t *testing.T) {
	var (
		fine   = cluster.DiskStatus{}
		hiccup = cluster.DiskStatus{Condition: cluster.DiskStalled, SickMillis: 400, StalledMillis: 1200}
		slow   = cluster.DiskStatus{Condition: cluster.DiskSlow, SickMillis: 15000}
		hung   = cluster.DiskStatus{Condition: cluster.DiskStalled, SickMillis: 5000, StalledMillis: 5800}
	)
	besideDeadNode := withDisks(fine, hung, fine)
	besideDeadNode.Nodes[2].Status = nil
	besideDeadNode.Nodes[0].Status.Replicas[0].Progress = []cluster.Progress{{ID: 2, Active: true}, {ID: 3}}
	const blocked = " does not respond, so writes fail in 1 partition: 0"
	for _, test := range []struct {
		o         Observation
		want      string
		isHealthy bool
	}{
		{withDisks(hiccup, fine, fine), "", true},
		{withDisks(fine, hung, fine), "the disk of n2 does not respond", false},
		{withDisks(fine, hung, hung), "the disk of n2, n3" + blocked, false},
		{withDisks(hung), "the disk of n1" + blocked, false},
		{besideDeadNode, "the disk of n2" + blocked, false},
		{withDisks(fine, fine, slow), "the disk of n3 is much slower than others", false},
		{withDisks(slow, slow, slow), "writes wait for the disk of n1, n2, n3, and no node has a fast one", true},
	} {
		findings, got := Check(test.o, local), ""
		for _, f := range findings {
			got += f.Message
		}
		require.Equal(t, test.want, got)
		require.Equal(t, test.isHealthy, Healthy(findings), got)
	}
}
