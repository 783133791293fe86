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
// applies (absent.go). A node that runs a release before 0.3.0 sends no reports, and imposes no limit.
//
// The package has no goroutines and no clock. Times are monotonic nanoseconds unless stated otherwise.
package capacity
