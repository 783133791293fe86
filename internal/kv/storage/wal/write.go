package wal

// Entry is one entry of a partition's Raft log.
type Entry struct {
	Term, Index uint64
	// Kind is the Raft library's entry type. The log does not interpret it.
	Kind uint8
	// Data is the payload, at most MaxRecordBytes. The log caches the slice, so it must not be modified after Append.
	// Data returned by Group.Entries must never be modified.
	Data []byte
}

// HardState is the persistent state of a Raft replica other than its entries.
type HardState struct {
	Term, Vote, Commit uint64
}

// SnapshotRef identifies a snapshot file and the log position it represents.
type SnapshotRef struct {
	// Term and Index identify the last entry included in the snapshot.
	Term, Index uint64
	// File is the name of the file in the log's snapshot directory, as it was
	// given to CreateSnapshotFile.
	File string
	// Size and CRC are what SnapshotWriter.Commit returned.
	Size int64
	CRC  uint32
	// Received is true if the snapshot came from the leader, in which case it replaces all of the replica's entries.
	// Otherwise the replica took it from its own state, and entries stay readable as long as their segments exist.
	Received bool
	// Meta is opaque caller data, such as the membership at Index. It may be nil.
	Meta []byte
}

// dropsEntries reports whether the snapshot replaces all entries of a log whose last index is last. A snapshot from the
// leader always does.
func (s *SnapshotRef) dropsEntries(last uint64) bool { return s.Received || s.Index > last }

// Write is an atomic change to the log. Any combination of its parts may be set. They take effect in the order Meta,
// Tombstone, Create, Snapshot, Entries, HardState. The log owns the Write until Done runs, or forever if Done is nil.
type Write struct {
	// Partition and Replica identify the target. A write for a replica other than the partition's current one, such as
	// one that has since been removed, is dropped and its Done never runs.
	Partition uint32
	Replica   uint64

	// Create, if not nil, creates Replica with this payload and no entries, replacing any earlier state of the
	// partition.
	Create []byte
	// Entries must be consecutive, and the first index must be at most one above the log's last index. They replace all
	// entries from that index on.
	Entries []Entry
	// HardState, if not nil, replaces the previous hard state.
	HardState *HardState
	// Snapshot, if not nil, replaces the previous snapshot, whose file is deleted once this write is durable.
	Snapshot *SnapshotRef
	// Tombstone, if not zero, removes the partition's replica and all its data. No replica with a smaller ID can be
	// created in this log afterwards.
	Tombstone uint64

	// Meta, if not nil, replaces the node's own state. Partition and Replica are ignored if nothing else is set.
	Meta []byte

	// NoSync means that this write does not trigger an fsync. Its Done then guarantees that it survives a process
	// crash, but not a machine crash.
	NoSync bool
	// ForceSync syncs this write immediately even with an Interval, because others will rely on it permanently.
	ForceSync bool
	// Done, if not nil, runs on the writer's goroutine once the write is
	// durable, in the order of Append. It must return quickly and may call
	// Append.
	Done func()
}

// affectsPartition reports whether the write contains anything but the node's own state.
func (w *Write) affectsPartition() bool {
	return w.Tombstone != 0 || w.Create != nil || w.Snapshot != nil || len(w.Entries) > 0 || w.HardState != nil
}

// records returns the number of records that encode the write.
func (w *Write) records() int {
	n := len(w.Entries)
	for _, set := range []bool{w.Meta != nil, w.Tombstone != 0, w.Create != nil, w.Snapshot != nil, w.HardState != nil} {
		if set {
			n++
		}
	}
	return n
}
