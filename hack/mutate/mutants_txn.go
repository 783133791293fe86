package main

var (
	txnIsolation = killer{simTests, "TestCrossPartitionTransactionsAreAtomic"}
	stepTests    = killer{"./internal/kv/command", "TestTwoPhaseStepsApplyOnce|TestStepsOfAbortedTransactionHaveNoEffect"}
)

// txnMutants break cross-partition transactions.
var txnMutants = []mutant{
	{
		name: "commit an aborted transaction", breaks: "an aborted transaction takes effect in no partition",
		file: "internal/kv/command/two_phase.go", in: "func runCommit(", old: "case c.Store.Metadata(store.CommitRecords, string(id)) != nil:", new: "case false:",
		killers: []killer{stepTests},
	},
	{
		name: "finish a transaction twice", breaks: "each participant executes its part of a transaction once",
		file: "internal/kv/command/two_phase.go", in: "func runFinish(", old: "!holdsLock(c.Store, id, keys[0])", new: "false",
		killers: []killer{stepTests},
	},
	{
		name: "read a locked key", breaks: "no client sees part of a cross-partition transaction",
		file: "internal/kv/command/context.go", in: "func (c *Call) readLocked(", old: "c.blockedByLock(st, partition)", new: "c.blockedByLock(st, partition) && false",
		killers: []killer{txnIsolation},
	},
	{
		name: "write a locked key", breaks: "keys that a cross-partition transaction has read do not change until it ends",
		file: "internal/kv/replica/lock_queue.go", in: "func (r *Replica) conflictsWithLock(", old: "return waits || comes || p.allKeys || command.IsLocked(st, key, own)", new: "return (waits || comes || p.allKeys || command.IsLocked(st, key, own)) && own != nil",
		killers: []killer{txnIsolation},
	},
	{
		name: "write an undeclared key that is locked", breaks: "a script waits for transaction locks on keys that it does not declare",
		file: "internal/kv/replica/lock_queue.go", in: "func touchesAnyKey(", old: " || c.Spec.UsesUndeclaredKeys(c.Args)", new: "",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "read an undeclared key that is locked", breaks: "a read-only script never sees part of a cross-partition transaction",
		file: "internal/kv/command/context.go", in: "func (c *Context) CanAccess(", old: "c.checkLocks && ", new: "false && ",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "overtake a write that waits for a lock", breaks: "the writes of a pipeline take effect in order",
		file: "internal/kv/replica/lock_queue.go", in: "func (r *Replica) conflictsWithLock(", old: "behind && call.Ordered", new: "behind && false",
		killers: []killer{{nodeTests, "TestPipelinedWrites"}},
	},
	{
		name: "swap databases without locking", breaks: "no client sees a partial SWAPDB",
		file: "internal/kv/command/partition_lock.go", in: "func lockOn(", old: "return st.Metadata(store.Transactions, partitionLockName)", new: "return nil",
		killers: []killer{{nodeTests, "TestSwapDBIsAtomic"}},
	},
	{
		name: "freeze in the middle of a transaction", breaks: "a backup contains all or none of a cross-partition transaction",
		file: "internal/kv/replica/pause.go", in: "func (r *Replica) advancePause(", old: " || r.hasLocks()", new: "",
		killers: []killer{txnIsolation},
	},
}
