// Package targettest provides fake targets and observations for tests.
package targettest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// At is the time of all observations.
var At = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// keysPerPartition is odd so that double counting is noticed.
const keysPerPartition, bytesPerKey = 101, 64

// NodeID returns the ID of the node with index i in an observation.
func NodeID(i int) cluster.NodeID {
	return cluster.NodeID(strings.Repeat(fmt.Sprintf("%02x", i+1), 20))
}

// Observe returns a healthy cluster with nodes n1, n2 and so on. The partitions are equal, their leaders are balanced,
// and each has 101 keys of 64 bytes.
func Observe(nodes, partitions, replicas int) *target.Observation {
	o := &target.Observation{
		Name: "the test cluster", At: At, Available: true, Settled: true,
		Desired: target.DesiredState{Nodes: nodes, ReplicationFactor: replicas, Partitions: partitions, VirtualNodes: 128},
	}
	m := &cluster.Map{
		ClusterID: "c1", Epoch: 1, Revision: 1, Partitions: partitions, VirtualNodes: 128, ReplicationFactor: replicas,
		Settings: cluster.DefaultSettings(), BatchFormat: formats.Latest,
	}
	var members []ring.Member
	byID := map[string]int{}
	for i := range nodes {
		name, id := fmt.Sprintf("n%d", i+1), NodeID(i)
		status := &cluster.NodeStatus{
			Node: id, Name: name, ClusterID: "c1", Epoch: 1, Revision: 1, Version: "v1", BatchFormat: formats.Latest,
			PeerAddress: name + ":7000", RESPAddress: name + ":6379",
			UsersRevision: 1, AccessMode: cluster.AccessRequired, ClusterTLSAddress: name + ":6390",
			PeerTLS:   cluster.PeerTLSStatus{Ready: true, Required: true},
			DiskTotal: 100 << 30, DiskFree: 90 << 30, LogBytes: 64 << 20, MemoryUsed: 1 << 20, MemoryLimit: 1 << 30,
		}
		o.Nodes = append(o.Nodes, target.Node{
			Name: name, Status: status, PolledAt: At,
			Addresses: map[target.Port]string{target.Peer: name + ":7000", target.RESP: name + ":6379"},
		})
		m.Members = append(m.Members, cluster.Member{ID: id, Name: name, State: cluster.MemberActive, PeerAddress: name + ":7000",
			BatchFormat: formats.Latest})
		members = append(members, ring.Member{ID: string(id)})
		byID[string(id)] = i
	}
	in := ring.ArrangeInput{Members: members, VirtualNodes: 128, ReplicationFactor: replicas, Whole: true}
	for _, slots := range m.Ranges() {
		in.Partitions = append(in.Partitions, ring.Arc{Slots: slots})
	}
	m.Placement = ring.Arrange(in)
	var holders [][]string
	for _, slots := range m.Ranges() {
		holders = append(holders, m.Placement.NodesAt(slots.First))
	}
	for p, leader := range ring.Leaders(holders, nil, nil) {
		first := max(slices.Index(holders[p], leader), 0) // there may be no nodes
		list := slices.Concat(holders[p][first:], holders[p][:first])
		var voters []cluster.Replica
		for r, id := range list {
			voters = append(voters, cluster.Replica{ID: uint64(r + 1), Node: cluster.NodeID(id)})
		}
		m.Initial = append(m.Initial, voters)
		for r, id := range list {
			status := o.Nodes[byID[id]].Status
			status.Replicas = append(status.Replicas, replica(uint32(p), uint64(r+1), voters))
		}
	}
	o.Record = &coordinator.Record{ClusterID: "c1", Initialized: true, Map: m}
	return o
}

// replica returns the status of a healthy replica. Replica 1 is the leader.
func replica(p uint32, id uint64, voters []cluster.Replica) cluster.ReplicaStatus {
	s := cluster.ReplicaStatus{
		Partition: p, ID: id, State: cluster.ReplicaRunning, Role: cluster.RoleFollower, Term: 2, Leader: 1,
		FirstIndex: 1, LastIndex: 500, CommitIndex: 500, AppliedIndex: 500,
		Keys: keysPerPartition, Bytes: keysPerPartition * bytesPerKey,
		Config: cluster.Config{Index: 1, Voters: voters, NextReplicaID: uint64(len(voters) + 1)},
	}
	if id == 1 {
		s.Role = cluster.RoleLeader
		for _, v := range voters {
			s.Progress = append(s.Progress, cluster.Progress{ID: v.ID, Match: 500, Active: true})
		}
	}
	return s
}

// SetDown makes a node unresponsive, leaving the partitions it led without a leader.
func SetDown(o *target.Observation, name string) {
	n := o.Node(name)
	n.Status, n.Err = nil, fmt.Errorf("dial tcp %s: connect: connection refused", n.Addresses[target.Peer])
}

// ElectLeaders promotes a replica of each leaderless partition, as an election would.
func ElectLeaders(o *target.Observation) {
	for _, p := range o.Partitions() {
		if p.Leader != nil {
			continue
		}
		for i := range o.Nodes {
			if r := Replica(o, o.Nodes[i].Name, p.ID); r != nil {
				r.Role, r.Term, r.Leader = cluster.RoleLeader, 3, r.ID
				for _, v := range r.Config.Voters {
					up := IsUp(o, v.Node)
					r.Progress = append(r.Progress, cluster.Progress{ID: v.ID, Match: 500, Active: up})
				}
				break
			}
		}
	}
}

// IsUp reports whether the node with the given ID responds.
func IsUp(o *target.Observation, id cluster.NodeID) bool {
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil && s.Node == id {
			return true
		}
	}
	return false
}

// Replica returns a node's replica of partition p, or nil.
func Replica(o *target.Observation, node string, p uint32) *cluster.ReplicaStatus {
	n := o.Node(node)
	if n == nil || n.Status == nil {
		return nil
	}
	for i := range n.Status.Replicas {
		if n.Status.Replicas[i].Partition == p {
			return &n.Status.Replicas[i]
		}
	}
	return nil
}

// Target is a fake target that returns a fixed observation and records change requests.
type Target struct {
	Observation *target.Observation
	Requests    []string
	Err         error // returned by every change request
	StoredLogin respclient.Login
	BackupAdmin cluster.BackupAdmin // returned by Backups
}

var _ target.Target = (*Target)(nil)

func (t *Target) String() string { return t.Observation.Name }

// Observe implements target.Target.
func (t *Target) Observe(context.Context) (*target.Observation, error) { return t.Observation, nil }

// Address implements target.Target.
func (t *Target) Address(_ context.Context, node string, port target.Port) (string, error) {
	if n := t.Observation.Node(node); n != nil && n.Addresses[port] != "" {
		return n.Addresses[port], nil
	}
	return "", fmt.Errorf("node %s has no %s port", node, port)
}

// Backups implements target.Target.
func (t *Target) Backups() cluster.BackupAdmin { return t.BackupAdmin }

// Login implements target.Target.
func (t *Target) Login(context.Context) (respclient.Login, error) { return t.StoredLogin, nil }

// NewClient implements target.Target.
func (t *Target) NewClient(address string) *admin.Client { return admin.NewClient(address) }

func (t *Target) record(format string, args ...any) error {
	t.Requests = append(t.Requests, fmt.Sprintf(format, args...))
	return t.Err
}

// AddNode implements target.Target.
func (t *Target) AddNode(_ context.Context, n target.NewNode) error { return t.record("add %+v", n) }

// RemoveNode implements target.Target.
func (t *Target) RemoveNode(_ context.Context, name string) error { return t.record("remove %s", name) }

// SetReplicationFactor implements target.Target.
func (t *Target) SetReplicationFactor(_ context.Context, n int) error {
	return t.record("copies %d", n)
}

// SetGoal implements target.Target.
func (t *Target) SetGoal(_ context.Context, goal coordinator.Goal) error {
	return t.record("goal %s", goal)
}

// SetDatabases implements target.Target.
func (t *Target) SetDatabases(_ context.Context, layout ring.Layout) error {
	return t.record("databases %s", layout)
}

// SetKeyGroups implements target.Target.
func (t *Target) SetKeyGroups(_ context.Context, rules []string) error {
	return t.record("key groups %q", rules)
}

// SetHoldFormat implements target.Target.
func (t *Target) SetHoldFormat(_ context.Context, hold bool) error {
	return t.record("hold format %t", hold)
}

// Rebalance implements target.Target.
func (t *Target) Rebalance(context.Context) error { return t.record("rebalance") }

// NextName implements target.Target.
func (t *Target) NextName(o *target.Observation) string { return target.NewLocal("").NextName(o) }

// Close implements target.Target.
func (t *Target) Close() error { return nil }

// Split moves half of a partition's slots and keys to a new partition on the same nodes.
func Split(o *target.Observation, parent uint32) {
	m := o.Record.Map
	m.Splits = append(m.Splits, ring.Split{Parent: parent, Done: true})
	for i := range o.Nodes {
		r := Replica(o, o.Nodes[i].Name, parent)
		if r == nil {
			continue
		}
		made := *r
		made.Partition, made.Keys, made.Bytes = uint32(m.Count()-1), r.Keys/2, r.Bytes/2
		r.Keys, r.Bytes, r.Extent = r.Keys-made.Keys, r.Bytes-made.Bytes, r.Extent+1
		o.Nodes[i].Status.Replicas = append(o.Nodes[i].Status.Replicas, made)
	}
}
