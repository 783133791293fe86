package httpapi

import (
	"context"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Cluster implements the KV service.
func (s *service) Cluster(ctx context.Context, _ *kvv1.ClusterRequest) (*kvv1.ClusterResponse, error) {
	if err := s.authorizeCommand(ctx, anyDatabase, "cluster", "slots"); err != nil {
		return nil, err
	}
	t, ok := s.backend.Placement()
	if !ok {
		return nil, noCluster()
	}
	m := t.Map
	out := &kvv1.ClusterResponse{
		ClusterId: m.ClusterID, Epoch: m.Epoch, MapRevision: m.Revision, NodeId: string(s.backend.ID()),
		ReplicationFactor: uint32(m.ReplicationFactor), VirtualNodes: uint32(m.VirtualNodes),
		Databases: ring.Databases, WholeDatabases: t.LayoutChange.Or(m.Databases).IsSinglePartition(0),
		KeyGroups: t.LayoutChange.Or(m.Databases).KeyGroups(),
	}
	for _, member := range m.Members {
		out.Members = append(out.Members, &kvv1.Member{
			Id: string(member.ID), Name: member.Name, State: string(member.State), Zone: member.Zone,
			HttpAddress: member.HTTPAddress, RespAddress: member.RESPAddress, ClusterAddress: member.ClusterAddress,
		})
	}
	preferred := t.Preferred()
	for _, p := range t.SlotMap.InOrder() {
		l, slots := &t.Leaders[p], t.SlotMap.Ranges[p]
		partition := &kvv1.Partition{
			FirstSlot: uint32(slots.First), LastSlot: uint32(slots.End - 1),
			Leader: string(l.Leader.Node), Preferred: preferred[p],
		}
		for _, v := range l.Voters {
			partition.Voters = append(partition.Voters, string(v.Node))
		}
		out.Partitions = append(out.Partitions, partition)
	}
	return out, nil
}
