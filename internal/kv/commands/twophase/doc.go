// Package twophase defines the two-phase commit protocol: its steps, which are commands that participants apply from their logs
// (steps.go), its commit records, the Plan that tells a coordinator which steps to send, and the Result that it gets back. It performs no
// I/O. The coordinator is in package node/txn, and the lock that every other command must respect is command.Lock.
//
// A call whose keys span several partitions runs as a two-phase commit and is atomic and strictly serializable. The
// client's node is the coordinator. The partitions are the participants; the last is the primary and the others are
// secondaries. Each step is a command that goes through the log of one participant:
//
//	LOCK     at each secondary: blocks other reads and writes of the keys, and
//	         checks that the watched keys are unchanged
//	DECIDE   at the primary: executes its commands and writes a commit record that
//	         holds the secondaries' commands. This entry is the commit point
//	FINISH   at each secondary: executes its commands and unlocks the keys
//	FORGET   at the primary, some time later: deletes the commit record
//
// A call that depends on values in other partitions, such as LMOVE, locks all participants, and LOCK returns the
// values it needs. COMMIT then replaces DECIDE. If only one participant has writes, its FINISH suffices. A call that
// depends on the time also locks all participants and uses COMMIT; see plan_time.go.
//
// A call that runs in a workspace (see package workspace) uses the same steps, but a LockSet builds them: it may send LOCK to a
// participant several times, and its primary is the first participant that it locks. An Epoch uses them for many calls at once.
//
// # Correctness
//
// A transaction takes effect when its DECIDE entry is applied, which is when the primary's keys change. The
// secondaries' keys are locked from before that point until FINISH, so no other call reads or writes them in between,
// and they appear to change at the same instant. Locks are part of the replicated state and survive elections, replica
// moves and restarts. Conflicting calls wait at the leader, before they are proposed, so no entry that touches a locked
// key enters the log between LOCK and FINISH.
//
// Transactions cannot deadlock, because one that holds locks waits only in higher-numbered partitions. A coordinator
// that requests several locks in parallel does not wait at all: on a conflict it releases the locks it got and then
// acquires them in partition order. A LockSet follows the wait-die rule instead; see command.Lock.MayWaitFor.
//
// # Recovery
//
// If the coordinator of a lock fails or takes too long, the leader of the locked partition sends SETTLE to the primary.
// SETTLE either finds the commit record or records the transaction as aborted. DECIDE has no effect once a record
// exists and is never sent twice, so the outcome is final. If the transaction aborted, the lock is simply released. If
// it committed, the primary's leader sends the secondaries the commands from the record. FINISH has no effect once the
// lock is gone, so it is idempotent.
//
// A record that no coordinator deletes is kept for a day, which is longer than any request stays in flight.
//
// # Commands
//
//	RINGKV.LOCK     id info program key [key ...]          the program's replies
//	RINGKV.DECIDE   id secondaries program key [key ...]   the program's replies
//	RINGKV.COMMIT   like RINGKV.DECIDE, for keys that are locked
//	RINGKV.FINISH   id "" program [key ...]                the replies, or a null array if the lock is gone
//	RINGKV.SETTLE   id                                     0 if aborted; 1 or DECIDE's reply if committed
//	RINGKV.FORGET   mode id [id ...]
//
// These names are stored in logs. In Go, SETTLE is Resolve and FORGET is DeleteRecords. A step whose name ends in MORE may add data, so
// a full node refuses it, and TRYDECIDE is a DECIDE that does not wait for locks. The other commands of this package read or stage
// data for a transaction, and are described beside their specs.
//
// See command.Transaction for the encoding of programs and for the null array that reports a changed watched key.
package twophase
