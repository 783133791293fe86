package main

const workspaceTests = "./internal/kv/commands/workspace"

var (
	txnIsolation = killer{simTests, "TestCrossPartitionTransactionsAreAtomic"}
	stepTests    = killer{twophaseTests, "TestTwoPhaseStepsApplyOnce|TestStepsOfAbortedTransactionHaveNoEffect"}
)

// txnMutants break cross-partition transactions.
var txnMutants = []mutant{
	{
		name: "commit an aborted transaction", breaks: "an aborted transaction takes effect in no partition",
		file: "internal/kv/commands/twophase/steps.go", in: "func runCommit(",
		old: "case c.Store.Metadata(store.CommitRecords, string(id)) != nil:", new: "case false:",
		killers: []killer{stepTests},
	},
	{
		name: "finish a transaction twice", breaks: "each participant executes its part of a transaction once",
		file: "internal/kv/commands/twophase/steps.go", in: "func runFinish(", old: "!command.HoldsLock(c.Store, id, keys[0])", new: "false",
		killers: []killer{stepTests},
	},
	{
		name: "read a locked key", breaks: "no client sees part of a cross-partition transaction",
		file: "internal/kv/commands/command/context.go", in: "func (c *Call) readLocked(", old: "c.blockedByLock(st, partition)",
		new:     "c.blockedByLock(st, partition) && false",
		killers: []killer{txnIsolation},
	},
	{
		name: "write a locked key", breaks: "keys that a cross-partition transaction has read do not change until it ends",
		file: "internal/kv/replication/leader/lockqueue/queue.go", in: "func (q *Queue) conflictsWithLock(",
		old:     "return waits || pending || q.allKeys || command.IsLocked(st, key, own)",
		new:     "return (waits || pending || q.allKeys || command.IsLocked(st, key, own)) && own != nil",
		killers: []killer{txnIsolation},
	},
	{
		name: "write an undeclared key that is locked", breaks: "a script waits for transaction locks on keys that it does not declare",
		file: "internal/kv/replication/leader/lockqueue/queue.go", in: "func touchesAnyKey(",
		old: " || c.Spec.UsesUndeclaredKeys(c.Args)", new: "",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "read an undeclared key that is locked", breaks: "a read-only script never sees part of a cross-partition transaction",
		file: "internal/kv/commands/command/context.go", in: "func (c *Context) CanAccess(", old: "c.checkLocks && ", new: "false && ",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "overtake a write that waits for a lock", breaks: "the writes of a pipeline take effect in order",
		file: "internal/kv/replication/leader/lockqueue/queue.go", in: "func (q *Queue) conflictsWithLock(", old: "behind && call.Ordered",
		new:     "behind && false",
		killers: []killer{{nodeTests, "TestPipelinedWrites"}},
	},
	{
		name: "swap databases without locking", breaks: "no client sees a partial SWAPDB",
		file: "internal/kv/commands/command/partition_lock.go", in: "func lockOn(",
		old:     "encoded := st.Metadata(store.Transactions, partitionLockName)",
		new:     "var encoded []byte",
		killers: []killer{{nodeTests, "TestSwapDBIsAtomic"}},
	},
	{
		name: "commit an execution on stale keys", breaks: "a cross-partition script takes effect as if it had run under its locks",
		file: "internal/kv/node/txn/group.go", in: "func (g *commitGroup) attempt(", old: "_, unchanged := g.lock(r.Keys); unchanged",
		new:     "granted, _ := g.lock(r.Keys); granted",
		killers: []killer{{nodeTests, "TestAScriptKeepsItsLocks"}},
	},
	{
		name: "answer a read-only script without validation", breaks: "a read-only script sees all partitions at one instant",
		file: "internal/kv/node/txn/group.go", in: "func (g *commitGroup) validate(", old: "unchanged = unchanged && same", new: "_ = same",
		killers: []killer{{nodeTests, "TestAReadOnlyScriptSeesOneInstant"}},
	},
	{
		name: "assume that a lost commit has failed", breaks: "a cross-partition call takes effect once",
		file: "internal/kv/node/txn/driver.go", in: "func (d *driver) commit(",
		old: "d.resolve(commit.Partition, decision)", new: "twophase.Result{Status: twophase.Aborted}",
		killers: []killer{{nodeTests, "TestAScriptRunsOnce"}},
	},
	{
		name: "release the locks of an undecided transaction", breaks: "a transaction that may have committed takes effect in all partitions",
		file: "internal/kv/node/txn/driver.go", in: "func (d *driver) commit(", old: " || decision.Status == twophase.Unknown", new: "",
		killers: []killer{{nodeTests, "TestLocksOutlastACommitWhoseOutcomeStaysUnknown"}},
	},
	{
		name: "wait for an older transaction", breaks: "transactions that lock keys in any order do not deadlock",
		file: "internal/kv/commands/command/lock.go", in: "func (l *Lock) MayWaitFor(", old: "l.Age < holder.Age", new: "l.Age != holder.Age",
		killers: []killer{{nodeTests, "TestOlderTransactionsWin"}},
	},
	{
		name: "let a fetch wait for any lock", breaks: "fetches do not deadlock",
		file: "internal/kv/commands/twophase/lock_set.go", old: " && holder.Gate == binary.LittleEndian.Uint32(gate)", new: "",
		killers: []killer{{nodeTests, "TestAFetchWaitsOnly"}},
	},
	{
		name: "bring back a key that expired during a script", breaks: "a key that a client has seen expired stays expired",
		file: "internal/kv/commands/twophase/check.go", in: "func isCurrent(", old: "!it.Expired(c.Now) && ", new: "",
		killers: []killer{{workspaceTests, "TestCheckFindsEveryChange"}},
	},
	{
		name: "replay a command at the participant's time", breaks: "participants repeat what a script did in its workspace",
		file: "internal/kv/commands/twophase/replay.go", old: "c.RunAt(now)", new: "_ = now",
		killers: []killer{{workspaceTests, "TestCallsBehaveAsInOnePartition"}},
	},
	{
		name: "replay SPOP with other random numbers", breaks: "participants repeat what a script did in its workspace",
		file: "internal/kv/commands/workspace/log.go", in: "func (x *execution) runInOnePartition(", old: "c.HasDrawnRandom()", new: "false",
		killers: []killer{{workspaceTests, "TestParticipantsPop"}},
	},
	{
		name: "log the writes of a stopped script", breaks: "a script that is rolled back changes no partition",
		file: "internal/kv/commands/workspace/log.go", old: "x.log.truncate(x.script.entries)", new: "",
		killers: []killer{{workspaceTests, "TestCallsBehaveAsInOnePartition"}},
	},
	{
		name: "ignore a write by an earlier call of the group", breaks: "WATCH sees the writes of calls that commit together with it",
		file: "internal/kv/commands/workspace/keys.go", in: "func (x *execution) hasChanged(",
		old: "x.store.SetSince(w.Key, store.PartialRevision) || ", new: "",
		killers: []killer{{workspaceTests, "TestWatchSeesChanges"}},
	},
	{
		name: "restore a transaction without its last lock", breaks: "point-in-time recovery replays a script on the state that it saw",
		file: "internal/kv/recovery/backup/restore/txn_resolve.go", in: "func newTransaction(", old: "own.lock = s", new: "_ = s",
		killers: []killer{{"./internal/kv/recovery/backup", "TestTransactionIsNotRestoredWithoutItsLastLock"}},
	},
	{
		name: "run a pipeline in all partitions at once", breaks: "the commands of a connection take effect in order across partitions",
		file: "internal/kv/node/router/pipeline.go", in: "func (r *Router) stageLength(", old: " || partition != first",
		new:     " || partition != first && false",
		killers: []killer{{nodeTests, "TestPipelinesKeepTheirOrder"}},
	},
	{
		name: "split MGET and DEL by partition", breaks: "a command with several keys is atomic",
		file: "internal/kv/commands/routing/router.go", in: "func (r *Router) route(", old: " || c.Atomic", new: "",
		killers: []killer{{nodeTests, "TestMultiKeyCommandsAreAtomic"}},
	},
	{
		name: "list keys without waiting for a commit", breaks: "KEYS and DBSIZE see all of a transaction or none of it",
		file: "internal/kv/commands/twophase/key_set.go", in: "func runKeySet(", old: " || awaitsFinish(c, args[2])", new: "",
		killers: []killer{{nodeTests, "TestListingsWaitForATransaction"}},
	},
	{
		name: "hold locks without reporting progress", breaks: "calls that wait for a long cross-partition script do not time out",
		file: "internal/kv/node/txn/group_deadline.go", in: "func (g *commitGroup) round(", old: "from.onResult = g.reportProgress",
		new:     "",
		killers: []killer{{nodeTests, "TestAScriptThatHoldsLocks"}},
	},
	{
		name: "restart the wait of a rerouted poll", breaks: "XREAD BLOCK keeps its timeout while the cluster scales",
		file: "internal/kv/node/router/forward.go", in: "func (r *Router) forward(", old: "req.PollUntil != 0", new: "false",
		killers: []killer{{nodeTests, "TestAPollThatIsSentAgain"}},
	},
	{
		name: "overdraw the budget of a small pod", breaks: "a cross-partition call fits into its pod's memory or is refused",
		file: "internal/kv/limits/budget/budget.go", in: "func (b *Budget) OverdraftLimit(", old: "3*minCapacity", new: "Unlimited",
		killers: []killer{{nodeTests, "TestAWorkspaceCannotOverdraw"}},
	},
	{
		name: "read a forwarded reply that does not fit", breaks: "a cross-partition read fits into its pod's memory or is refused",
		file: "internal/kv/commands/command/reply_reader.go", in: "func (c *Call) ReplyReader(", old: "!arriving.TryReserve(cost)", new: "false",
		killers: []killer{{commandTests, "TestRepliesToReadsAreCharged"}},
	},
	{
		name: "let scripts overfill a node", breaks: "scripts cannot grow a full node without bound",
		file: "internal/kv/limits/capacity/scripts.go", in: "func (v Verdict) IsFarOverLimit(", old: "return ", new: "return false && ",
		killers: []killer{{nodeTests, "TestScriptsCannotGrowAFullNode"}},
	},
	{
		name: "reorder a pipeline in a split", breaks: "the commands of a connection take effect in order while their partition splits",
		file: "internal/kv/node/router/split.go", in: "func (r *Router) rerouteAfterSplit(", old: "r.isSequential(call) && ", new: "false && ",
		killers: []killer{{nodeTests, "TestCallsThatWereRoutedBeforeASplit"}},
	},
	{
		name: "start a transaction before an earlier write to its keys", breaks: "a client's writes to a key take effect in order",
		file: "internal/kv/node/router/pipeline.go", in: "func independentLength(", old: " || used && isTxn", new: " || used && false",
		killers: []killer{{nodeTests, "TestATransactionDoesNotOvertake"}},
	},
	{
		name: "freeze in the middle of a transaction", breaks: "a backup contains all or none of a cross-partition transaction",
		file: "internal/kv/replication/replica/pause.go", in: "func (r *Replica) advancePause(", old: " || r.State().HasLocks()", new: "",
		killers: []killer{txnIsolation},
	},
}
