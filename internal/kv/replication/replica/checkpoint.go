package replica

import "time"

// Checkpoint is a replica's applied index and leadership state at one instant.
type Checkpoint struct {
	Partition uint32
	Applied   uint64 // index of the last applied entry
	// Term is the replica's term if it is the leader and ready to serve, and 0 otherwise.
	Term uint64
	// Frozen is set if the replica has applied a freeze entry; see merge.go.
	Frozen bool
	ticks  uint64
}

// Checkpoint returns the current checkpoint. It must be called by the owner.
func (r *Replica) Checkpoint() Checkpoint {
	s := Checkpoint{Partition: r.partition, Applied: r.applied, Frozen: r.shape.Frozen != 0, ticks: r.ticks}
	if r.running() && r.isServing() {
		s.Term = r.raftTerm
	}
	return s
}

// ProvesLeaderAt reports whether c proves that the replica was the true leader at the earlier checkpoint, rather than a
// deposed leader that had not noticed yet. A leader steps down after an election timeout without hearing from a
// majority, so if it leads the same term two timeouts later, a majority followed it after the earlier checkpoint. Time
// is measured in ticks because they stop while the process is suspended.
func (c Checkpoint) ProvesLeaderAt(before Checkpoint, timing Timing) bool {
	return c.Term != 0 && c.Term == before.Term && c.ticks-before.ticks >= uint64(timing.proofTicks())
}

// proofTicks returns the number of ticks that ProvesLeaderAt requires between checkpoints.
func (t Timing) proofTicks() int { return 2 * t.ElectionTicks }

// LeaderProofDelay returns how long it normally takes until ProvesLeaderAt succeeds.
func (t Timing) LeaderProofDelay() time.Duration { return time.Duration(t.proofTicks()+2) * t.Tick }
