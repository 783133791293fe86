package main

const backupTests = "./internal/kv/recovery/backup"

// backupMutants violate the invariants of backups.
var backupMutants = []mutant{
	{
		name:   "write during the backup pause",
		breaks: "a backup that contains a write also contains all writes acknowledged before it began",
		file:   "internal/kv/replication/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.writesPaused() {", new: "if r.writesPaused() && false {",
		killers: []killer{{replicaTests, "."}, {simTests, "TestClusterSnapshotsAreConsistent"}},
	},
	{
		name: "freeze the state too early", breaks: "the frozen state includes the writes that were in flight at the pause",
		file: "internal/kv/replication/replica/pause.go", in: "func (r *Replica) advancePause(",
		old: "r.applied != r.log.LastIndex() || r.proposals.unsynced > 0 || ", new: "",
		killers: []killer{{replicaTests, "."}, {simTests, "TestClusterSnapshotsAreConsistent"}},
	},
	{
		name: "resume writes without proving leadership", breaks: "no other leader accepts writes during the backup pause",
		file: "internal/kv/replication/replica/pause.go", in: "func (r *Replica) confirmLeadership(",
		old: "r.lease.isValid() || ", new: "true || ",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "finish a backup before its upload", breaks: "a backup exists only if it is complete",
		file: "internal/kv/recovery/backup/manager/snapshot_upload.go", in: "func (set *SnapshotSet) Upload(",
		old: "stored == len(set.Existing())", new: "stored > 0",
		killers: []killer{{backupTests + "/manager", "TestUploadWaitsForEveryPartition"}},
	},
	{
		name: "collect the layers of a complete backup", breaks: "deleting a backup leaves the others intact",
		file: "internal/kv/recovery/backup/layer.go", in: "func (m *Manifest) eachLayerObject(",
		old: "range p.Layers", new: "range p.Layers[max(len(p.Layers)-1, 0):]",
		killers: []killer{{backupTests, "TestLayersLiveAsLongAsTheirBackups"}},
	},
	{
		name: "collect the layers of a running backup", breaks: "the base of a running backup may be deleted",
		file: "internal/kv/recovery/backup/layer_collect.go", in: "func ClaimLayers(",
		old: "attempts[attemptOf(name)] = true", new: "",
		killers: []killer{{backupTests, "TestRunningBackupKeepsItsLayers"}},
	},
	{
		name: "collect layers after one listing", breaks: "a backup may start while layers are collected",
		file: "internal/kv/recovery/backup/layer_collect.go", in: "func CollectLayers(",
		old: "pass < 2", new: "pass < 1",
		killers: []killer{{backupTests, "TestCollectorSeesAClaimThatOvertakesItsListing"}},
	},
	{
		name: "build on a damaged layer", breaks: "the backup after a damaged one is intact",
		file: "internal/kv/recovery/backup/layer_catalog.go", in: "func ChooseBase(",
		old: ` && all[i].Damage == ""`, new: "",
		killers: []killer{{backupTests, "TestBackupDoesNotBuildOnADamagedLayer"}},
	},
	{
		name: "copy a piece of a layer from the wrong offset", breaks: "layers reproduce the snapshot",
		file: "internal/kv/recovery/backup/delta/patch.go", in: "func (p *patchWriter) copyRange(",
		old: " || offset > p.at && p.copied > 0", new: "",
		killers: []killer{{backupTests + "/delta", "TestPatchHasOnlyWhatChanged"}},
	},
	{
		name: "upload a layer in the order of the index", breaks: "a backup from a new leader uploads only what has changed",
		file: "internal/kv/node/backups/upload.go", in: "func (sn *Snapshots) UploadSnapshots(",
		old: "s.frozen.Sort()", new: "_ = s",
		killers: []killer{{"./internal/kv/node/tiering", "TestSecondBackupFromAnotherReplica"}},
	},
	{
		name: "look for duplicate keys in one range of hashes", breaks: "verification finds all damage with little memory",
		file: "internal/kv/recovery/backup/restore/verify_count.go", in: "func scanAndCount(",
		old: "owner == pass &&", new: "owner == pass && pass == 0 &&",
		killers: []killer{{backupTests + "/restore", "TestVerificationFindsADuplicateKeyWithAnyMemory"}},
	},
	{
		name: "forget a child partition in a swap", breaks: "a replay has the same result with little memory",
		file: "internal/kv/storage/store/split.go", in: "func (s *Store) Split(",
		old: "s.swap.Add(t)", new: "",
		killers: []killer{{backupTests + "/restore", "TestReplayInASwapHasTheSameResult"}},
	},
}
