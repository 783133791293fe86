package main

const layoutTests = "./internal/kv/protocol/server"

// layoutMutants break the change of the database layout.
var layoutMutants = []mutant{
	{
		name: "write in the old layout", breaks: "a write that was made for the old database layout is not lost",
		file: "internal/kv/replication/leader/layout/layout.go", in: "func (g *Guard) Admit(",
		old: "req.Wait == nil && ", new: "false && ",
		killers: []killer{{layoutTests, "TestLayoutChangesUnderLoadWithoutErrors"}},
	},
	{
		name: "leave clients blocked in the old layout", breaks: "blocked clients follow their keys to the new database layout",
		file: "internal/kv/replication/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "effects.LayoutChanged && ", new: "false && ",
		killers: []killer{{layoutTests, "TestWaitingClientsFollowALayoutChange"}},
	},
	{
		name: "lock only the old names of regrouped keys", breaks: "a write that knows of a regrouping waits for it in order",
		file: "internal/kv/cluster/ring/layout_change.go", in: "func (r Regrouping) Moves(",
		old: "r.From.IsForeign(stored) || ", new: "",
		killers: []killer{{"./internal/kv/node", "TestRegroupingLocksOnlyTheKeysThatMove"}},
	},
	{
		name: "keep the old names of regrouped keys", breaks: "a regrouping leaves no second copy of a key",
		file: "internal/kv/commands/twophase/layout.go", in: "func runLayoutStep(",
		old: "st.Delete(d.bytes())", new: "d.bytes()",
		killers: []killer{{layoutTests, "TestAProposedRuleKeepsAQueueInOnePartition"}},
	},
	{
		name: "let a prefix watch pass a regrouping", breaks: "a watch delivers the changes of a regrouped key in order",
		file: "internal/kv/commands/operations/changes.go", in: "func isForEarlierLayout(",
		old: "change.HasKeyGroups() && ", new: "false && ",
		killers: []killer{{layoutTests, "TestPrefixWatchKeepsTheOrderOfRegroupedKeys"}},
	},
	{
		name: "start calls beside a script that may leave its partition", breaks: "pipelined scripts take effect in order",
		file: "internal/kv/node/router/pipeline.go", in: "func (r *Router) stageLength(",
		old: "; i >= 0", new: "; false",
		killers: []killer{{layoutTests, "TestPipelinedScriptsShareAnEntryAndKeepTheirOrder"}},
	},
	{
		name: "move keys without their partition's time", breaks: "an expired key stays expired after a change of the database layout",
		file: "internal/kv/node/txn/layout.go", in: "func (x *layoutTxn) move(",
		old: "max(sourceTime, size.Now)", new: "min(sourceTime, size.Now)",
		killers: []killer{{"./internal/kv/node", "TestExpiredKeysStayExpiredInTheNewLayout"}},
	},
	{
		name: "expire a commit record that is still needed", breaks: "a participant that was down for days still commits its part",
		file: "internal/kv/node/txn/recovery.go", in: "func (x *pendingTxn) resolve(",
		old: "len(x.decision.SecondaryCommands()) > 0", new: "false",
		killers: []killer{{"./internal/kv/node", "TestLayoutChangeReachesPartitionsThatWereDownForDays"}},
	},
	{
		name: "release a partition as if it had never split", breaks: "recovery releases the lock on a partition that has split before",
		file: "internal/kv/node/txn/recovery.go", in: "func (x *pendingTxn) resolve(",
		old: "s.router.Keys().PartitionLockKey(x.partition)", new: "key",
		killers: []killer{{"./internal/kv/node", "TestRecoveryUnlocksPartitionsThatHaveSplit"}},
	},
	{
		name: "forget a waiter that ended under a lock", breaks: "a blocked command that is canceled during a transaction returns",
		file: "internal/kv/replication/leader/waiters/wake.go", in: "func (s *Set) Applied(",
		old: "s.lockSkipped, s.nextTimeout = false, 0", new: "s.lockSkipped = false",
		killers: []killer{{"./internal/kv/replication/leader/waiters", "TestWaiterThatIsEndedWhileLockedTimesOutAfterwards"}},
	},
	{
		name: "restore as if the layout had not changed", breaks: "point-in-time recovery works across a change of the database layout",
		file: "internal/kv/recovery/backup/restore/restore.go", in: "func (r *Restorer) ReadLog(",
		old: "!r.source.log.changesLayout", new: "true",
		killers: []killer{{layoutTests, "TestBackupsSpanLayoutChanges"}},
	},
}
