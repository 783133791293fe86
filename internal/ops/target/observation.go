package target

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// Observation is a snapshot of the state reported by a cluster's nodes, coordinator and record.
type Observation struct {
	Name string // display name of the cluster
	// Namespace and Object identify the KVCluster for kubectl, such as "shop" and "kvcluster/demo". Both are empty for
	// a local cluster.
	Namespace, Object string
	At                time.Time
	// Desired is the requested state, which may not have been reached.
	Desired DesiredState
	// Record is the coordinator's record. If it cannot be read, it is nil and RecordErr says why.
	Record    *coordinator.Record
	RecordErr error
	// Nodes are in the order in which they were added.
	Nodes []Node

	// Unprotected is that condition of a KVCluster, or zero.
	Unprotected struct{ Reason, Message string }
	// PasswordsDiffer is the message of that condition of a KVCluster, or "".
	PasswordsDiffer string
	// Backups is the backup status, or nil if it has not been fetched or no node provided it.
	Backups *cluster.BackupsStatus
	// IgnoresEarlierBackups is true if the warning about a predecessor's backups was dismissed.
	IgnoresEarlierBackups bool

	// The coordinator's status.

	Available bool // every partition has a leader that a quorum follows
	Settled   bool // members, replicas and placement match the desired state
	Progress  Progress
	Notes     []string         // current activities and waits
	Blocked   []health.Finding // obstacles to progress, and the operator's problems
	Merges    string           // why there are more partitions than the nodes need, if there are
	// Stale, if not empty, explains why the coordinator's status may be outdated and new changes are not applied.
	// Remedy then suggests what to check.
	Stale  string
	Remedy string
	// Stopped is true if all nodes were asked to stop. The data stays on the volumes.
	Stopped bool
	// Paused is true if the operator was asked to apply no changes to the cluster.
	Paused bool
}

// DesiredState is the requested configuration of a cluster.
type DesiredState struct {
	Nodes             int
	NodesMultipleOf   int // a new number of nodes is rounded up to a multiple of this, unless it is 0
	ReplicationFactor int
	Partitions        int // the minimum
	Goal              coordinator.Goal
	VirtualNodes      int
	HoldFormat        bool // the log format is not raised after an upgrade
}

// Progress counts the replica moves since the cluster last had none pending.
type Progress struct {
	MovesDone, MovesTotal int
	BytesDone, BytesTotal uint64 // key and value bytes; 0 if unknown
	ETA                   time.Duration
}

// Node is a node of the cluster, which may be desired but not yet running.
type Node struct {
	Name      string
	Zone      string
	Leaving   bool
	Abandoned bool            // a recovery has continued without its volume; it then counts as down
	Addresses map[Port]string // as advertised within the cluster

	PID      int // process ID of a running local node, otherwise 0
	Restarts int
	LastExit string // how the process last exited; empty if it never has
	NotReady string // why the node is not ready; empty if ready or unknown

	// PodUID is the UID of the node's pod. It changes whenever the pod is recreated, and is empty if there is no pod.
	PodUID string
	// Machine is the Kubernetes node that runs the pod, if any.
	Machine string
	// MachineDown is true if Kubernetes reports that machine as not ready, and has not been told that it is out of service.
	// A pod there cannot terminate. It is false until volumes have been loaded.
	MachineDown bool
	// PodChanging is true while the pod stops, and for as long as a new one normally needs to start.
	PodChanging bool
	// Volume is nil for a local node, and until volumes have been loaded.
	Volume *Volume

	// Status is the node's response. If the node did not respond, it is nil and Err says why.
	Status   *cluster.NodeStatus
	Err      error
	PolledAt time.Time
}

// Volume describes a node's persistent volume in Kubernetes.
type Volume struct {
	Claim   string // name of the claim
	Class   string // storage class, if any
	Unbound bool   // the claim has no volume yet
	Deleted bool   // the claim is being deleted
	// Machine is the machine that the volume is local to, and Cordoned is true if that machine is unschedulable.
	// Machine is empty if the volume can be attached elsewhere or its location is unknown.
	Machine  string
	Cordoned bool
	// MachineDeleted is true if that machine's Kubernetes node no longer exists.
	MachineDeleted bool
}

// EffectiveZone returns the zone that the coordinator uses for the node: the configured one, or else the one it reports.
func (n *Node) EffectiveZone() string {
	if n.Zone == "" && n.Status != nil {
		return n.Status.Zone
	}
	return n.Zone
}

// Up reports whether the node responded.
func (n *Node) Up() bool { return n.Status != nil }

// Node returns the node with the given name, or nil.
func (o *Observation) Node(name string) *Node {
	for i := range o.Nodes {
		if o.Nodes[i].Name == name {
			return &o.Nodes[i]
		}
	}
	return nil
}

// Ready reports whether the cluster is available and in its desired state.
func (o *Observation) Ready() bool { return o.Available && o.Settled }

// BlockedBy returns the entry of Blocked that has one of the reasons, or nil.
func (o *Observation) BlockedBy(reasons ...string) *health.Finding {
	for i, b := range o.Blocked {
		if slices.Contains(reasons, b.Reason) {
			return &o.Blocked[i]
		}
	}
	return nil
}

// RestoreProgress returns the progress of a new cluster's restore, or nil if none is running.
func (o *Observation) RestoreProgress() *cluster.RestoreProgress {
	var nodes []*cluster.NodeStatus
	for i := range o.Nodes {
		nodes = append(nodes, o.Nodes[i].Status)
	}
	return localcluster.Restoring(nodes)
}

// NameOf returns the name of the node with the given ID, or the short ID if the name is unknown.
func (o *Observation) NameOf(id cluster.NodeID) string {
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil && s.Node == id {
			return o.Nodes[i].Name
		}
	}
	if o.Record != nil && o.Record.Map != nil {
		if m := o.Record.Map.Member(id); m != nil {
			if m.State == cluster.MemberLost {
				return m.Name + " (lost)"
			}
			return m.Name
		}
	}
	return id.Short()
}

// ClusterID returns the cluster's random ID, or "" before the first cluster map exists.
func (o *Observation) ClusterID() string {
	if o.Record != nil && o.Record.ClusterID != "" {
		return o.Record.ClusterID
	}
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil && s.ClusterID != "" {
			return s.ClusterID
		}
	}
	return ""
}

// ReplicationFactor returns the applied replication factor, or the desired one if there is no cluster map yet.
func (o *Observation) ReplicationFactor() int {
	if o.Record != nil && o.Record.Map != nil {
		return o.Record.Map.ReplicationFactor
	}
	return o.Desired.ReplicationFactor
}

// Partition is the state of one partition, combined from the reports of all nodes.
type Partition struct {
	ID    uint32
	Slots ring.Range
	// Leader is the node with confirmed leadership, or nil.
	Leader *Node
	// Replicas lists the configured replicas in order of ID. It uses the leader's configuration or, without a leader,
	// the newest one reported.
	Replicas []Replica
	Keys     uint64 // the leader's count, or else the highest reported
	Bytes    uint64
}

// Replica is one replica of a partition.
type Replica struct {
	ID                uint64
	Node              string
	Learner           bool // still catching up; does not count toward a quorum
	Responding        bool // its node responded and has the replica
	Lost              bool // its node's volume is known to be gone
	QuarantineReason  string
	ReceivingSnapshot bool // or loading it
	// Lag is the number of log entries by which the replica trails the leader, or -1 if unknown.
	Lag int64
}

// HasQuorum reports whether a majority of voters is responding and not quarantined.
func (p *Partition) HasQuorum() bool {
	voters, answering := 0, 0
	for _, c := range p.Replicas {
		if !c.Learner {
			voters++
			if c.Responding && c.QuarantineReason == "" {
				answering++
			}
		}
	}
	return voters > 0 && answering > voters/2
}

// replicaReport is a replica's status and the node that reported it.
type replicaReport struct {
	node *Node
	*cluster.ReplicaStatus
}

// Partitions groups the nodes' reports by partition. It omits the children of pending splits, which have no slots yet.
func (o *Observation) Partitions() []Partition {
	ranges := o.ranges()
	reports := make([][]replicaReport, len(ranges))
	for i := range o.Nodes {
		n := &o.Nodes[i]
		if n.Status == nil {
			continue
		}
		for j := range n.Status.Replicas {
			if r := &n.Status.Replicas[j]; int(r.Partition) < len(reports) {
				reports[r.Partition] = append(reports[r.Partition], replicaReport{n, r})
			}
		}
	}
	out := make([]Partition, 0, len(ranges))
	for p, slots := range ranges {
		if slots.Len() > 0 {
			one := o.partition(uint32(p), reports[p])
			one.Slots = slots
			out = append(out, one)
		}
	}
	return out
}

// ranges returns the slot range of each partition, indexed by ID. Before there is a cluster map, it uses the desired
// partition count.
func (o *Observation) ranges() []ring.Range {
	switch {
	case o.Record != nil && o.Record.Map != nil:
		return o.Record.Map.Ranges()
	case o.Desired.Partitions > 0:
		return (&cluster.Map{Partitions: o.Desired.Partitions}).Ranges()
	}
	return nil
}

func (o *Observation) partition(id uint32, reports []replicaReport) Partition {
	p := Partition{ID: id}
	var leader *replicaReport
	var config *cluster.Config
	for i, r := range reports {
		p.Keys, p.Bytes = max(p.Keys, r.Keys), max(p.Bytes, r.Bytes)
		if r.Role == cluster.RoleLeader && len(r.Progress) > 0 && (leader == nil || r.Term > leader.Term) {
			leader = &reports[i]
		}
		if r.State == cluster.ReplicaRunning && len(r.Config.Voters) > 0 && (config == nil || r.Config.Index > config.Index) {
			config = &r.Config
		}
	}
	if leader != nil {
		config = &leader.Config
		p.Leader, p.Keys, p.Bytes = leader.node, leader.Keys, leader.Bytes
	}
	if config == nil {
		return p
	}
	for _, list := range [][]cluster.Replica{config.Voters, config.Outgoing, config.Learners} {
		for _, r := range list {
			if slices.ContainsFunc(p.Replicas, func(c Replica) bool { return c.ID == r.ID }) {
				continue
			}
			c := o.newReplica(r, reports, leader)
			c.Learner = slices.Contains(config.Learners, r)
			p.Replicas = append(p.Replicas, c)
		}
	}
	slices.SortFunc(p.Replicas, func(a, b Replica) int { return cmp.Compare(a.ID, b.ID) })
	return p
}

func (o *Observation) newReplica(r cluster.Replica, reports []replicaReport, leader *replicaReport) Replica {
	c := Replica{ID: r.ID, Node: o.NameOf(r.Node), Lag: -1}
	if m := o.Map(); m != nil {
		member := m.Member(r.Node)
		c.Lost = member == nil || member.State == cluster.MemberLost
	}
	unapplied := uint64(0)
	for _, own := range reports {
		if own.ID == r.ID && own.node.Status.Node == r.Node {
			c.Responding, c.ReceivingSnapshot = true, own.Loading
			unapplied = own.Unapplied
			if own.State == cluster.ReplicaQuarantined {
				c.QuarantineReason = cmp.Or(own.Reason, "it is damaged")
			}
		}
	}
	if leader == nil {
		return c
	}
	for _, p := range leader.Progress {
		if p.ID == r.ID {
			c.ReceivingSnapshot = c.ReceivingSnapshot || p.Snapshot
			c.Lag = int64(max(leader.LastIndex-min(p.Match, leader.LastIndex), unapplied))
		}
	}
	return c
}
