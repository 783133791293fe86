package txn

import "sync/atomic"

// RetryReason is why a transaction starts again.
type RetryReason int

// The reasons.
const (
	RetryLocked      RetryReason = iota // another transaction had locked a key
	RetryChanged                        // a key changed after it was read
	RetryInterrupted                    // by a backup, a split, recovery or a leader change
	RetryReasons
)

func (r RetryReason) String() string { return [...]string{"locked", "changed", "interrupted"}[r] }

// Stats counts the transactions that a node has coordinated.
type Stats struct {
	Calls atomic.Uint64 // a group counts as its members
	// Confirmations counts the reads that needed a second round.
	Confirmations atomic.Uint64
	// Epochs counts those that the node has run as a sequencer, and EpochCalls their calls.
	Epochs, EpochCalls atomic.Uint64
	Retries            [RetryReasons]atomic.Uint64
}

// Stats returns the service's counters.
func (s *Service) Stats() *Stats { return &s.stats }

func (s *Service) countRetry(why RetryReason) { s.stats.Retries[why].Add(1) }
