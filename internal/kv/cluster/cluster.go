// Package cluster defines the types shared by nodes and the coordinator: cluster membership, node status and admin
// requests. It has no behavior beyond validation.
//
// The types are sent as JSON on the peer port's admin endpoints and stored as JSON on volumes, so their field tags are
// a persistent format. Fields may be added, but never renamed or given a different meaning.
package cluster

import (
	"crypto/rand"
	"encoding/hex"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// NodeID identifies a node. As in Redis Cluster, it is 40 lowercase hexadecimal digits. It is generated randomly on an
// empty volume and stored there, so a pod that loses its volume gets a new NodeID.
type NodeID string

// NewNodeID returns a fresh random NodeID.
func NewNodeID() NodeID { return NodeID(randomHex(20)) }

// Short returns the first eight digits, for display.
func (id NodeID) Short() string {
	if len(id) <= 8 {
		return string(id)
	}
	return string(id[:8])
}

// NewClusterID returns a random cluster ID of 16 hexadecimal digits.
func NewClusterID() string { return randomHex(8) }

func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails (crypto/rand, Go 1.24 and later)
	return hex.EncodeToString(b)
}

// Reads is a read consistency mode.
type Reads string

// The read modes. ReadsLease and ReadsIndex are linearizable.
const (
	ReadsLease Reads = "Lease"     // served by the leader under its lease
	ReadsIndex Reads = "ReadIndex" // served by the leader after a batched quorum check
	ReadsAny   Reads = "Any"       // served by any replica, possibly stale
)

// Sync determines when a write reaches stable storage.
type Sync string

// The sync modes.
const (
	SyncAlways   Sync = "Always"   // before it is acknowledged
	SyncInterval Sync = "Interval" // up to a second later; see docs/inside/log-format.md for what a power loss can lose
)

// Settings are the cluster-wide options that can change while it runs.
type Settings struct {
	Reads Reads `json:"reads"`
	Sync  Sync  `json:"sync"`
	// A partition is compacted after this many operations or log bytes,
	// whichever comes first.
	CompactionOperations int64 `json:"compactionOperations"`
	CompactionBytes      int64 `json:"compactionBytes"`
	// SnapshotBytesPerSecond limits the snapshot traffic that each node sends. 0 means no limit.
	SnapshotBytesPerSecond int64 `json:"snapshotBytesPerSecond"`
	// RequirePeerTLS makes the peer port reject every client without a cluster certificate, including other nodes and
	// the coordinator. It is set once every member has a certificate and no plaintext connections remain.
	RequirePeerTLS bool `json:"requirePeerTLS,omitempty"`
	// Backups holds the backup settings.
	Backups Backups `json:"backups,omitzero"`
	// Eviction holds the eviction settings that clients cannot change.
	Eviction eviction.Settings `json:"eviction,omitzero"`
	// Follow names the primary. It has an effect only while the cluster is a standby, and never changes its role.
	Follow Follow `json:"follow,omitzero"`
	// Promote asks a standby to take over.
	Promote Promotion `json:"promote,omitzero"`
	// MaxLossSeconds, if not 0, makes a primary refuse writes while its standby is further behind.
	MaxLossSeconds int `json:"maxLossSeconds,omitempty"`
}

// DefaultSettings returns the default cluster settings.
func DefaultSettings() Settings {
	return Settings{
		Reads:                ReadsLease,
		Sync:                 SyncAlways,
		CompactionOperations: 100_000,
		CompactionBytes:      16 << 20,
	}
}

// MemberState is a member's status in the ring.
type MemberState string

// The member states. Reachability is not among them, because it is observed and never stored.
const (
	MemberActive  MemberState = "Active"  // holds its share of the ring
	MemberLeaving MemberState = "Leaving" // off the ring; its replicas move away, then it is removed
	MemberLost    MemberState = "Lost"    // a different node ID has appeared in its slot, or the node is abandoned
)

// Member is a node's entry in the cluster map.
type Member struct {
	ID    NodeID      `json:"id"`
	Name  string      `json:"name"` // member slot: a pod name such as demo-0, or n1 in a local cluster
	State MemberState `json:"state"`
	Zone  string      `json:"zone,omitempty"`
	// Addresses as host:port; the host is a stable DNS name in Kubernetes.
	PeerAddress    string `json:"peerAddress"`
	RESPAddress    string `json:"respAddress"`
	ClusterAddress string `json:"clusterAddress,omitempty"` // RESP for cluster clients
	// ClusterTLSAddress is ClusterAddress with TLS. OutsideAddress is for cluster clients that cannot reach the other
	// addresses. Each is empty if the node does not serve it.
	ClusterTLSAddress string `json:"clusterTLSAddress,omitempty"`
	OutsideAddress    string `json:"outsideAddress,omitempty"`
	HTTPAddress       string `json:"httpAddress,omitempty"`
	// RESPTLSAddress is RESPAddress with TLS, and SentinelAddress serves only Sentinel discovery. Each is empty if the node
	// does not serve it.
	RESPTLSAddress  string `json:"respTLSAddress,omitempty"`
	SentinelAddress string `json:"sentinelAddress,omitempty"`
	// BatchFormat is the node's last reported NodeStatus.BatchFormat, so that error messages can name the nodes that
	// need an upgrade.
	BatchFormat int `json:"batchFormat,omitempty"`
}

// MaxReplicaID is the largest replica ID. The next value must also be usable as an ID, for the replica's tombstone.
const MaxReplicaID = math.MaxUint64 - 2

// Replica identifies a replica of a partition and its node.
type Replica struct {
	ID   uint64 `json:"id"` // never 0, and never reused within a partition
	Node NodeID `json:"node"`
}

// Map is the cluster map, which holds the coordinator's cluster-wide decisions. Every node stores the newest map that
// it has seen. The map does not include the current leaders or replicas of partitions: the Raft groups decide those,
// and nodes announce them to each other (see Leadership).
type Map struct {
	ClusterID string `json:"clusterID"`
	// Epoch is the membership version. It is incremented whenever a member is added, removed or changes state.
	Epoch uint64 `json:"epoch"`
	// Revision is incremented on every change of the map, including epoch changes. A node accepts only a map with a
	// higher Revision.
	Revision uint64 `json:"revision"`
	// Partitions is the initial number of partitions, a power of two. Count also includes those created by splits.
	Partitions int `json:"partitions"`
	// History has the splits that create the additional partitions, and the merges.
	ring.History
	// Databases is the initial database layout, which log entries assume until the first change. See Layout.
	Databases ring.Layout `json:"databases,omitempty"`
	// LayoutChange is the latest change of the layout that a node has reported. The partitions are the source of truth.
	LayoutChange      ring.LayoutChange `json:"layoutChange,omitzero"`
	VirtualNodes      int               `json:"virtualNodes"`
	ReplicationFactor int               `json:"replicationFactor"`
	Settings          Settings          `json:"settings"`
	// BatchFormat is the highest batch and snapshot format that leaders may write; 0 means 1. The coordinator raises it
	// once every member can read the next format (NodeStatus.BatchFormat), and never lowers it.
	BatchFormat int `json:"batchFormat,omitempty"`
	// FirstFormat is the batch format with which the cluster began. Nodes of formats.MinimumRelease choose some defaults by it, so it
	// must survive until they are upgraded.
	FirstFormat int `json:"firstFormat,omitempty"`
	// HasUsers is set once users have been configured. A node that has not loaded them yet then rejects all clients.
	HasUsers bool `json:"hasUsers,omitempty"`
	// Restore, if not nil, specifies the cluster's initial data. It is in the first map and all later ones.
	Restore *Restore `json:"restore,omitempty"`
	Members []Member `json:"members"` // sorted by ID
	// Recovery is the latest recovery from a loss of quorum. Abandoned lists the nodes that any recovery has continued without. They
	// never take part in the cluster again, and entries are never removed.
	Recovery  Recovery `json:"recovery,omitzero"`
	Abandoned []NodeID `json:"abandoned,omitempty"`
	// Placement is where the coordinator wants the replicas to be. A map from before 0.5.0 lacks it at first.
	Placement ring.Placement `json:"placement,omitempty"`
	// Initial is the initial configuration of each original partition, indexed by partition. It is written once, when
	// the cluster is created, and prevents two coordinators from bootstrapping a partition differently. It also has the children
	// of the splits in the first map, and is empty for the partitions that had no slots.
	Initial [][]Replica `json:"initial"`
}

// Format returns the highest format of batches and snapshots that may be written.
func (m *Map) Format() int { return max(m.BatchFormat, formats.Base) }

// NeedsUpgrade reports whether the format is too old for this version to serve clients or to move data.
func (m *Map) NeedsUpgrade() bool { return m.Format() < formats.Minimum }

// Count returns the number of partitions, including those of pending splits.
func (m *Map) Count() int { return m.Partitions + len(m.Splits) }

// SlotMap returns the assignment of slots to partitions.
func (m *Map) SlotMap() *ring.SlotMap { return ring.NewSlotMap(m.Partitions, m.History) }

// MergeOf returns the merge of a partition into the one before it.
func (m *Map) MergeOf(child uint32) ring.Merge { return m.History.MergeOf(m.Partitions, child) }

// Merges returns the merges that have started, oldest first.
func (m *Map) Merges() []ring.Merge { return m.History.Merges(m.Partitions) }

// SetMerge records the start or the end of a merge. A merge without a number is removed.
func (m *Map) SetMerge(merge ring.Merge) { m.History.SetMerge(m.Partitions, merge) }

// AddSplit appends a split that is not done, and returns the child.
func (m *Map) AddSplit(parent uint32, at int) uint32 {
	return m.History.AddSplit(m.Partitions, parent, at)
}

// IsTree is described at ring.History.
func (m *Map) IsTree() bool { return m.History.IsTree(m.Partitions) }

// Ranges returns the slots of each partition.
func (m *Map) Ranges() []ring.Range { return m.SlotMap().Ranges }

// Member returns the member with that ID, or nil.
func (m *Map) Member(id NodeID) *Member {
	for i := range m.Members {
		if m.Members[i].ID == id {
			return &m.Members[i]
		}
	}
	return nil
}

// Clone returns a deep copy.
func (m *Map) Clone() *Map {
	if m == nil {
		return nil
	}
	c := *m
	c.Members = append([]Member(nil), m.Members...)
	c.History, c.Placement = m.History.Clone(), m.Placement.Clone()
	c.Abandoned, c.Recovery.Pending = slices.Clone(m.Abandoned), slices.Clone(m.Recovery.Pending)
	if m.Restore != nil {
		restore := *m.Restore
		c.Restore = &restore
	}
	c.Initial = make([][]Replica, len(m.Initial))
	for i, r := range m.Initial {
		c.Initial[i] = append([]Replica(nil), r...)
	}
	return &c
}

// Leadership is the announcement with which a partition's leader lets other nodes route to it. It is sent to all nodes
// on every change, and to every newly connected peer.
type Leadership struct {
	Partition uint32    `json:"partition"`
	Term      uint64    `json:"term"`
	ConfIndex uint64    `json:"confIndex"`
	Leader    Replica   `json:"leader"`
	Voters    []Replica `json:"voters"`
	// Merged is the child that the partition has absorbed last, or 0.
	Merged uint32 `json:"merged,omitempty"`
}

// Millis is a point in time as milliseconds since the Unix epoch.
type Millis int64

// MillisOf converts t to Millis.
func MillisOf(t time.Time) Millis { return Millis(t.UnixMilli()) }
