// Package txn coordinates cross-partition transactions: calls whose keys span several partitions and must take effect atomically. The
// node that the client is connected to is the coordinator. It keeps no durable state. Package twophase defines the protocol and argues
// its correctness, and docs/inside/transactions.md has the design.
//
// A call makes attempts until it is answered (coordinator.go). Before each, strategy.Choose decides how it runs. An attempt that cannot
// finish has no effect, and adds what it has learned to the facts of the next choice. The strategies differ in how they get their locks.
// They all commit through a driver (driver.go), and wait for memory through it (memory.go).
//
// # The path of an MSET
//
//	Service.Start                    called by the router
//	 txn.attempt                     chooses strategy.Analyze, and then strategy.Plan
//	  txn.analyze                    finds the participants and their commands, in twophase.NewPlan (plan.go)
//	  txn.runPlan
//	   txn.lock                      sends LOCK to all participants but the primary
//	    lockqueue.Queue.Admit        at each leader: holds back writes to locked keys
//	    twophase.runLock             at each replica: stores the locks
//	   driver.reserveGrowth          waits until all parts fit
//	   driver.commit                 sends DECIDE to the primary, and then FINISH to the others
//	    twophase.runCommit           executes the primary's part and stores the commit record: the commit point
//	    twophase.runFinish           executes another participant's part and unlocks its keys
//	   txn.succeed                   replies to the client
//	Service.Tick                     deletes the commit record later (recovery.go)
//
// If a key is locked, the attempt learns strategy.Conflict, and the next one takes the path of a script.
//
// # The path of a script
//
//	Service.WrapUndeclared           lets the partition of the declared keys try first; it rolls back if the script needs another
//	Service.Start
//	 txn.attempt                     chooses strategy.Workspace
//	  Service.join                   queues the call behind others with the same keys (lane.go)
//	commitGroup.attempt              takes all calls that wait in the lane (group.go)
//	 workspace.Transaction.Execute   runs them on this node, and fetches the parts of keys that they use (group_fetch.go)
//	 commitGroup.lock                sends LOCK for those keys; if one has changed, the group executes again
//	  lockqueue.Queue.waitOrDie      at each leader: lets older transactions win
//	 driver.reserveGrowth            waits until all parts fit
//	 commitGroup.transfer            stages large values and writes in their partitions (group_transfer.go)
//	 driver.commit                   sends COMMIT and FINISH, with the commands that ran against each partition
//	 txn.complete                    replies to each client
//
// The other strategies are in read.go, listing.go, swap.go, group_exclusive.go and legacy_*.go. If a coordinator fails, the leaders
// of the participants complete or abort its transactions (recovery.go).
package txn
