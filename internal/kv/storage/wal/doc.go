// Package wal implements a node's write-ahead log: a single sequence of records, shared by all partitions, that is on
// stable storage before a write is acknowledged.
//
// Provided that the disk honors fdatasync, the following holds after any crash of the process or the machine:
//
//   - Every Write whose Done callback ran is present, in Append order (unless it
//     was marked NoSync, or the log runs with an Interval).
//   - Writes are atomic, and the recovered writes are a prefix of those appended.
//   - Nothing that was overwritten, compacted or removed reappears.
//
// If the disk corrupts synced data (flipped bits, zeroed or missing sectors, missing files), each replica that may have
// lost data is quarantined and reported with the segment and offset of the damage. The other replicas continue. There
// is one exception: corruption of the last bytes synced before a crash can be indistinguishable from a torn write.
// Recovery.TornTail and Recovery.Clean report whether that is possible, and docs/inside/log-format.md explains how
// small the window is.
//
// A failed write or fsync is fatal: Options.Fatal is called once, no further Done callback runs, and the process is
// expected to exit. A retry could succeed without the data being on disk, because the kernel marks pages clean after a
// failed writeback. For the same reason, Open rewrites any data that is not known to be synced before trusting it.
//
// # Structure
//
// A Log has one writer goroutine (writer.go), which commits the queued Writes with one write and one fdatasync while
// the next batch queues up. A second goroutine (file_manager.go) preallocates the next segment, deletes obsolete
// segments and snapshot files, and monitors free space. A Group (group.go) is one partition's view of its entries. Open
// replays all segments (recover.go) into the same state that the writer maintains for the checkpoint at the start of
// each segment (state.go).
//
// Each format is documented next to its encoder: header.go (segments), record.go and payload.go (records),
// snapshot_file.go (snapshots).
package wal
