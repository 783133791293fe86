package main

// backupMutants violate the invariants of backups.
var backupMutants = []mutant{
	{
		name:   "write during the backup pause",
		breaks: "a backup that contains a write also contains all writes acknowledged before it began",
		file:   "internal/kv/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.writesPaused() {", new: "if r.writesPaused() && false {",
		killers: []killer{{replicaTests, "."}, {simTests, "TestClusterSnapshotsAreConsistent"}},
	},
	{
		name: "freeze the state too early", breaks: "the frozen state includes the writes that were in flight at the pause",
		file: "internal/kv/replica/pause.go", in: "func (r *Replica) advancePause(",
		old: "r.applied != r.log.LastIndex() || r.proposals.unsynced > 0 || ", new: "",
		killers: []killer{{replicaTests, "."}, {simTests, "TestClusterSnapshotsAreConsistent"}},
	},
	{
		name: "resume writes without proving leadership", breaks: "no other leader accepts writes during the backup pause",
		file: "internal/kv/replica/pause.go", in: "func (r *Replica) confirmLeadership(",
		old: "r.fastPath != nil || ok", new: "r.fastPath != nil || true || ok",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "finish a backup before its upload", breaks: "a backup exists only if it is complete",
		file: "internal/kv/backup/snapshot_upload.go", in: "func (set *SnapshotSet) Upload(",
		old: "stored == len(set.Partitions)", new: "stored > 0",
		killers: []killer{{"./internal/kv/httpapi", "TestBackupIsCompleteOrAbsent"}},
	},
}
