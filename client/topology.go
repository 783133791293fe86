package client

import (
	"cmp"
	"context"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// Topology describes the nodes and partitions of a cluster.
type Topology struct {
	ClusterID string
	// Copies is the replication factor: the number of replicas of each partition.
	Copies int
	Nodes  []Node
	// Partitions is sorted by slot.
	Partitions []Partition
}

// Node is a member of a cluster. Each address is either host:port or empty.
type Node struct {
	ID, Name, Zone string
	// State is Active, Leaving or Lost.
	State string
	// HTTPAddress serves this package, RedisAddress serves Redis clients, and ClusterAddress serves Redis Cluster
	// clients.
	HTTPAddress, RedisAddress, ClusterAddress string
}

// Partition is a contiguous range of hash slots.
type Partition struct {
	FirstSlot, LastSlot int
	// Leader is the name of the leader's node. It is empty during an election.
	Leader string
	// Voters lists the names of the nodes with voting replicas.
	Voters []string
}

// Topology returns the members of the cluster and the leader of each partition, as seen by the node that serves the
// call.
func (c *Client) Topology(ctx context.Context) (Topology, error) {
	r, err := c.Cluster(ctx)
	if err != nil {
		return Topology{}, err
	}
	return topologyOf(r), nil
}

func topologyOf(r *kvv1.ClusterResponse) Topology {
	t := Topology{ClusterID: r.GetClusterId(), Copies: int(r.GetReplicationFactor())}
	names := map[string]string{}
	for _, m := range r.GetMembers() {
		names[m.GetId()] = cmp.Or(m.GetName(), m.GetId())
		t.Nodes = append(t.Nodes, Node{
			ID: m.GetId(), Name: names[m.GetId()], Zone: m.GetZone(), State: m.GetState(),
			HTTPAddress: m.GetHttpAddress(), RedisAddress: m.GetRespAddress(), ClusterAddress: m.GetClusterAddress(),
		})
	}
	for _, p := range r.GetPartitions() {
		one := Partition{FirstSlot: int(p.GetFirstSlot()), LastSlot: int(p.GetLastSlot()), Leader: names[p.GetLeader()]}
		for _, id := range p.GetVoters() {
			one.Voters = append(one.Voters, names[id])
		}
		t.Partitions = append(t.Partitions, one)
	}
	return t
}

// Event is the kind of a [Change], as a string.
type Event string

// The events of a watch.
const (
	EventPut    Event = "put"
	EventDelete Event = "delete"
	EventExpire Event = "expire"
	// EventClear means that all keys in one partition were deleted. The change has no key.
	EventClear Event = "clear"
)

// Event returns the change's Kind as a printable string. It is empty for kinds that this version of the package does
// not know.
func (c Change) Event() Event {
	return map[ChangeKind]Event{Put: EventPut, Deleted: EventDelete, Expired: EventExpire, Cleared: EventClear}[c.Kind]
}
