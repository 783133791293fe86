// Package txn coordinates cross-partition transactions: calls whose keys span several partitions and must take effect atomically. The
// coordinator is the node that the client is connected to, or a sequencer that all nodes share. It keeps no durable state. Package twophase
// defines the protocol and argues its correctness, and docs/inside/transactions.md has the design.
//
// A call makes attempts until it is answered (coordinator.go). Before each, strategy.Choose decides how it runs. An attempt that cannot
// finish has no effect, and adds what it has learned to the facts of the next choice. The strategies differ in how they get their locks.
// They all commit through a driver (driver.go), and wait for memory through it (memory.go).
//
// # The path of an MSET
//
//	Service.Start                    called by the router
//	 txn.attempt                     chooses strategy.Analyze, and then strategy.Epoch
//	  txn.analyze                    finds the participants and their commands, in twophase.NewPlan (plan.go)
//	  txn.share                      queues the call in the node's outbox (shared.go, outbox.go)
//	   submitted.send                sends it to the sequencer, with others that have arrived (submitted.go)
//	sequencer.add                    on that node: forms an epoch from the calls of all nodes (sequencer.go)
//	 epoch.lock                      sends LOCK to all participants (epoch.go)
//	  twophase.runEpochLock          at each replica: locks the keys that are free
//	 twophase.Epoch.Decide           chooses the calls that have all their keys
//	 driver.commit                   sends COMMIT to the primary, and then FINISH to the others
//	  twophase.runEpochCommit        executes the primary's part and stores the commit record: the commit point
//	  twophase.runEpochFinish        executes another participant's part and unlocks its keys
//	submitted.onReceipt              on the first node: resumes txn.share, which replies to the client
//	Service.Tick                     deletes the commit record later (recovery.go)
//
// A call that cannot share an epoch takes the same steps from its own node, in txn.runPlan. If a key is locked, it learns
// strategy.Conflict, and takes the path of a script.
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
// The other strategies are in read.go, listing.go, swap.go and group_exclusive.go. If a coordinator fails, the leaders
// of the participants complete or abort its transactions (recovery.go).
package txn
