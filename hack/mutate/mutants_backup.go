package main

// backupMutants break what backups rest on.
var backupMutants = []mutant{
	{
		name: "write while a backup is cut", breaks: "a backup lacks nothing that was acknowledged before something began that it has",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.isHeld() {", new: "if r.isHeld() && false {",
		killers: []killer{{replicaTests, "."}, {simTests, "TestCutsAreOfOneMoment"}},
	},
	{
		name: "freeze too early", breaks: "what was under way when writes were stopped is in the frozen state",
		file: "internal/kv/replica/hold.go", in: "func (r *Replica) freeze(",
		old: "r.applied != r.log.LastIndex() || r.proposals.unsynced > 0 || ", new: "",
		killers: []killer{{replicaTests, "."}, {simTests, "TestCutsAreOfOneMoment"}},
	},
	{
		name: "go on without a proof", breaks: "no other leader has taken writes while a backup was cut",
		file: "internal/kv/replica/hold.go", in: "func (r *Replica) proveLead(",
		old: "r.alone != nil || ok", new: "r.alone != nil || true || ok",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "finish before all is uploaded", breaks: "a backup is whole or none",
		file: "internal/kv/backup/cut_upload.go", in: "func (cut *Cut) Upload(",
		old: "stored == len(cut.Partitions)", new: "stored > 0",
		killers: []killer{{"./internal/kv/rpc", "TestABackupIsWholeOrNone"}},
	},
}
