package coordinator

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Seat is a place for a node: a pod or a local process. The node at a seat can
// change its identity, when its volume is lost.
type Seat struct {
	Name        string
	PeerAddress string // host:port of the node's peer port
	// Zone is where the seat is; empty means what the node itself reports.
	Zone string
	// Wanted is false for a seat that still exists but whose node should leave.
	// Keep naming a seat until it was reported as removable and is gone: a seat
	// that is not named is not asked, and what is not asked is unknown.
	Wanted bool
	// Replace is true for a seat whose volume should be replaced by an empty one.
	// Result.Replacements says when it may.
	Replace bool
}

// QuorumLoss says what to do when a group of two replicas has lost one of them
// for good.
type QuorumLoss string

// The quorum loss policies.
const (
	// QuorumLossWait waits for the missing node. The default.
	QuorumLossWait QuorumLoss = "Wait"
	// QuorumLossPromoteSurvivor makes the survivor of two the only voter. With
	// two voters every commit needed both, so the survivor has every
	// acknowledged write; until the other returns there is only one copy.
	QuorumLossPromoteSurvivor QuorumLoss = "PromoteSurvivor"
)

// Defaults of a Spec. Those without "0 means" in Spec are for whoever makes one.
const (
	DefaultReplicationFactor  = 3
	DefaultVirtualNodes       = 128
	DefaultMaxConcurrentMoves = 4
	DefaultQuorumLossAfter    = 2 * time.Minute
)

// Spec is what is wanted.
type Spec struct {
	Seats             []Seat
	ReplicationFactor int
	// Partitions is how many there should be at least, a power of two from 1 to
	// ring.Slots. A new cluster begins with so many; 0 means with FirstPartitions.
	Partitions int
	// MinPartitions is for tests: a cluster gets at least so many, a power of two, whatever its size and
	// even if its nodes do not say that they can split partitions.
	MinPartitions int
	// Databases says which databases are whole. It is fixed as well.
	Databases    ring.Layout
	VirtualNodes int
	Settings     cluster.Settings
	// MaxConcurrentMoves bounds the copies under way at a time; 0 means
	// DefaultMaxConcurrentMoves.
	MaxConcurrentMoves int
	// Paused starts no moves: neither for balance nor to empty a node. Moves
	// under way are finished, and missing copies are still made, since a lost
	// volume must not wait for a person.
	Paused       bool
	OnQuorumLoss QuorumLoss // empty means QuorumLossWait
	// QuorumLossAfter is how long a node must have stayed away, as seen by one
	// coordinator without a break, before OnQuorumLoss acts; 0 means
	// DefaultQuorumLossAfter.
	QuorumLossAfter time.Duration
	// Restore is what a new cluster begins with; nil: with nothing. It goes into the first map,
	// and is ignored from then on.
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

// Validate says what is wrong with the spec by itself, whatever the cluster.
func (s Spec) Validate() error {
	switch {
	case s.ReplicationFactor < 1:
		return fmt.Errorf("the replication factor is %d; it must be at least 1", s.ReplicationFactor)
	case s.Partitions < 0 || s.Partitions > ring.Slots || s.Partitions&(s.Partitions-1) != 0:
		return fmt.Errorf("the number of partitions is %d; it must be a power of two from 1 to %d", s.Partitions, ring.Slots)
	case !s.Databases.IsKnown():
		return fmt.Errorf("database layout %q is not supported by this version", s.Databases)
	case s.VirtualNodes < 1:
		return fmt.Errorf("the number of virtual nodes is %d; it must be at least 1", s.VirtualNodes)
	}
	seen := map[string]bool{}
	for _, seat := range s.Seats {
		if seat.Name == "" {
			return fmt.Errorf("a node has no name")
		}
		if seen[seat.Name] {
			return fmt.Errorf("node %s is listed twice", seat.Name)
		}
		seen[seat.Name] = true
	}
	return nil
}

func (s Spec) wanted() (n int) {
	for _, seat := range s.Seats {
		if seat.Wanted {
			n++
		}
	}
	return n
}
