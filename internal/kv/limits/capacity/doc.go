// Package capacity decides whether the replicas of a partition have enough memory and disk space for a write.
//
// Every node sends the others a Report of its limits and the sizes of its replicas. A Ledger combines the reports into
// a projection for each node. Every replica is projected at its leader's size, so a lagging follower or a new learner
// counts with the size that it will reach.
//
// A write gets one of three verdicts:
//
//   - Refuse, if the live data of a node that holds the partition has reached its memory limit, or if a new snapshot
//     would no longer fit on its volume.
//   - Wait, if capacity is about to be freed or is not known yet: keys are being expired or evicted (eviction.go),
//     earlier writes are in flight, a snapshot pins garbage, or the log is being compacted.
//   - Admit.
//
// A write that needs a large part of the headroom is first announced to the other leaders (claim.go). Large
// cross-partition commits take turns (commits.go).
//
// Each node manages its own garbage (garbage.go) and does not report it. The memory limit of a node that is down still
// applies (absent.go).
//
// The package has no goroutines and no clock. Times are monotonic nanoseconds unless stated otherwise.
//
// # Memory outside admission
//
// A deleted collection is freed before the reply is sent, up to about a million elements, and the rest in the background. A write or script
// that needs that memory, or the memory of expired keys, waits for it. A replica that replays its log has no admission control, so it frees
// deleted collections after each entry.
//
// The entries that leaders have sent to one follower without an acknowledgment take at most 1/48 of the memory limit, but at least 1 MiB
// and at most 32 MiB per partition.
//
// # The last of a volume
//
// The log may pass its LogLimit only to prevent a deadlock:
//
//   - If no snapshot could free a segment yet, it may grow by one segment.
//   - If no snapshot is being written after logStall, it may grow by a part of a segment, because the snapshot may depend on further
//     entries.
//   - If the snapshot does not fit, as when other files have taken the space, the limit is lifted, so that deletes can shrink the data.
//
// These exceptions must not take the space of a snapshot that keeps failing or is not durable yet. The log then stops growing once it has
// used one spare segment, even for deletes. But a snapshot that runs out of space after half of its estimated size may be too large, so
// deletes then continue.
//
// Between two measurements, the limit admits only a quarter of the free space. An entry can take twice its size in the log, by leaving the
// rest of a segment unused, and may also enlarge the next snapshot and a standby's spool.
//
// An entry that is larger than a segment needs space twice, in the log and in the next snapshot. A leader refuses such a write, even a
// delete, if a volume cannot hold it. A follower that receives one anyway drops it until it has the space or the leader sends a snapshot.
//
// The steps of a cross-partition transaction cannot be refused, so above SmallWrite, its coordinator reserves their space before the first
// step. A delete of that size is also refused once the ballast has been released, or if it has waited too long and the log is a segment
// over its limit. The remaining space is for small deletes.
package capacity
