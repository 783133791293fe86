// Package txn coordinates cross-partition transactions: calls whose keys span several partitions and must take effect
// atomically. The node that the client is connected to is the coordinator. It keeps no durable state. Package twophase defines
// the protocol and argues its correctness, and docs/inside/transactions.md has the design.
//
// # The path of a transaction
//
// MSET a 1 b 2, with a and b in different partitions:
//
//	Service.Start                  called by the router (coordinator.go)
//	 txn.begin                     starts an attempt (coordinator_plan.go)
//	  twophase.NewPlan             finds the participants, and splits the commands among them
//	 txn.lock                      sends LOCK to the secondaries (coordinator_commit.go)
//	  lockqueue.Queue.Admit        at each leader: holds back writes to locked keys
//	  twophase.runLock             at each replica: stores the locks
//	 txn.execute                   computes the writes, if they depend on what LOCK read
//	 txn.withCapacity              checks that all parts fit (capacity.go)
//	 txn.commitPrimary             sends DECIDE
//	  twophase.runCommit           executes the primary's part and stores the commit record: the commit point
//	 txn.commitSecondaries         sends FINISH
//	  twophase.runFinish           executes a secondary's part and unlocks its keys
//	 txn.succeed                   replies to the client
//	Service.Tick                   deletes the commit record later (recovery.go)
//
// Most other writes lock the primary too, and send COMMIT, so that all participants can use one time; see twophase.Plan.UseCommonTime.
// Read-only calls first try without locks (read.go). Commands such as MGET and DEL have further rules (multikey.go).
//
// A script, a command that combines values such as RENAME, and a call that has met a lock take another path:
//
//	Service.join                   queues the call behind others with the same keys (lane.go)
//	 commitGroup.run               takes all calls that wait in the lane (group.go)
//	  workspace.Transaction.Execute  runs them on this node, and fetches the parts of keys that they use (group_fetch.go)
//	  commitGroup.lock             sends LOCK for those keys; if one has changed, the group executes again
//	   lockqueue.Queue.waitOrDie   at each leader: lets older transactions win
//	  commitGroup.commitIfFits     checks that all parts fit (group_memory.go)
//	  commitGroup.transfer         stages large values and writes in their partitions (group_transfer.go)
//	  commitGroup.commit           sends COMMIT and FINISH, with the commands that ran against each partition
//	  txn.complete                 replies to each client
//
// Until all nodes support that, such calls follow the first path with whole copies of their keys (undeclared.go).
//
// A call that also flushes a database or lists keys locks all partitions first (group_exclusive.go).
//
// A SWAPDB without other commands runs as a group without a workspace (swap.go). So do KEYS and DBSIZE if they need locks (listing.go).
//
// If a coordinator fails, the leaders of the participants complete or abort its transactions (recovery.go).
package txn
