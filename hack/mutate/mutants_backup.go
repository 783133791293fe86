package main

// backupMutants violate the invariants of backups.
var backupMutants = []mutant{
	{
		name:   "write during the backup pause",
		breaks: "a backup that contains a write also contains all writes acknowledged before it began",
		file:   "internal/kv/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.isHeld() {", new: "if r.isHeld() && false {",
		killers: []killer{{replicaTests, "."}, {simTests, "TestCutsAreOfOneMoment"}},
	},
	{
		name: "freeze the state too early", breaks: "the frozen state includes the writes that were in flight at the pause",
		file: "internal/kv/replica/hold.go", in: "func (r *Replica) freeze(",
		old: "r.applied != r.log.LastIndex() || r.proposals.unsynced > 0 || ", new: "",
		killers: []killer{{replicaTests, "."}, {simTests, "TestCutsAreOfOneMoment"}},
	},
	{
		name: "resume writes without proving leadership", breaks: "no other leader accepts writes during the backup pause",
		file: "internal/kv/replica/hold.go", in: "func (r *Replica) proveLead(",
		old: "r.alone != nil || ok", new: "r.alone != nil || true || ok",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "finish a backup before its upload", breaks: "a backup exists only if it is complete",
		file: "internal/kv/backup/cut_upload.go", in: "func (cut *Cut) Upload(",
		old: "stored == len(cut.Partitions)", new: "stored > 0",
		killers: []killer{{"./internal/kv/rpc", "TestABackupIsWholeOrNone"}},
	},
}
