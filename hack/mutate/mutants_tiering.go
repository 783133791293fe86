package main

const valuesTests, tieringTests = "./internal/kv/storage/valuefile", "./internal/kv/node/tiering"

// tieringMutants break the handling of cold values.
var tieringMutants = []mutant{
	{
		name: "do not sync a value file", breaks: "a cold value survives a power loss",
		file: "internal/kv/storage/valuefile/writer.go", in: "func (w *Writer) append(",
		old: "w.current.SyncData()", new: "nil",
		killers: []killer{{valuesTests, "TestAppendedValuesSurviveAPowerLoss"}},
	},
	{
		name: "skip the checksum of a cold value", breaks: "a corrupt value is never served",
		file: "internal/kv/storage/valuefile/read.go", in: "func (d *Dir) readSpan(",
		old: "Checksum(buf[from:to]) != r.CRC", new: "false",
		killers: []killer{{valuesTests, "TestDamageNamesTheFile"}},
	},
	{
		name: "drop a value file that was added during a snapshot", breaks: "a file with live values is never deleted",
		file: "internal/kv/storage/store/snapshot_local.go", in: "func (f *frozenTier) release(",
		old: "u.addedAt <= f.clock && ", new: "",
		killers: []killer{{storeTests, "TestFilesAreDroppedOnlyAfterASnapshotWithoutThem"}},
	},
	{
		name: "truncate the log of a cold partition during its merge", breaks: "a merge completes under load",
		file: "internal/kv/node/merges/sender.go", in: "func (s *sender) advance(",
		old: "KeepLogForMerge(number != 0)", new: "KeepLogForMerge(false)",
		killers: []killer{{simTests, "TestTieringMergesPartitionsUnderLoad"}},
	},
	{
		name: "spill a value that has changed", breaks: "spilling loses no write",
		file: "internal/kv/storage/store/transfer.go", in: "func (ti *Tiering) replaceResident(",
		old: " && bytes.Equal(r.storedValue(), stored)", new: "",
		killers: []killer{{storeTests, "TestTransfersSkipValuesThatChange"}},
	},
	{
		name: "keep the cold values of a move in memory", breaks: "a cold replica arrives cold",
		file: "internal/kv/replication/replica/snapshot_receiver.go", in: "func (sr *snapshotReceiver) receiveSpilling(",
		old: "in.header.Cold", new: "false",
		killers: []killer{{"./internal/kv/node/tiering", "TestMovedValuesStayColdOnBothSides"}},
	},
	{
		name: "keep the metadata of an entry that missed", breaks: "an entry takes effect once",
		file: "internal/kv/storage/store/attempt.go", in: "func (s *Store) EndAttempt(",
		old: "slices.Backward(a.metadata)", new: "slices.Backward(a.metadata[:0])",
		killers: []killer{{storeTests, "TestAttemptThatMissesIsUndoneEntirely"}},
	},
	{
		name: "leave no space for the cleaner in --tiering-limit", breaks: "the value files stay within their limit",
		file: "internal/kv/node/tiering/service.go", in: "func (s *Service) updateLimit(",
		old: "-reserve-reservedFiles*batchBytes", new: "",
		killers: []killer{{tieringTests, "TestCleanerStaysWithinTheTieringLimit"}},
	},
	{
		name: "reuse the number of a missing value file", breaks: "putting a file back overwrites no other",
		file: "internal/kv/storage/valuefile/numbers.go", in: "func (n *numbers) load(",
		old: "n.skipTo(binary.LittleEndian.Uint32(b[:]))", new: "",
		killers: []killer{{valuesTests, "TestNumberOfAMissingFileIsNotUsedAgain"}},
	},
	{
		name: "load a snapshot into memory when the files are full", breaks: "a follower stays within its memory",
		file: "internal/kv/node/tiering/load.go", in: "func (s *Service) CheckSpace(",
		old: "m.Limit > 0 &&", new: "false &&",
		killers: []killer{{tieringTests, "TestReplicaWithoutSpaceForASnapshotAsksToBeRebuilt"}},
	},
	{
		name: "load a snapshot into memory with tiering off", breaks: "a node survives switching tiering off",
		file: "internal/kv/node/tiering/load.go", in: "func (s *Service) Load(",
		old: "m.Limit > 0 &&", new: "s.config.Enabled &&",
		killers: []killer{{tieringTests, "TestSnapshotFitsAfterTieringIsSwitchedOff"}},
	},
	{
		name: "count shared leaves as live once for each copy", breaks: "the space of dead values is freed",
		file: "internal/kv/node/tiering/cleaner.go", in: "func (c *cleaner) liveBytes(",
		old: "live+data-excess", new: "live+data",
		killers: []killer{{tieringTests, "TestCopiesThatShareFilesDoNotHideDeadValues"}},
	},
	{
		name: "serve a stream read from an attempt that has missed", breaks: "cold values change no reply",
		file: "internal/kv/node/blocking/longpoll_streams.go", in: "func (svc *Service) readTail(",
		old: "ctx.Store.Tiering.Missed() ||", new: "",
		killers: []killer{{tieringTests, "TestBlockedStreamReadGetsARemovedEntryDespiteColdValues"}},
	},
	{
		name: "serve no stream reads while values are cold", breaks: "cold values change no reply",
		file: "internal/kv/replication/state/machine.go", in: "func (m *Machine) Apply(",
		old: "e.OnAppended != nil", new: "e.OnAppended != nil && !st.Tiering.HasCold()",
		killers: []killer{{tieringTests, "TestBlockedStreamReadGetsARemovedEntryDespiteColdValues"}},
	},
	{
		name: "reply to a stream read before its entry is applied", breaks: "reads are linearizable",
		file: "internal/kv/node/blocking/longpoll_streams.go", in: "func (svc *Service) resume(",
		old: "&& r.State().Revision() >= req.Call.ReadAt.Revision", new: "",
		killers: []killer{{tieringTests, "TestBlockedStreamReadDoesNotSeeAnEntryThatWaitsForColdValues"}},
	},
}
