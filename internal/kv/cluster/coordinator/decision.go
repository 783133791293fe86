package coordinator

import (
	"cmp"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Probe is the result of one status request to a member slot.
type Probe struct {
	Status *cluster.NodeStatus // nil if the node did not respond
	Err    error
	// At is when the request was sent, so Status is at least that recent.
	At time.Time
	// UpSince is the time since which this coordinator has seen the same process respond without interruption. It is
	// zero if the node is down.
	UpSince time.Time
	// DownSince is the time since which this coordinator has had no response. It is zero if the node is up. A new
	// coordinator restarts the count.
	DownSince time.Time
}

// Observation maps member slot names to probes. The state of a slot without an entry is unknown.
type Observation map[string]Probe

// Input is everything that Plan depends on.
type Input struct {
	Spec        Spec
	Record      *Record // nil means none yet
	Observation Observation
	Now         time.Time
	// NewClusterID is the ID to use if Plan creates the cluster.
	NewClusterID string
	// Hints improve plans but are not needed for safety. Its maps may be nil.
	Hints Hints
	// Limits holds the planner's thresholds. Zero values select the defaults.
	Limits Limits
}

// Hints is the state that a coordinator keeps in memory between passes. Losing it can only slow progress.
type Hints struct {
	// Transferred records when each partition's leadership was last transferred for balancing.
	Transferred map[uint32]time.Time
	// MinReplicaID is the smallest replica ID to try for a partition, after a node rejected a smaller one as already
	// used.
	MinReplicaID map[uint32]uint64
	// SurplusSince records since when each partition has been in Decision.Surplus without interruption.
	SurplusSince map[uint32]time.Time
	// MergingSince is like SurplusSince for Decision.Merging.
	MergingSince map[uint32]time.Time
}

// Limits are the thresholds of a plan.
type Limits struct {
	// FreshFor is the maximum age of a probe that counts as evidence.
	FreshFor time.Duration
	// CatchUpLag is how many log entries a replica may lag its leader and still count as caught up. Under load, the
	// last few entries are always in flight.
	CatchUpLag uint64
	// LeaderBalanceDelay is how long all nodes must have been up before leadership is rebalanced.
	LeaderBalanceDelay time.Duration
	// TransferCooldown is the minimum time between balancing transfers of one partition's leadership.
	TransferCooldown time.Duration
	// MaxTransfers limits the balancing transfers in one pass.
	MaxTransfers int
	// LargePartition is the size of keys and values, in bytes, above which a partition is split.
	LargePartition uint64
	// MergeDelay is how long a partition must have been unnecessary before it is merged.
	MergeDelay time.Duration
}

// Default values for Limits.
const (
	DefaultFreshFor           = 10 * time.Second
	DefaultCatchUpLag         = 256
	DefaultLeaderBalanceDelay = 5 * time.Second
	DefaultTransferCooldown   = 30 * time.Second
	DefaultMaxTransfers       = 8
	DefaultMergeDelay         = 30 * time.Second
	// DefaultLargePartition is the size above which a partition splits. One replica of that size is rebuilt in a minute or two.
	DefaultLargePartition = 5 << 30
)

func (l Limits) withDefaults() Limits {
	l.FreshFor = cmp.Or(l.FreshFor, DefaultFreshFor)
	l.CatchUpLag = cmp.Or(l.CatchUpLag, DefaultCatchUpLag)
	l.LeaderBalanceDelay = cmp.Or(l.LeaderBalanceDelay, DefaultLeaderBalanceDelay)
	l.TransferCooldown = cmp.Or(l.TransferCooldown, DefaultTransferCooldown)
	l.MaxTransfers = cmp.Or(l.MaxTransfers, DefaultMaxTransfers)
	l.MergeDelay = cmp.Or(l.MergeDelay, DefaultMergeDelay)
	l.LargePartition = cmp.Or(l.LargePartition, DefaultLargePartition)
	return l
}

// Decision is the output of Plan.
type Decision struct {
	// NextMap, if not nil, must be saved in the record before anything else is
	// done; then plan again. Steps is empty.
	NextMap *cluster.Map
	// SplitFor lists the reasons for the splits that NextMap adds.
	SplitFor []string
	// Surplus lists the child partitions that are no longer needed. They are merged if that lasts for Limits.MergeDelay.
	Surplus []uint32
	// Merging lists the child partitions whose merge has started.
	Merging []uint32
	// Merges explains why the cluster has more partitions than its nodes need, if it does.
	Merges string
	// MarkInitialized is true when all initial members have confirmed the initial map. The caller must save it in the
	// record and plan again. Steps is empty.
	MarkInitialized bool
	// Steps may be executed in any order. Apart from map updates, there is at most one per partition.
	Steps []Step
	// Notes are human-readable explanations of work in progress and of delays.
	Notes []string
	// Events describe the changes that NextMap makes.
	Events []Event
	// Blocked lists the obstacles to reaching the desired state, if any.
	Blocked []Blocked
	// Removable lists the unwanted member slots that are safe to remove, with proof.
	Removable []Removal
	// Kept lists the unwanted member slots that are not yet safe to remove. The failed checks in Proof explain why.
	Kept []Removal
	// Replacements lists the member slots whose volumes are to be replaced. A volume may be replaced once its proof
	// holds; failed checks explain the delay.
	Replacements []Removal
	// Remaining is the outstanding work.
	Remaining Remaining
	// Health summarizes the state of the Raft groups.
	Health Health
	// Converged is true when fresh probes of all nodes show that the map, every node and every group match the spec.
	// Leader placement is ignored.
	Converged bool
	// Members has the status of every member of the map and every member slot.
	Members []MemberStatus
}

// Reason is a machine-readable cause, formatted like a Kubernetes condition reason.
type Reason string

// Values of Blocked.Reason.
const (
	ReasonInvalidSpec        Reason = "InvalidSpec"        // the spec fails validation
	ReasonFormatTooOld       Reason = "FormatTooOld"       // the cluster's log format is below formats.Minimum
	ReasonTooFewNodes        Reason = "TooFewNodes"        // fewer nodes requested than the replication factor
	ReasonWaitingForNodes    Reason = "WaitingForNodes"    // requested nodes have not responded yet
	ReasonNotEnoughRoom      Reason = "NotEnoughRoom"      // the receiving nodes lack disk space or memory
	ReasonDataLost           Reason = "DataLost"           // all replicas of a partition are lost
	ReasonQuorumLost         Reason = "QuorumLost"         // a majority of a group is permanently lost
	ReasonVolumeAbandoned    Reason = "VolumeAbandoned"    // a recovery has continued without a node, which needs an empty volume
	ReasonUnavailable        Reason = "Unavailable"        // some groups currently have no leader
	ReasonNodeUnknown        Reason = "NodeUnknown"        // a node does not respond, or its status is invalid
	ReasonForeignData        Reason = "ForeignData"        // a node belongs to another cluster
	ReasonStaleRecord        Reason = "StaleRecord"        // a node has a newer map than the record
	ReasonBuildTooOld        Reason = "BuildTooOld"        // a node cannot read the cluster's format
	ReasonWaiting            Reason = "Waiting"            // moves are waiting for an unhealthy node or replica
	ReasonPaused             Reason = "Paused"             // moves are paused
	ReasonReplicaRefused     Reason = "ReplicaRefused"     // a damaged replica cannot be replaced yet
	ReasonRestoring          Reason = "Restoring"          // a backup is being restored; failures use a cluster.BackupReason
	ReasonCopiesDiffer       Reason = "CopiesDiffer"       // restored replicas of a partition differ
	ReasonDatabasesUnchanged Reason = "DatabasesUnchanged" // the database layout cannot be changed
	ReasonRecordUnreadable   Reason = "RecordUnreadable"   // the store failed, or has no record of the nodes' cluster
)

// Blocked is an obstacle to reaching the desired state, suitable for a status condition.
type Blocked struct {
	Reason  Reason
	Message string
}

// Event is a notable change, suitable for a Kubernetes event or a log line.
type Event struct {
	Reason  string // such as ClusterCreated, MemberJoined, MemberLost or PartitionSplit
	Message string
}

// Cause is the reason for creating a replica.
type Cause string

// Causes, from most to least urgent.
const (
	CauseRepair      Cause = "Repair"      // a replica is lost or damaged
	CauseReplication Cause = "Replication" // the replication factor was raised
	CauseScaleIn     Cause = "ScaleIn"     // a node is leaving
	CauseBalance     Cause = "Balance"     // nodes joined, or zones changed
)

// Remaining counts the outstanding work.
type Remaining struct {
	Moves int    // replicas to create
	Bytes uint64 // known size of their keys and values
	// Copied is the part of Bytes that the moves in progress have transferred.
	Copied  uint64
	ByCause map[Cause]int
	Active  int // moves in progress
	Splits  int // partitions to be split; more may follow
	Merges  int // merges in progress, until the replicas of the child are deleted
	// Splitting describes the outstanding splits and their reason. It is empty if there are none.
	Splitting string
	// Layout describes the outstanding change of the database layout. It is empty if no change is pending.
	Layout string
	// Cleanups counts surplus replicas that must be removed from their groups or deleted from nodes.
	Cleanups int
}

// Health counts partitions by state.
type Health struct {
	Partitions int
	// Available counts partitions whose leader has a quorum.
	Available int
	// Full counts available partitions that have all their voters, each responding and caught up, and no membership
	// change in progress.
	Full int
	// Lacking counts, by member slot, the unhealthy replicas: those that are unreachable, lagging, damaged or lost.
	Lacking map[string]int
	// Leaders counts the partitions led, by member slot.
	Leaders map[string]int
	// Colocated counts, by MemberSlot.Machine, the partitions that have so many replicas on that machine that they would
	// lose their quorum with it. It is nil if there are none.
	Colocated map[string]int
	// BrokenLinks lists the pairs of responding members that are not connected. No third node may be stopped while there are any.
	BrokenLinks []cluster.BrokenLink
}

// AllAvailable reports whether every partition has a leader with a quorum.
func (h Health) AllAvailable() bool { return h.Partitions > 0 && h.Available == h.Partitions }

// AllFull reports whether every partition has its full set of caught-up voters, so that a node may be restarted.
func (h Health) AllFull() bool { return h.Partitions > 0 && h.Full == h.Partitions }

// FullyRedundant reports whether every replica of every partition is known to be in sync, so that one node can be
// stopped or one volume lost without harm.
func (h Health) FullyRedundant() bool { return h.AllFull() && len(h.Lacking) == 0 }

// LacksAtMost reports whether all unhealthy replicas, if there are any, belong to one member slot or to its lost predecessors.
func (h Health) LacksAtMost(slot string) bool {
	for name := range h.Lacking {
		if name != slot && !strings.HasSuffix(name, " of "+slot) { // see view.displayName
			return false
		}
	}
	return true
}

// MemberStatus is the status of one member or member slot.
type MemberStatus struct {
	Name  string              // name of the member slot
	Node  cluster.NodeID      // empty if the slot's node never responded
	State cluster.MemberState // empty for a node that is not in the map
	Zone  string
	Up    bool // the node returned a fresh, valid status
	// Problem explains why Up is false. It is empty otherwise.
	Problem  string
	Since    time.Time // when this coordinator saw the node go up or down
	Version  string    // kvnode version
	Epoch    uint64    // epoch of the node's map
	Replicas int
	Leaders  int
	Keys     uint64
	Bytes    uint64 // size of keys and values
	Draining bool
	Problems []string // as the node reports them
}

// Removal is a member slot and the proof that it, or its volume, is safe to remove.
type Removal struct {
	MemberSlot string
	Node       cluster.NodeID // the identity that the proof is about; empty if unknown
	Proof      []Check
	Abandoned  bool // a recovery has continued without the volume, so no other replica matters
	// ByQuorum is true if the node is down, and the proof relies only on the nodes that respond. Others may be down too.
	ByQuorum bool
}
