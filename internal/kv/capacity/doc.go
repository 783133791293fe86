// Package capacity decides whether the replicas of a partition have room for a write.
//
// Every node sends the others a Report: its limits, and the size of each replica that it holds. A Ledger combines
// the reports into a projection of each node. A partition counts with the size that its leader has, so a follower
// that lags, or a learner that is still being filled, counts with the size that it is going to have.
//
// A write gets one of three verdicts:
//
//   - Refuse, if the live data of a node that holds the partition has reached its memory limit, or if a new snapshot
//     would no longer fit on its volume.
//   - Wait, if room is about to appear, or it is not known yet whether there is any: expired keys are being deleted,
//     earlier writes are in flight, a snapshot pins garbage, or the log is being compacted.
//   - Admit.
//
// Garbage is each node's own business (garbage.go) and is not reported. A node without a recent report, because it is
// down or runs an earlier release, restricts nothing.
//
// The package has no goroutines and no clock. Times are nanoseconds of a monotonic clock unless stated otherwise.
package capacity
