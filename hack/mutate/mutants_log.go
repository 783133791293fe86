package main

// logMutants break on-disk storage.
var logMutants = []mutant{
	{
		name: "skip the fsync", breaks: "an acknowledged write survives a power loss",
		file: "internal/kv/storage/wal/writer.go", in: "func (w *writer) sync(",
		old: "if err := w.seg.file.SyncData(); err != nil {", new: "if err := error(nil); err != nil {",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites"}},
	},
	{
		name: "acknowledge before the sync", breaks: "nothing is acknowledged before it is on stable storage",
		file: "internal/kv/storage/wal/writer.go", in: "func (w *writer) flush(",
		old: "\tif syncs {\n", new: `	for i := range w.batch {
		if done := w.batch[i].Done; done != nil {
			done()
			w.batch[i].Write = &Write{}
		}
	}
	if syncs {
`,
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestFailedWriteOrSyncIsFatal"}},
	},
	{
		name: "continue after a failed fsync", breaks: "a failed fsync is fatal, so a later one cannot acknowledge lost data",
		file: "internal/kv/storage/wal/writer.go", in: "func (w *writer) sync(",
		old: "return fmt.Errorf(\"sync %s: %w\", w.position(w.end), err)", new: `w.opts.Logger.Error("sync failed", "error", err)`,
		killers: []killer{{walTests, "TestFailedWriteOrSyncIsFatal"}},
	},
	{
		name: "rename a segment without syncing its directory", breaks: "the active segment exists after a crash",
		file: "internal/kv/storage/wal/writer.go", in: "func (w *writer) startSegment(",
		old: "if err := w.opts.FS.SyncDir(w.opts.Dir); err != nil {", new: "if err := error(nil); err != nil {",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestFailedDirectorySyncIsFatal"}},
	},
	{
		name: "defer the sync of a vote", breaks: "a node votes at most once per term, even with sync: Interval",
		file: "internal/kv/storage/wal/writer.go", in: "func (w *writer) wantsSync(",
		old: "return w.syncForced || ", new: "return ",
		killers: []killer{{walTests, "TestVoteIsSyncedDespiteInterval"}},
	},
	{
		name: "skip a record's CRC", breaks: "a flipped bit in the log is detected",
		file: "internal/kv/storage/wal/record.go", in: "func decodeRecord(",
		old: "if crc != crc32.Update(", new: "if false && crc != crc32.Update(",
		killers: []killer{{walTests, "TestCorruptionIsReportedOrHarmless|TestReplayRules|TestLastBatchCorruptedAtEveryOffset"}},
	},
	{
		name: "accept records of another segment", breaks: "recycled bytes and client data are never parsed as records",
		file: "internal/kv/storage/wal/header.go", in: "func seed(",
		old: "PutUint64(p[8:], segment)", new: "PutUint64(p[8:], 0*segment)",
		killers: []killer{{walTests, "TestRecordIsValidOnlyInItsOwnSegment"}},
	},
	{
		name: "replay without truncation", breaks: "an overwritten entry does not reappear",
		file: "internal/kv/storage/wal/group.go", in: "func (g *Group) appendReplayed(",
		old: "g.truncateFrom(index)", new: "if index <= g.last() {\n\t\treturn\n\t}",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestReplayRules"}},
	},
	{
		name: "keep a partial write", breaks: "a write is either complete or absent",
		file: "internal/kv/storage/wal/replay.go", in: "func (r *replay) dropIncomplete(",
		old: "if len(r.pending) == 0 {", new: "if r.flush(); len(r.pending) == 0 {",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestTruncatedTailDoesNotReappear|TestReplayRules"}},
	},
	{
		name: "drop the tombstone", breaks: "a removed replica does not reappear",
		file: "internal/kv/storage/wal/state.go", in: "func (r *replicaState) remove(",
		old: "max(r.tombstone, smallestAllowed)", new: "r.tombstone",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestReplayRules"}},
	},
	{
		name: "trust a log that ends before its commit index", breaks: "a replica that lost committed entries is quarantined",
		file: "internal/kv/storage/wal/quarantine.go", in: "func (r *replay) quarantineReason(",
		old: "if s.hard.Commit > g.last() {", new: "if false && s.hard.Commit > g.last() {",
		killers: []killer{{walTests, "TestReplayRules|TestLostRecords"}},
	},
	{
		name: "ignore missing records", breaks: "gaps in the record numbers reveal lost records",
		file: "internal/kv/storage/wal/replay.go", in: "func (r *replay) apply(",
		old: "n := rec.Sequence - s.sequence - 1; n != 0", new: "n := rec.Sequence - s.sequence - 1; n != 0 && false",
		killers: []killer{{walTests, "TestCorruptionIsReportedOrHarmless|TestLostRecords"}},
	},
	{
		name: "delete a needed segment", breaks: "entries stay in the log until a snapshot covers them",
		file: "internal/kv/storage/wal/file_manager.go", in: "func (m *fileManager) removeSegments(",
		old: "oldest = min(oldest, uint64(s))", new: "_ = s",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestCompactedSegmentsAreDeleted"}},
	},
	{
		name: "recycle a segment before its rename is durable", breaks: "the log survives a crash while a segment is recycled",
		file: "internal/kv/storage/wal/file_manager.go", in: "func (m *fileManager) recycleOrDelete(",
		old: "errors.Join(m.opts.FS.Rename(name, spare), m.opts.FS.SyncDir(m.opts.Dir))", new: "m.opts.FS.Rename(name, spare)",
		killers: []killer{{walTests, "TestCrashAtAnyPointKeepsAcknowledgedWrites|TestObsoleteSegmentsAreRecycled"}},
	},
	{
		name: "recycle a segment that is being read", breaks: "a reader of old entries can finish after they become obsolete",
		file: "internal/kv/storage/wal/file_manager.go", in: "func (m *fileManager) recycleOrDelete(",
		old: "!noReaders || ", new: "",
		killers: []killer{{walTests, "TestSegmentWithReaderIsNotRecycled"}},
	},
	{
		name: "read a snapshot without checksums", breaks: "a flipped bit in a snapshot is detected",
		file: "internal/kv/storage/wal/snapshot_file.go", in: "func (r *SnapshotReader) next(",
		old: " || binary.LittleEndian.Uint32(b) != blockCRC(r.number, b[:size])", new: "",
		killers: []killer{{walTests, "TestSnapshotFileCorruptionIsDetected"}},
	},
	{
		name: "accept any snapshot file", breaks: "a replica starts only from the snapshot that its log refers to",
		file: "internal/kv/storage/wal/snapshot_file.go", in: "func verifySnapshot(",
		old: "if r.off != ref.Size || r.crc.sum != ref.CRC {", new: "if false {",
		killers: []killer{{walTests, "TestBadSnapshotQuarantinesOnlyItsReplica"}},
	},
	{
		name: "rename a snapshot without syncing its directory", breaks: "a snapshot that the log refers to exists after a crash",
		file: "internal/kv/storage/wal/snapshot_file.go", in: "func (w *SnapshotWriter) Commit(",
		old: "if err := w.fs.SyncDir(w.dir); err != nil {", new: "if err := error(nil); err != nil {",
		killers: []killer{
			{
				walTests,
				"FuzzSnapshotFile|TestBadSnapshotQuarantinesOnlyItsReplica|TestCrashAtAnyPointKeepsAcknowledgedWrites|" +
					"TestSnapshotFileCorruptionIsDetected|TestSnapshotFileRoundTrip|TestOldSnapshotKeptUntilNewOneIsDurable|" +
					"TestSnapshotFileIsSyncedIncrementally|TestUnreferencedSnapshotFilesAreDeleted",
			},
		},
	},
	{
		name: "restore a state without its checksum", breaks: "a corrupt state is not served",
		file: "internal/kv/storage/store/restore.go", in: "func (in *snapshotReader) end(",
		old: "got != want {", new: "got != want && false {",
		killers: []killer{{storeTests, "TestRestoreRejectsCorruption"}},
	},
	{
		name: "omit deleted keys from a snapshot", breaks: "WATCH detects a deletion across a restart",
		file: "internal/kv/storage/store/restore.go", in: "func (in *snapshotReader) loadTombstones(",
		old: "s.tombstones[i] = version", new: "_ = version",
		killers: []killer{{storeTests, "TestSetSinceDetectsDeletedKey"}},
	},
}
