package wal

// Recovery describes the state that Open recovered.
type Recovery struct {
	// NodeID identifies the log's owner.
	NodeID string
	// New is true if Open created the log.
	New bool
	// Replicas holds the intact replicas, by partition.
	Replicas map[uint32]*Replica
	// Quarantined holds the replicas that may have lost data. Their entries cannot be read. They must be removed with a
	// Tombstone and rebuilt under a new ID.
	Quarantined map[uint32]Quarantine
	// Tombstones are the smallest allowed replica IDs, by partition.
	Tombstones map[uint32]uint64
	// Meta is the node's own state, nil if none was ever written.
	Meta []byte
	// MetaStale is not nil if a newer Meta could have been lost.
	MetaStale *Quarantine

	// TornTail is not nil if data after the last complete write was discarded. That data was an in-flight write or, if
	// the log was not closed cleanly, possibly the last synced write after corruption.
	TornTail *TornTail
	// Clean is true if the log was closed cleanly, in which case everything ever synced was either recovered or is
	// listed in Damage.
	Clean bool
	// Unaccounted is a lower bound on the number of lost records that cannot be attributed to a quarantined partition
	// or to one whose replica has since been removed. If it is not 0, a replica whose creation record was lost is
	// missing without being reported, and a lost tombstone is missing too. It is reported as long as the damaged
	// segment exists.
	Unaccounted int64
	// Damage lists all unreadable regions, whether or not they held data that is still needed.
	Damage []Damage
}

// Replica is a replica that was recovered intact.
type Replica struct {
	Replica   uint64
	Create    []byte
	HardState HardState
	Snapshot  *SnapshotRef
	// First and Last are the indexes of the entries that can be read; First is
	// Last+1 if there are none.
	First, Last uint64
	// TailUnverified is true if the most recently synced entries and snapshots may have been discarded with a torn
	// tail, by this Open or an earlier one, and Log.MarkTailVerified has not been called since. Terms, votes,
	// creations, removals and Meta are never affected.
	TailUnverified bool
}

// Quarantine describes why a replica or the node's state is not trusted.
type Quarantine struct {
	Replica uint64 // 0 if unknown, and for the node's state
	Segment uint64
	Offset  int64
	Reason  string
}

// TornTail is an incomplete write at the end of the log that recovery zeroed.
type TornTail struct {
	Segment uint64
	Offset  int64
	Bytes   int64 // from Offset to the last nonzero byte, or to the end of a missing end mark
}

// Damage is an unreadable region of the log.
type Damage struct {
	Segment uint64
	Offset  int64
	Bytes   int64  // 0 if unknown
	Records uint32 // number of records lost; 0 if unknown or none
	Reason  string
}
