// Package stall keeps a long command from looking like a failure.
//
// A long command stalls a shard: either the shard applies it, or it waits for the store lock that a long read holds. As in
// Redis, other commands then wait. But the node has not failed, so two things continue on a timer goroutine:
//
//   - The shard's latest heartbeats and heartbeat responses are sent again, so followers start no election and leaders do not
//     step down. To Raft these are duplicates, which the network may produce anyway. They carry the old send times, so they
//     extend no lease.
//   - The time is reported to all nodes, which add it to the deadlines of their calls in flight. A stall can delay a call on
//     any node: one that forwarded it, or a leader that waits for a stalled follower.
//
// Both stop after Max, so a shard that hangs for good loses its leaderships and fails the liveness probe.
//
// A split or merge delays calls without stalling a shard. That time extends the deadlines of the calls for its partitions; see
// Tracker.ReportPause. So does a backlog; see Tracker.Succeeded. Deadline describes all reasons for which a call gets more time.
package stall
