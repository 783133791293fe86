package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// DiskFullPrefix begins the NodeStatus.Problems entry of a node that refuses writes because its volume is almost full.
const DiskFullPrefix = "the volume is almost full"

// IsDiskFull reports whether an entry of NodeStatus.Problems is the one with DiskFullPrefix.
func IsDiskFull(problem string) bool { return strings.HasPrefix(problem, DiskFullPrefix) }

// NodeStatus is a node's report about itself. It is never cached.
type NodeStatus struct {
	Node NodeID `json:"node"`
	Name string `json:"name"`
	// ClusterID is empty on a node that belongs to no cluster yet.
	ClusterID string `json:"clusterID,omitempty"`
	// Epoch and Revision identify the map that the node holds; 0 without a map.
	Epoch    uint64 `json:"epoch"`
	Revision uint64 `json:"revision"`
	Version  string `json:"version"` // of the kvnode build
	Started  Millis `json:"started"`

	// The addresses are as in Member, plus the metrics address.
	Zone              string `json:"zone,omitempty"`
	PeerAddress       string `json:"peerAddress"`
	RESPAddress       string `json:"respAddress"`
	ClusterAddress    string `json:"clusterAddress,omitempty"`
	ClusterTLSAddress string `json:"clusterTLSAddress,omitempty"`
	OutsideAddress    string `json:"outsideAddress,omitempty"`
	HTTPAddress       string `json:"httpAddress,omitempty"`
	// RESPTLSAddress is RESPAddress with TLS, and SentinelAddress serves only Sentinel discovery. Each is empty if the node
	// does not serve it.
	RESPTLSAddress  string `json:"respTLSAddress,omitempty"`
	SentinelAddress string `json:"sentinelAddress,omitempty"`
	MetricsAddress  string `json:"metricsAddress,omitempty"`

	DiskTotal  uint64 `json:"diskTotal"` // bytes
	DiskFree   uint64 `json:"diskFree"`
	LogBytes   uint64 `json:"logBytes"`
	MemoryUsed uint64 `json:"memoryUsed"` // bytes of data held
	// MemoryEvictable is the part of MemoryUsed that the eviction policies allow to delete.
	MemoryEvictable uint64 `json:"memoryEvictable,omitempty"`
	// HasEvictionPolicy is set if the policy of any database allows eviction.
	HasEvictionPolicy bool   `json:"hasEvictionPolicy,omitempty"`
	MemoryLimit       uint64 `json:"memoryLimit"`
	// Tier is nil unless the node has tiering or value files.
	Tier *TierStatus `json:"tier,omitempty"`
	// Indexes is zero without search indexes.
	Indexes IndexesStatus `json:"indexes,omitzero"`
	// DiskData is the size of a snapshot of all replicas. At DiskDataLimit writes are refused, because the next snapshot
	// would not fit. Both are 0 from nodes that do not know them.
	DiskData      uint64 `json:"diskData,omitempty"`
	DiskDataLimit uint64 `json:"diskDataLimit,omitempty"`
	// Disk says how promptly the volume responds. Releases before 0.6.0 do not report it.
	Disk DiskStatus `json:"disk,omitzero"`
	// CPUWaitMillis is how long the process has typically waited for a CPU in the last ten seconds.
	CPUWaitMillis int64 `json:"cpuWaitMillis,omitempty"`
	// CPUCondition rates the process's CPU time on the scale of disks.
	CPUCondition DiskCondition `json:"cpuCondition,omitempty"`
	// Draining is true from a call of Drain until the process exits. The node transfers its leaderships and accepts no
	// new ones.
	Draining bool `json:"draining,omitempty"`
	// BatchFormat is the highest batch and snapshot format that this version can read; 0 means 1.
	BatchFormat int `json:"batchFormat,omitempty"`
	// FormatLimit, if set, is the highest format that the cluster's standby is known to follow.
	FormatLimit int `json:"formatLimit,omitempty"`
	// PeerTLS is the state of TLS on the peer port.
	PeerTLS PeerTLSStatus `json:"peerTLS,omitzero"`
	// UsersRevision is the revision of the users applied on the node, or 0 if there never were any.
	UsersRevision uint64 `json:"usersRevision,omitempty"`
	// AccessMode is the mode of those users. Releases before 0.6.0 report neither it nor the next three fields.
	AccessMode AccessMode `json:"accessMode,omitempty"`
	// ProtectedMode is set if the node refuses clients on other machines unless that mode is AccessRequired.
	ProtectedMode bool `json:"protectedMode,omitempty"`
	// HasLocalPeerPort is set if the peer port listens on loopback only, whatever PeerAddress says.
	HasLocalPeerPort bool `json:"hasLocalPeerPort,omitempty"`
	// ServesLoopback is set if the plaintext client ports listen on 127.0.0.1, whatever host their addresses have.
	ServesLoopback bool `json:"servesLoopback,omitempty"`
	// Lockout is empty if some client can change those users. Versions up to 0.4.0 do not report it.
	Lockout Lockout `json:"lockout,omitempty"`
	// RequiresLogin is set if the node rejects all clients until it knows the users.
	RequiresLogin bool `json:"requiresLogin,omitempty"`
	// BackupFormat is the highest backup format that this version can restore.
	BackupFormat int `json:"backupFormat,omitempty"`
	// Restore is the progress of the restore specified in the node's map, or nil without a restore.
	Restore *RestoreProgress `json:"restore,omitempty"`
	// Load is the number of keys per second that this node's clients access in each of the HeatRanges slot ranges,
	// averaged over a few minutes. It is omitted under low load.
	Load []uint32 `json:"load,omitempty"`
	// Shards is the number of goroutines that run replicas, and IdleCPUs how many of its CPUs the node has not used in the last few minutes.
	Shards   int `json:"shards,omitempty"`
	IdleCPUs int `json:"idleCPUs,omitempty"`
	// MultiSlot describes the recent commands of this node's clients. It is nil if there were none.
	MultiSlot *MultiSlotTraffic `json:"multiSlot,omitempty"`
	// LayoutChange is the latest change of the database layout that the node knows of, and LayoutAttempt its own latest attempt at one.
	LayoutChange  ring.LayoutChange `json:"layoutChange,omitzero"`
	LayoutAttempt LayoutAttempt     `json:"layoutAttempt,omitzero"`
	// Standby is nil unless the cluster has, had or is a standby.
	Standby *StandbyStatus `json:"standby,omitempty"`
	// Clock is the state of the node's time.
	Clock ClockStatus `json:"clock,omitzero"`
	// Origin is nil from releases up to 0.4.0.
	Origin *OriginStatus `json:"origin,omitempty"`
	// Unreachable lists the members that the node is not connected with directly, sorted by ID.
	Unreachable []UnreachablePeer `json:"unreachable,omitempty"`
	// Flapping lists the members to which the node's connection has recently stalled several times, sorted by ID.
	Flapping []NodeID `json:"flapping,omitempty"`
	// PausedMillis is how long CLIENT PAUSE will still delay the writes of the node's clients.
	PausedMillis int64 `json:"pausedMillis,omitempty"`
	// Stranded is about the partitions that the node leads, and sorted.
	Stranded []StrandedLocks `json:"stranded,omitempty"`
	// Problems are human-readable descriptions of faults, such as a full disk (see DiskFullPrefix) or a corrupt log.
	Problems []string `json:"problems,omitempty"`

	// Replicas on this node, sorted by partition.
	Replicas []ReplicaStatus `json:"replicas"`
}

// MemoryFull reports whether the node is so close to its memory limit that writes to its partitions fail with OOM. A write
// is rejected before it reaches the limit, so usage stays slightly below it.
func (s *NodeStatus) MemoryFull() bool {
	return s.MemoryLimit > 0 && s.MemoryRetained() >= s.MemoryLimit-s.MemoryLimit/50
}

// PeerTLSStatus is the TLS state of a node's peer port.
type PeerTLSStatus struct {
	// Ready is set if the node has a cluster certificate, presents it and requests one from clients.
	Ready bool `json:"ready,omitempty"`
	// Required is set if the node rejects clients without a certificate.
	Required bool `json:"required,omitempty"`
	// Expires is when the node's certificate or its CA expires.
	Expires Millis `json:"expires,omitempty"`
	// RenewBy is when the renewal of that certificate becomes overdue. Releases before 0.4.0 omit it.
	RenewBy Millis `json:"renewBy,omitempty"`
	// Authorities are the hexadecimal SHA-256 fingerprints of the trusted CAs.
	Authorities []string `json:"authorities,omitempty"`
	// Plain is the number of connections with peers that have no TLS.
	Plain int `json:"plain,omitempty"`
}

// ReplicaState is the lifecycle state of a replica.
type ReplicaState string

// The replica states.
const (
	ReplicaEmpty       ReplicaState = "Empty"   // created, waiting for the leader to add and fill it
	ReplicaRunning     ReplicaState = "Running" // takes part in its group
	ReplicaRemoved     ReplicaState = "Removed" // applied its own removal; keeps its data until deleted
	ReplicaQuarantined ReplicaState = "Refused" // corrupt log or snapshot; does not participate and must be replaced
)

// Role is the Raft role of a running replica.
type Role string

// The roles.
const (
	RoleLeader    Role = "Leader"
	RoleFollower  Role = "Follower"
	RoleCandidate Role = "Candidate"
	RoleLearner   Role = "Learner"
)

// WaitsForStandbyUpgrade reports whether the standby keeps the node from using a newer log format than the given one.
func (s *NodeStatus) WaitsForStandbyUpgrade(format int) bool {
	return s.Standby.IsConfirmed() && s.FormatLimit == format && s.BatchFormat > format
}

// ReplicaStatus is one replica as its node sees it.
type ReplicaStatus struct {
	Partition uint32       `json:"partition"`
	ID        uint64       `json:"id"`
	State     ReplicaState `json:"state"`
	Reason    string       `json:"reason,omitempty"` // why it is quarantined

	Role   Role   `json:"role,omitempty"`
	Term   uint64 `json:"term"`
	Leader uint64 `json:"leader"` // replica ID of the leader it knows; 0 if none

	FirstIndex   uint64 `json:"firstIndex"` // first entry still in the log
	LastIndex    uint64 `json:"lastIndex"`
	LastTerm     uint64 `json:"lastTerm,omitempty"` // of that entry; versions up to 0.4.0 omit it
	CommitIndex  uint64 `json:"commitIndex"`
	AppliedIndex uint64 `json:"appliedIndex"`
	Keys         uint64 `json:"keys"`
	Bytes        uint64 `json:"bytes"`               // of keys and values
	Evictable    uint64 `json:"evictable,omitempty"` // the part of Bytes that may be evicted
	Cold         uint64 `json:"cold,omitempty"`      // the part of Bytes that is in value files
	// DatabaseKeys is the part of Keys in each database other than 0. Versions up to 0.4.0 omit it.
	DatabaseKeys [ring.Databases]uint64 `json:"databaseKeys,omitzero"`
	// Received is how much of a snapshot has arrived, while that is in progress or the replica is empty.
	Received uint64 `json:"received,omitempty"`
	// Loading is set while a received snapshot is read into memory, and Loaded is how much of it has been read.
	Loading bool   `json:"loading,omitempty"`
	Loaded  uint64 `json:"loaded,omitempty"`
	// Unapplied is the number of committed entries that are left to apply after a start or a snapshot, unless they are few.
	Unapplied uint64 `json:"unapplied,omitempty"`
	// Indexing is set while the replica builds its search indexes after a start, a snapshot or a split.
	Indexing       bool `json:"indexing,omitempty"`
	IndexedPercent int  `json:"indexedPercent,omitempty"`
	// IndexBytes is the memory of those indexes, which Bytes excludes.
	IndexBytes uint64 `json:"indexBytes,omitempty"`
	// Revision is incremented by every applied write.
	Revision uint64 `json:"revision,omitempty"`
	// Newest is the time of the last applied entry, or 0 if unknown.
	Newest Millis `json:"newest,omitempty"`

	// ShardPercent is the part of the last few minutes in which the replica's shard was busy.
	ShardPercent int `json:"shardPercent,omitempty"`
	// Extent tells which slots the replica has.
	Extent ring.Extent `json:"splits,omitempty"`
	// Merge is the number of the last merge in which the partition absorbed a child; see ring.Merge.
	Merge uint64 `json:"merge,omitempty"`
	// Declined is the number of the last merge in which the partition has declined to be absorbed.
	Declined uint64 `json:"declined,omitempty"`
	// Config is the configuration that this replica has applied.
	Config Config `json:"config"`
	// ConfigMayLag is set while the replica may know of a later configuration, above all while it replays its log after a start.
	ConfigMayLag bool `json:"configMayLag,omitempty"`
	// UnverifiedTail is set if the node's log tail was truncated, so that the replica may have lost acknowledged entries. It
	// withholds its vote until it has verified the tail.
	UnverifiedTail bool `json:"doubtful,omitempty"`
	// Unsupported describes a log entry in a format that this version does not support. The replica is intact, keeps its
	// log and votes, but does not serve or lead until the node is upgraded.
	Unsupported string `json:"outdated,omitempty"`

	// Progress is the leader's view of all replicas. It is reported only by a leader that has heard from a quorum
	// within an election timeout; a status without it proves nothing about the group.
	Progress []Progress `json:"progress,omitempty"`
}

// QuarantineProblem returns the entry of NodeStatus.Problems for a quarantined replica.
func (s *ReplicaStatus) QuarantineProblem() string {
	return fmt.Sprintf("the replica of partition %d is quarantined: %s", s.Partition, s.Reason)
}

// IsCatchingUp reports whether the replica could not serve yet, even if its log is complete.
func (s *ReplicaStatus) IsCatchingUp() bool {
	return s.State == ReplicaEmpty || s.Loading || s.Unapplied > 0 || s.Indexing
}

// Config is the membership of one Raft group.
type Config struct {
	// Index is the log index of the change that created this configuration. Each change names the index that it
	// expects, so that stale changes are rejected.
	Index    uint64    `json:"index"`
	Voters   []Replica `json:"voters"`             // sorted by replica ID
	Outgoing []Replica `json:"outgoing,omitempty"` // the old voters in a joint configuration
	Learners []Replica `json:"learners,omitempty"`
	// NextReplicaID is the smallest replica ID that this group has never used.
	NextReplicaID uint64 `json:"nextReplicaID"`
}

// Has reports whether the replica is a member in any role.
func (c *Config) Has(id uint64) bool {
	for _, set := range [][]Replica{c.Voters, c.Outgoing, c.Learners} {
		if slices.ContainsFunc(set, func(r Replica) bool { return r.ID == id }) {
			return true
		}
	}
	return false
}

// Joint reports whether c is a joint configuration.
func (c *Config) Joint() bool { return len(c.Outgoing) > 0 }

// Progress is a leader's view of one replica of its group, itself included.
type Progress struct {
	ID       uint64 `json:"id"`
	Match    uint64 `json:"match"`    // the highest index known to be on its stable storage
	Active   bool   `json:"active"`   // responded within the last election timeout
	Snapshot bool   `json:"snapshot"` // is being sent a snapshot
}

// CreateReplica asks a node to create an empty replica, which the leader can then add as a learner. It is idempotent.
type CreateReplica struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	ID        uint64 `json:"id"`
}

// ChangeConfig asks the leader of a partition for an atomic membership change. Adding or removing more than one voter
// uses a joint configuration, which is left automatically.
type ChangeConfig struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	// ExpectedIndex is the Config.Index that the caller saw. The change fails with ErrConflict if the configuration has
	// changed since.
	ExpectedIndex uint64    `json:"expectedIndex"`
	AddLearners   []Replica `json:"addLearners,omitempty"` // IDs from NextReplicaID on
	Promote       []uint64  `json:"promote,omitempty"`     // learners that become voters
	Remove        []uint64  `json:"remove,omitempty"`      // voters or learners
}

// TransferLeader asks the leader of a partition to transfer leadership to a voter.
type TransferLeader struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	To        uint64 `json:"to"` // replica ID
}

// SplitPartition asks the leader of a partition to move some of its slots to a new partition, which starts on the same nodes with the
// same replica IDs. It fails with ErrConflict during a membership change, or if the partition has another extent. It is idempotent.
type SplitPartition struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	// Into is the number of the new partition, and At its first slot. 0 means the middle.
	Into   uint32      `json:"into"`
	At     int         `json:"at,omitempty"`
	Extent ring.Extent `json:"splits,omitempty"`
}

// RemoveReplica asks a node to delete a replica and leave a tombstone, so that a late message cannot recreate it. The
// caller must have proof that the replica is no longer in the group's configuration. It is idempotent.
type RemoveReplica struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	ID        uint64 `json:"id"`
	// ConfIndex is the Config.Index of a configuration without the replica. A node that knows a later configuration
	// with the replica returns ErrConflict. Older versions send 0, which skips the check.
	ConfIndex uint64 `json:"confIndex,omitempty"`
}

// SoleVoter asks a surviving replica to become the only voter after its group has permanently lost quorum. See Recovery, and the
// KVCluster's failover.onQuorumLoss.
type SoleVoter struct {
	ClusterID     string `json:"clusterID"`
	Partition     uint32 `json:"partition"`
	ID            uint64 `json:"id"`
	ExpectedIndex uint64 `json:"expectedIndex"`
	// Term and Revision are set if the survivor may lack committed entries. It continues from them, so that no later entry or
	// version can be mistaken for a lost one.
	Term     uint64 `json:"term,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
}

// Admin is the API that a node offers to the coordinator. It is implemented by *node.Node and, over the peer port, by
// *admin.Client. All calls are idempotent, honor ctx, and start a change without waiting for it to complete.
//
// The errors are ErrConflict if the caller's view is stale, ErrNotLeader if the replica is not the leader,
// ErrWrongCluster if ClusterID differs, ErrNotFound if the node has no such replica, and ErrInvalid for a request that
// can never succeed.
type Admin interface {
	Status(ctx context.Context) (*NodeStatus, error)
	// PublishMap gives the node a map. A node without a cluster becomes a member and creates the replicas that Initial
	// assigns to it.
	PublishMap(ctx context.Context, m *Map) error
	HintAddresses(ctx context.Context, r HintAddresses) error
	CreateReplica(ctx context.Context, r CreateReplica) error
	ChangeConfig(ctx context.Context, r ChangeConfig) error
	TransferLeader(ctx context.Context, r TransferLeader) error
	SplitPartition(ctx context.Context, r SplitPartition) error
	ChangeLayout(ctx context.Context, r ChangeLayout) error
	RemoveReplica(ctx context.Context, r RemoveReplica) error
	ForceSoleVoter(ctx context.Context, r SoleVoter) error
	// Drain transfers all of the node's leaderships and returns when it has none or ctx is done. It is the first step
	// of a graceful shutdown.
	Drain(ctx context.Context) error
}

// MapInspector is the part of a node's admin API that provides its cluster map. Releases before 0.6.0 lack it.
type MapInspector interface {
	// ClusterMap returns the newest map that the node has received, or ErrNotFound.
	ClusterMap(ctx context.Context) (*Map, error)
}

// MemoryRetained returns the memory of the data that cannot be evicted.
// With tiering, it also excludes the values that can move to the volume.
func (s *NodeStatus) MemoryRetained() uint64 {
	evictable := s.MemoryEvictable
	for i := range s.Replicas {
		evictable += s.Replicas[i].EvictableIndexBytes()
	}
	return min(s.MemoryUsed-min(evictable, s.MemoryUsed), s.unspillable())
}
