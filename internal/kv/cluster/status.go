package cluster

import (
	"context"
	"slices"
)

// DiskIsFull is how the problem of a node begins that refuses writes since its volume is almost full.
const DiskIsFull = "the volume is almost full"

// NodeStatus is what a node reports about itself. It is made fresh for every
// question.
type NodeStatus struct {
	Node NodeID `json:"node"`
	Name string `json:"name"`
	// ClusterID is empty on a node that belongs to no cluster yet.
	ClusterID string `json:"clusterID,omitempty"`
	// Epoch and Revision are those of the map that the node holds; 0 if none.
	Epoch    uint64 `json:"epoch"`
	Revision uint64 `json:"revision"`
	Version  string `json:"version"` // of the kvnode build
	Started  Millis `json:"started"`

	// The addresses are those of Member, and of /metrics.
	Zone              string `json:"zone,omitempty"`
	PeerAddress       string `json:"peerAddress"`
	RESPAddress       string `json:"respAddress"`
	ClusterAddress    string `json:"clusterAddress,omitempty"`
	ClusterTLSAddress string `json:"clusterTLSAddress,omitempty"`
	OutsideAddress    string `json:"outsideAddress,omitempty"`
	HTTPAddress       string `json:"httpAddress,omitempty"`
	MetricsAddress    string `json:"metricsAddress,omitempty"`

	DiskTotal   uint64 `json:"diskTotal"` // bytes
	DiskFree    uint64 `json:"diskFree"`
	LogBytes    uint64 `json:"logBytes"`
	MemoryUsed  uint64 `json:"memoryUsed"` // bytes of data held
	MemoryLimit uint64 `json:"memoryLimit"`
	// DiskData is the size of a snapshot of all replicas. At DiskDataLimit writes are refused, because the next snapshot
	// would not fit. Both are 0 from nodes that do not know them.
	DiskData      uint64 `json:"diskData,omitempty"`
	DiskDataLimit uint64 `json:"diskDataLimit,omitempty"`
	// Draining is true from a drain until the process ends: the node gives its
	// leaderships away and takes none.
	Draining bool `json:"draining,omitempty"`
	// BatchFormat is the highest format of batches and snapshots that the build can read; 0
	// stands for 1.
	BatchFormat int `json:"batchFormat,omitempty"`
	// PeerTLS is the state of TLS on the peer port.
	PeerTLS PeerTLSStatus `json:"peerTLS,omitzero"`
	// UsersRevision is that of the users in force on the node; 0 if there were never any.
	UsersRevision uint64 `json:"usersRevision,omitempty"`
	// RequiresLogin: the node serves nobody before it knows users.
	RequiresLogin bool `json:"requiresLogin,omitempty"`
	// BackupFormat is the highest format of backups that the build can restore; 0: it cannot.
	BackupFormat int `json:"backupFormat,omitempty"`
	// Restore is how far the node is with the restore that its map asks for; nil: there is none.
	Restore *RestoreProgress `json:"restore,omitempty"`
	// Load is how many keys a second clients of this node use in each of HeatRanges ranges of slots, on average over some
	// minutes. It is left out while they are few.
	Load []uint32 `json:"load,omitempty"`
	// Problems are sentences for people: a full disk (see DiskIsFull), a damaged log.
	Problems []string `json:"problems,omitempty"`

	// Replicas on this node, sorted by partition.
	Replicas []ReplicaStatus `json:"replicas"`
}

// PeerTLSStatus is how a node's peer port is guarded.
type PeerTLSStatus struct {
	// Ready: the node has a certificate of the cluster, shows it and asks for it.
	Ready bool `json:"ready,omitempty"`
	// Required: it serves nobody without.
	Required bool `json:"required,omitempty"`
	// Expires is when its certificate ends.
	Expires Millis `json:"expires,omitempty"`
	// Authorities are the SHA-256 fingerprints of those it trusts, in hexadecimal digits.
	Authorities []string `json:"authorities,omitempty"`
	// Plain is the number of connections with peers that have no TLS.
	Plain int `json:"plain,omitempty"`
}

// ReplicaState says what a node holds for a partition.
type ReplicaState string

// The replica states.
const (
	ReplicaEmpty   ReplicaState = "Empty"   // created, waiting for the leader to add and fill it
	ReplicaRunning ReplicaState = "Running" // takes part in its group
	ReplicaRemoved ReplicaState = "Removed" // saw its own removal from the configuration; keeps its data until told
	ReplicaRefused ReplicaState = "Refused" // its log or snapshot is damaged: it takes no part, and must be replaced
)

// Role is the part that a running replica plays.
type Role string

// The roles.
const (
	RoleLeader    Role = "Leader"
	RoleFollower  Role = "Follower"
	RoleCandidate Role = "Candidate"
	RoleLearner   Role = "Learner"
)

// ReplicaStatus is one replica as its node sees it.
type ReplicaStatus struct {
	Partition uint32       `json:"partition"`
	ID        uint64       `json:"id"`
	State     ReplicaState `json:"state"`
	Reason    string       `json:"reason,omitempty"` // why it is refused

	Role   Role   `json:"role,omitempty"`
	Term   uint64 `json:"term"`
	Leader uint64 `json:"leader"` // replica ID of the leader it knows; 0 if none

	FirstIndex   uint64 `json:"firstIndex"` // of the log still held
	LastIndex    uint64 `json:"lastIndex"`
	CommitIndex  uint64 `json:"commitIndex"`
	AppliedIndex uint64 `json:"appliedIndex"`
	Keys         uint64 `json:"keys"`
	Bytes        uint64 `json:"bytes"` // of keys and values
	// Revision is raised by every write that was applied.
	Revision uint64 `json:"revision,omitempty"`

	// Splits is how often the partition has given half of its slots to a new one.
	Splits int `json:"splits,omitempty"`
	// Config is the configuration that this replica has applied.
	Config Config `json:"config"`
	// Doubtful: the end of the node's log was cut, so that this copy may lack what it
	// had confirmed. It does not vote before it knows better.
	Doubtful bool `json:"doubtful,omitempty"`
	// Outdated says what in its log this build cannot execute, because a later one
	// wrote it. The copy is whole: it keeps its log and votes, but serves nothing and
	// leads nobody before the node runs a build that can.
	Outdated string `json:"outdated,omitempty"`

	// Progress is how far the leader knows the others to be. Only a leader that
	// a quorum has answered within an election timeout reports it: its absence
	// means that the status is no proof of anything.
	Progress []Progress `json:"progress,omitempty"`
}

// Config is the membership of one Raft group.
type Config struct {
	// Index is the log index of the change that made this configuration. A
	// change names the index that it expects, so that a late one is refused.
	Index    uint64    `json:"index"`
	Voters   []Replica `json:"voters"`             // sorted by replica ID
	Outgoing []Replica `json:"outgoing,omitempty"` // the old voters while a joint change is under way
	Learners []Replica `json:"learners,omitempty"`
	// NextReplicaID is the smallest replica ID that this group has never used.
	NextReplicaID uint64 `json:"nextReplicaID"`
}

// Has tells whether a replica is a member, in whatever part.
func (c *Config) Has(id uint64) bool {
	for _, set := range [][]Replica{c.Voters, c.Outgoing, c.Learners} {
		if slices.ContainsFunc(set, func(r Replica) bool { return r.ID == id }) {
			return true
		}
	}
	return false
}

// Joint tells whether a joint change is under way.
func (c *Config) Joint() bool { return len(c.Outgoing) > 0 }

// Progress is a leader's view of one replica of its group, itself included.
type Progress struct {
	ID       uint64 `json:"id"`
	Match    uint64 `json:"match"`    // the highest index known to be on its stable storage
	Active   bool   `json:"active"`   // answered within the last election timeout
	Snapshot bool   `json:"snapshot"` // is being sent a snapshot
}

// CreateReplica asks a node for an empty replica, which the leader can then add
// as a learner. Repeating it is harmless.
type CreateReplica struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	ID        uint64 `json:"id"`
}

// ChangeConfig asks the leader of a partition for one membership change. All
// that it names happens together: more than one voter coming or going makes it
// a joint change, which is left by itself.
type ChangeConfig struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	// ExpectedIndex is the Config.Index that the caller saw. The change is
	// refused with ErrConflict when the configuration has moved on.
	ExpectedIndex uint64    `json:"expectedIndex"`
	AddLearners   []Replica `json:"addLearners,omitempty"` // IDs from NextReplicaID on
	Promote       []uint64  `json:"promote,omitempty"`     // learners that become voters
	Remove        []uint64  `json:"remove,omitempty"`      // voters or learners
}

// TransferLeader asks the leader of a partition to hand over to a voter.
type TransferLeader struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	To        uint64 `json:"to"` // replica ID
}

// SplitPartition asks the leader of a partition to give the upper half of its slots to a new partition, which begins
// on the same nodes, with replicas of the same IDs. It is refused with ErrConflict while the partition's members change.
// Repeating it is harmless: Splits says how often it was split before.
type SplitPartition struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	// Into is the number of the new partition.
	Into   uint32 `json:"into"`
	Splits int    `json:"splits,omitempty"`
}

// RemoveReplica asks a node to delete a replica and to leave a tombstone, so that
// no late message brings it back. The caller has the proof that the group's
// configuration no longer has it. Repeating it is harmless.
type RemoveReplica struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
	ID        uint64 `json:"id"`
	// ConfIndex is the Config.Index of a configuration that does not have the replica. A
	// node that knows a later one that has it refuses with ErrConflict. 0: the caller does
	// not say, as earlier builds do not.
	ConfIndex uint64 `json:"confIndex,omitempty"`
}

// SoleVoter asks a surviving voter to go on alone when its group has lost its
// quorum for good. See the KVCluster's failover.onQuorumLoss.
type SoleVoter struct {
	ClusterID     string `json:"clusterID"`
	Partition     uint32 `json:"partition"`
	ID            uint64 `json:"id"`
	ExpectedIndex uint64 `json:"expectedIndex"`
}

// Admin is what a node does for the coordinator: *node.Node does it, and
// *rpc.Client carries it over the peer port. All calls are idempotent, return
// soon (they start a change and do not wait for its end) and honour ctx.
//
// Errors: ErrConflict when the caller's view is out of date, ErrNotLeader when
// the replica does not lead, ErrWrongCluster when ClusterID differs,
// ErrNotFound when there is no such replica here, ErrInvalid for a request that
// can never work.
type Admin interface {
	Status(ctx context.Context) (*NodeStatus, error)
	// PublishMap hands the node a map. On a node without a cluster it makes the
	// node a member and creates the replicas that Initial gives it.
	PublishMap(ctx context.Context, m *Map) error
	CreateReplica(ctx context.Context, r CreateReplica) error
	ChangeConfig(ctx context.Context, r ChangeConfig) error
	TransferLeader(ctx context.Context, r TransferLeader) error
	SplitPartition(ctx context.Context, r SplitPartition) error
	RemoveReplica(ctx context.Context, r RemoveReplica) error
	ForceSoleVoter(ctx context.Context, r SoleVoter) error
	// Drain makes the node give all its leaderships to others and returns when
	// it has none or ctx ends. It is the first part of a graceful stop.
	Drain(ctx context.Context) error
}
