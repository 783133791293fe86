package main

var lostSequencer = killer{nodeTests, "TestCallIsExecutedOnceWheneverItsSequencerIsLost"}

const executesOnce = "a call in an epoch is executed at most once"

// epochMutants break the transactions that calls share.
var epochMutants = []mutant{
	{
		name: "commit a call without all its locks in an epoch", breaks: "a call changes only keys that its epoch has locked",
		file: "internal/kv/commands/twophase/epoch.go", in: "func (e *Epoch) countVotes(", old: "v == 0 && refusal == nil", new: "false",
		killers: []killer{{twophaseTests, "TestEpochExecutesTheCallsThatHaveAllTheirKeys"}},
	},
	{
		name: "commit a settled submission in an epoch", breaks: executesOnce,
		file: "internal/kv/commands/twophase/epoch_steps.go", in: "func runEpochCommit(", old: "i < len(first)", new: "i < len(first) && false",
		killers: []killer{lostSequencer},
	},
	{
		name: "store no receipts in an epoch", breaks: executesOnce,
		file: "internal/kv/commands/twophase/epoch_steps.go", in: "func runReceipts(", old: "keepReply(c, args[i], receipt.Buf)", new: "",
		killers: []killer{lostSequencer},
	},
	{
		name: "commit a withdrawn submission in an epoch", breaks: "a call that fails as not executed has no effect",
		file: "internal/kv/commands/twophase/epoch.go", in: "func (e *Epoch) Decide(", old: "isWithdrawn(n)", new: "isWithdrawn(n) && false",
		killers: []killer{{nodeTests, "TestCallThatRunsOutOfTimeBeforeItsCommitIsNotExecuted"}},
	},
	{
		name: "never yield to a parked write in an epoch", breaks: "a script does not starve behind writes that span partitions",
		file: "internal/kv/replication/leader/lockqueue/yield.go", in: "func (q *Queue) yieldOrProceed(", old: "!q.hasLockWaits()", new: "true",
		killers: []killer{{nodeTests, "TestOverlappingEpochsDoNotStarveAScript"}},
	},
	{
		name: "lock for an epoch behind a change of layout", breaks: "an acknowledged write can be read",
		file: "internal/kv/replication/leader/lockqueue/yield.go", in: "func meetsPartitionLock(",
		old: "command.IsPartitionLocked(st)", new: "false",
		killers: []killer{{"./internal/kv/replication/leader", "TestEpochGetsNoLockBehindAChangeOfLayout"}},
	},
	{
		name: "restore without a commit that has no keys in an epoch", breaks: "a point-in-time restore has all of a transaction or nothing",
		file: "internal/kv/recovery/backup/restore/txn_steps.go", in: "func (s *step) parse(", old: "len(args) < 4", new: "len(args) < 5",
		killers: []killer{{backupTests, "TestEpochIsRestoredEntirelyOrNotAtAll"}},
	},
}
