// Package replica implements one member of a partition's Raft group. Consensus is left to go.etcd.io/raft, and
// goroutines, clocks, files and sockets to the Host; this package connects the two.
//
// It guarantees the following, regardless of crashes:
//
//   - A request finishes with Done only after its entry is on stable storage on a
//     quorum of voters, which need not include the leader, and has been applied locally.
//   - A request finishes with NotExecuted only if it is not in the group's log and
//     never will be. It is safe to retry elsewhere.
//   - Every other request finishes with Unknown.
//   - A read sees every write that was acknowledged before the read arrived. This is
//     ensured by a lease (lease.go) or by ReadIndex (read.go).
//   - No message from a peer can crash the process (validate.go).
//   - A message is sent only after the state that it depends on is on stable storage:
//     raft attaches such messages to the storage write, whose completion sends them.
//
// Features that run on the leader, such as retry deduplication, the lock queue, blocked clients and expiry, attach as
// hooks (hook.go). Package state applies the entries.
//
// # Structure
//
// Replica drives raft (drive.go), proposes (propose.go), applies (apply.go) and reads (read.go). Each extension of Raft is a
// component that has its own state and sees only the replica's member:
//
//	lease, voter       the leader's and the follower's side of lease reads
//	fastFailover       an early election when the connection to the leader breaks
//	succession         moves leadership away from a slow or stalled disk
//	pendingWrites      what may and may not happen before a log write is synced
//	tailRecovery       withholds votes after the end of the log was lost
//	validator          drops messages that would make raft panic
//	commitNotices      defers messages that carry only a commit index
//	snapshotReceiver   stores the snapshots that a leader sends
//
// # Concurrency
//
// A Replica belongs to one goroutine of its host, the owner, and most methods may be called only from there. Submit,
// TryRead, Status, Leader and Leadership are safe to call from any goroutine.
//
// The host works in rounds: it calls Tick, Step and any posted functions, and then Flush once. Flush proposes the
// queued writes and turns raft's Ready into log writes and messages.
package replica
