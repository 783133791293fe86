// Package store holds the data of one partition in memory: keys, values, expiry times and versions.
//
// It is designed for tens of millions of keys in one Go process. The index is a pointer-free table of 8-byte entries,
// and records are stored in large byte arenas, so the garbage collector has almost nothing to scan. The work of a
// single operation does not grow with the number of keys, so there are no long pauses. Snapshots are copy-on-write and
// can be written out concurrently with writes. A write that would copy too much revokes them (revoke.go).
//
// # Layout
//
//	directory ──> segment (8..256 entries) ──> arena chunk
//	(top bits      (open addressing;            (records, append-only,
//	of the hash)    splits when full)            compacted by live ratio)
//
// The index uses extendible hashing: the top bits of a key's hash select a segment, and a full segment splits in two.
// The index therefore grows by one small split at a time, and a scan of the segments in prefix order is unaffected by
// splits and merges. Each chunk holds records of adjacent hash slots, so that a partition split can hand over whole
// chunks.
//
// # Components
//
// The Store itself sets and deletes keys, holds the other replicated state, and runs the operations that involve everything: rollbacks,
// snapshots, Split and Absorb. Each feature is a component with its own state, and sees only what it needs:
//
//	Feed      reports changes, to the history and to event queues
//	Stamps    tells a reader whether a key has changed since an earlier read
//	Evictor   records uses and chooses victims
//	Tiering   keeps cold values in files
//	Slots     knows the store's slots, and prunes the keys that a split has moved away
//	Staging   builds values that arrive in several log entries
//	Incoming  builds the copy of a child partition, from the pieces of an Exporter
//
// A Partial is a store that borrows keys from others. A Swap holds stores that do not fit in memory, for reads from backups.
//
// A Store has no lock. Package state guards the stores that goroutines share, and each method documents whether it then
// needs the read or the write lock. The slices that a Store returns are valid only while that lock is held.
package store
