package coordinator

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// MemberSlot is a named position for a node: a pod or a local process. The node in a slot gets a new identity when its
// volume is lost.
type MemberSlot struct {
	Name        string
	PeerAddress string // host:port of the node's peer port
	// Zone is the slot's zone. If empty, the zone that the node reports is used.
	Zone string
	// OutsideAddress is the host:port to announce to cluster clients on the outside port. If empty, the address that the
	// node reports is used.
	OutsideAddress string
	// Machine is the host that runs the node, if known. It does not affect placement; see Health.Colocated.
	Machine string
	// Wanted is false if the slot still exists but its node should leave. Keep the slot in the spec until it has been
	// reported as removable and deleted: an unlisted slot is not polled, so its state is unknown.
	Wanted bool
	// Replace requests that the slot's volume be replaced with an empty one. Result.Replacements reports when that is
	// safe.
	Replace bool
	// Detached is like Replace, for a volume on which no node can run again. Its replicas are missing already, so the others need only
	// have a quorum.
	Detached bool
	// Down is true if the platform reports that the node does not serve. If it does not respond either, Replace needs only what Detached
	// needs.
	Down bool
	// WarmingUp is true while clients may not reach the node at its advertised addresses yet. It gets replicas, but no leadership.
	WarmingUp bool
}

// QuorumLoss is the policy for a two-replica group that has permanently lost one replica.
type QuorumLoss string

// The quorum loss policies.
const (
	// QuorumLossWait waits for the missing node. The default.
	QuorumLossWait QuorumLoss = "Wait"
	// QuorumLossPromoteSurvivor makes the surviving replica the only voter. With two voters every commit needs both, so
	// the survivor has every acknowledged write. The data is unreplicated until the other node returns.
	QuorumLossPromoteSurvivor QuorumLoss = "PromoteSurvivor"
)

// Default values for a Spec. They apply automatically only where the field's documentation says so; callers must set
// the others.
const (
	DefaultReplicationFactor  = 3
	DefaultVirtualNodes       = 128
	DefaultMaxConcurrentMoves = 4
	DefaultQuorumLossAfter    = 2 * time.Minute
)

// Spec is the desired state of a cluster.
type Spec struct {
	MemberSlots       []MemberSlot
	ReplicationFactor int
	// Partitions is the minimum number of partitions, a power of two from 1 to ring.Slots, or 0.
	Partitions int
	Goal       Goal
	// Databases specifies which databases are single-partition. It applies to an existing cluster only with ChangeDatabases.
	Databases       ring.Layout
	ChangeDatabases bool
	// KeyGroups holds the rules for a spread database 0; see ring.Grouped. They apply to an existing cluster only with ChangeKeyGroups.
	KeyGroups       []string
	ChangeKeyGroups bool
	VirtualNodes    int
	Settings        cluster.Settings
	// MaxConcurrentMoves limits the moves in progress; 0 means DefaultMaxConcurrentMoves.
	MaxConcurrentMoves int
	// Paused prevents new balancing and scale-in moves. Moves in progress finish, and missing replicas are still
	// created, because repairing a lost volume must not wait for an administrator.
	Paused       bool
	OnQuorumLoss QuorumLoss // empty means QuorumLossWait
	// QuorumLossAfter is how long one coordinator must see a node continuously down before OnQuorumLoss applies; 0
	// means DefaultQuorumLossAfter.
	QuorumLossAfter time.Duration
	// ConfirmedRecovery is the ID of a RecoveryPlan that an administrator has accepted. It has no effect unless that is the current plan.
	ConfirmedRecovery string
	// HoldFormat keeps the log format from being raised, so that upgraded nodes can be rolled back.
	HoldFormat bool
	// Restore, if not nil, is the backup that a new cluster starts from. It is copied into the initial map and ignored
	// afterwards.
	Restore *cluster.Restore
}

func (s Spec) withDefaults() Spec {
	if s.MaxConcurrentMoves <= 0 {
		s.MaxConcurrentMoves = DefaultMaxConcurrentMoves
	}
	if s.QuorumLossAfter <= 0 {
		s.QuorumLossAfter = DefaultQuorumLossAfter
	}
	if s.Settings == (cluster.Settings{}) {
		s.Settings = cluster.DefaultSettings()
	}
	return s
}

// Validate checks the spec for errors that do not depend on the cluster's state.
func (s Spec) Validate() error {
	if _, err := ring.Grouped(s.KeyGroups...); err != nil {
		return err
	}
	switch {
	case s.ReplicationFactor < 1:
		return fmt.Errorf("the replication factor is %d; it must be at least 1", s.ReplicationFactor)
	case s.Partitions < 0 || s.Partitions > ring.Slots || s.Partitions&(s.Partitions-1) != 0:
		return fmt.Errorf("the number of partitions is %d; it must be a power of two from 1 to %d", s.Partitions, ring.Slots)
	case !s.Databases.IsKnown():
		return fmt.Errorf("database layout %q is not supported by this version", s.Databases)
	case !s.Goal.IsKnown():
		return fmt.Errorf("goal %q is not supported by this version", s.Goal)
	case s.VirtualNodes < 1:
		return fmt.Errorf("the number of virtual nodes is %d; it must be at least 1", s.VirtualNodes)
	}
	seen := map[string]bool{}
	for _, slot := range s.MemberSlots {
		if slot.Name == "" {
			return fmt.Errorf("a node has no name")
		}
		if seen[slot.Name] {
			return fmt.Errorf("node %s is listed twice", slot.Name)
		}
		seen[slot.Name] = true
	}
	return nil
}

// requestedPartitions returns the minimum number of partitions.
func (s Spec) requestedPartitions() int {
	if s.Goal == FewestPartitions {
		return 1
	}
	return max(s.Partitions, 1)
}

func (s Spec) wanted() (n int) {
	for _, slot := range s.MemberSlots {
		if slot.Wanted {
			n++
		}
	}
	return n
}
