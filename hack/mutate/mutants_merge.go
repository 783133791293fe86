package main

// mergeKillers selects the tests that merge partitions under load.
var mergeKillers = []killer{{nodeTests, "TestMergeUnderLoad"}, {simTests, "TestPartitionsMerge"}}

// mergeMutants break partition merges.
var mergeMutants = []mutant{
	{
		name: "serve after a freeze", breaks: "at most one partition serves a key",
		file: "internal/kv/replication/replica/merge.go", in: "func (r *Replica) applyMerge(",
		old: "r.State().Freeze(r.shape.Slots)", new: "",
		killers: mergeKillers,
	},
	{
		name: "absorb a child twice", breaks: "a delayed copy does not replace the keys of a later child",
		file: "internal/kv/replication/replica/merge.go", in: "func (s *Shape) canAbsorb(",
		old: "child.Merge > s.Merge && ", new: "",
		killers: []killer{{nodeTests, "TestChildIsAbsorbedOnce"}},
	},
	{
		name: "continue a copy from a replaced entry", breaks: "the copy of a child has only entries that the child has",
		file: "internal/kv/replication/replica/merge.go", in: "func (r *Replica) BatchesAfter(",
		old: "have != term", new: "have == 0",
		killers: []killer{{nodeTests, "TestCopyDoesNotContinueFromAReplacedEntry"}},
	},
	{
		name: "do not sync a merge", breaks: "a merge that was announced survives a power loss",
		file: "internal/kv/replication/replica/durability.go", in: "func needsSync(",
		old: "command.IsMergeEntry(e.Data) || ", new: "",
		killers: []killer{{nodeTests, "TestMergeSurvivesPowerLossWithIntervalSync"}},
	},
	{
		name: "apply a step of a copy twice", breaks: "a repeated request does not change the copy of a child",
		file: "internal/kv/commands/command/copy_partition.go", in: "func runCopy(",
		old: "from == c.Store.Incoming.Status()", new: "from.Merge == c.Store.Incoming.Status().Merge",
		killers: []killer{{nodeTests, "TestCopyDoesNotContinueFromAReplacedEntry"}},
	},
	{
		name: "hide commit records after a freeze", breaks: "a frozen partition still resolves transactions",
		file: "internal/kv/commands/command/split.go", in: "func (c *Call) IsWrongPartition(",
		old: "return !c.Spec.IsForCommitRecords()", new: "return true",
		killers: []killer{{nodeTests, "TestFrozenChildResolvesTransactions"}},
	},
	{
		name: "lose commit records in a merge", breaks: "a committed transaction is finished after its primary has merged",
		file: "internal/kv/storage/store/merge.go", in: "func (s *Store) Absorb(",
		old: "s.metadata.put(CommitRecords, id, record)", new: "_, _ = id, record",
		killers: []killer{{storeTests, "TestMergeUndoesSplit"}},
	},
	{
		name: "lose idempotency records in a merge", breaks: "a retry after a merge is not executed again",
		file: "internal/kv/storage/store/merge.go", in: "func (s *Store) Absorb(",
		old: "s.requests.absorb(&child.requests)", new: "",
		killers: []killer{{storeTests, "TestMergeUndoesSplit"}},
	},
	{
		name: "continue a scan after a merge", breaks: "a scan returns every key, even if it moves to a partition that the scan has passed",
		file: "internal/kv/commands/command/cursor.go", in: "func UnstampCursor(",
		old: "n = 0", new: "",
		killers: []killer{{nodeTests, "TestScanMissesNoKeyAcrossMerge"}},
	},
	{
		name: "keep a parent's log after the child installs a snapshot", breaks: "a parent that missed a merge catches up",
		file: "internal/kv/replication/replica/snapshot.go", in: "func (r *Replica) install(",
		old: "r.host.SnapshotStored(r)", new: "",
		killers: []killer{{"./internal/kv/replication/replica", "TestInstalledSnapshotIsReportedAsStored"}},
	},
	{
		name: "recover through a merge of a shortened log", breaks: "a recovery point after a merge has whole transactions",
		file: "internal/kv/recovery/backup/restore/txn_resolve.go", in: "func (r *resolver) pass(",
		old: "r.cutMerges()", new: "",
		killers: []killer{{"./internal/kv/recovery/backup", "TestMergeDoesNotRestoreHalfATransaction"}},
	},
}
