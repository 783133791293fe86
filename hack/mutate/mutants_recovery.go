package main

const certificateTests = "./internal/certificate"

// recoveryMutants remove restrictions on a replica whose log tail is unverified or whose binary is too old.
var recoveryMutants = []mutant{
	{
		name: "ignore a truncated log", breaks: "a replica with a truncated log verifies it",
		file: "internal/kv/replication/replica/replica.go", in: "func New(",
		old: "recovered != nil && recovered.TailUnverified", new: "recovered != nil && recovered.TailUnverified && false",
		killers: []killer{
			{replicaTests, "TestNoVotesWithoutRecoveryTarget|TestTailRecoverySkipsLostReplicas|TestLeaderlessTailRecoveryNeedsTwoRounds"},
		},
	},
	{
		name: "ignore a zeroed last batch", breaks: "a replica detects that it may have lost its last entries",
		file: "internal/kv/storage/wal/scan.go", in: "func (s *segmentScan) tornBytes(",
		old: "s.header.status == statusOpen", new: "s.header.status == statusOpen && end < 0",
		killers: []killer{{walTests, "TestZeroedLastBatchIsDetected|TestUnverifiedTailPersistsUntilVerified|TestVerifiedTailSurvivesRestart"}},
	},
	{
		name: "vote with an unverified log", breaks: "an unverified replica does not vote until it knows the recovery target",
		file: "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) withholdsVote(",
		old: "return !tr.hasTarget || ", new: "return tr.hasTarget && ",
		killers: []killer{{replicaTests, "TestNoVotesWithoutRecoveryTarget"}},
	},
	{
		name:   "vote below the recovery target",
		breaks: "an unverified replica votes only for candidates with every entry that it may have acknowledged",
		file:   "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) withholdsVote(",
		old: " || !position{m.GetLogTerm(), m.GetIndex()}.atLeast(tr.target)", new: "",
		killers: []killer{{replicaTests, "TestLeaderLogSetsRecoveryTarget"}},
	},
	{
		name: "campaign with an unverified log", breaks: "an unverified replica does not start an election",
		file: "internal/kv/replication/replica/unsupported.go", in: "func (r *Replica) cannotCampaign(",
		old: " || r.recovery.active.Load()", new: "",
		killers: []killer{{replicaTests, "TestNoVotesWithoutRecoveryTarget"}},
	},
	{
		name: "trust a leader of an earlier term", breaks: "a deposed leader cannot set the recovery target",
		file: "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) handleResponse(",
		old: "if m.GetTerm() >= tr.rn.BasicStatus().GetTerm() {", new: "if true {",
		killers: []killer{{replicaTests, "TestTailRecoveryIgnoresStaleLeader"}},
	},
	{
		name:   "poll the voters only once",
		breaks: "without a leader, all voters respond twice, since their logs may grow after the first response",
		file:   "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) maybeFinishQueryRound(",
		old: "if tr.rounds == 1 && ", new: "if tr.rounds == 0 && ",
		killers: []killer{{replicaTests, "TestLeaderlessTailRecoveryNeedsTwoRounds"}},
	},
	{
		name: "skip an unreachable voter", breaks: "without a leader, the recovery target requires responses from all voters",
		file: "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) maybeFinishQueryRound(",
		old: "case !known && !tr.host.Lost(v.Node):", new: "case !known && false:",
		killers: []killer{{replicaTests, "TestTailRecoverySkipsLostReplicas|TestLeaderlessTailRecoveryNeedsTwoRounds"}},
	},
	{
		name: "accept a response to an earlier poll", breaks: "a response counts only for the request that it belongs to",
		file: "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) handleResponse(",
		old: " || a.Nonce != tr.nonce", new: "",
		killers: []killer{{replicaTests, "TestTailRecoveryIgnoresStaleNonce"}},
	},
	{
		name:   "end log verification too early",
		breaks: "verification ends only when the replica has every entry that it may have acknowledged",
		file:   "internal/kv/replication/replica/tail_recovery.go", in: "func (tr *tailRecovery) maybeEnd(",
		old: "tr.hasTarget && tr.durable.atLeast(tr.target)", new: "tr.hasTarget",
		killers: []killer{{replicaTests, "TestLeaderLogSetsRecoveryTarget"}},
	},
	{
		name: "quarantine a log in a newer format", breaks: "a replica that needs a newer version is intact and is not replaced",
		file: "internal/kv/replication/replica/unsupported.go", in: "func isUnsupported(",
		old: "return errors.Is(err, command.ErrNotApplicable)", new: "return false && errors.Is(err, command.ErrNotApplicable)",
		killers: []killer{{replicaTests, "TestUnsupportedEntryStallsReplica"}},
	},
	{
		name: "skip an entry in a newer format", breaks: "a replica applies nothing after an entry that it cannot execute",
		file: "internal/kv/replication/replica/apply.go", in: "func (r *Replica) apply(",
		old:     "if isUnsupported(err) {\n\t\t\t\t\t\tr.stallOnUnsupported(err)\n",
		new:     "if isUnsupported(err) {\n\t\t\t\t\t\tr.applied = e.GetIndex()\n\t\t\t\t\t\tcontinue\n",
		killers: []killer{{replicaTests, "TestUnsupportedEntryStallsReplica"}},
	},
	{
		name: "lead with an outdated version", breaks: "a replica that cannot execute its log does not lead",
		file: "internal/kv/replication/replica/unsupported.go", in: "func (r *Replica) stallOnUnsupported(",
		old: "if len(r.config.Voters) > 1 {", new: "if false {",
		killers: []killer{{replicaTests, "TestLeaderStepsDownOnUnsupportedEntry"}},
	},
	{
		name: "replace a replica that needs a newer version", breaks: "the coordinator keeps such a replica and does not make it leader",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) outdated(",
		old: ` && reported.Unsupported != ""`, new: ` && false`,
		killers: []killer{{coordinatorTests, "TestReplicaAwaitingUpgradeIsKept"}},
	},
	{
		name:   "read before committing in the current term",
		breaks: "after a restart, a single voter serves nothing older than it has acknowledged",
		file:   "internal/kv/replication/replica/read.go", in: "func (r *Replica) startReads(",
		old: "r.isServing()", new: "r.leading",
		killers: []killer{{replicaTests, "TestSingleVoterHasNoStaleReadsAfterRestart"}, fixedSeedSimulation},
	},
	{
		name: "record an outdated compaction", breaks: "the log continues where its snapshot ends",
		file: "internal/kv/replication/replica/compaction.go", in: "func (r *Replica) compacted(",
		old: "newest != nil && newest.Index > ref.Index", new: "newest == nil",
		killers: []killer{{replicaTests, "TestReceivedSnapshotSupersedesCompaction"}, fixedSeedSimulation},
	},
	{
		name: "reuse the name of a received snapshot", breaks: "deleting an obsolete snapshot does not delete another snapshot's file",
		file: "internal/kv/replication/replica/snapshot_files.go", in: "func (s *snapshotFiles) uniqueNumber(",
		old: "uint64(s.clock.WallMillis())<<8 + s.named.Add(1)", new: "s.named.Add(1)",
		killers: []killer{{replicaTests, "TestDuplicateSnapshotKeepsInstalledFile"}, fixedSeedSimulation},
	},
	{
		name: "accept the largest replica ID", breaks: "every replica ID has a successor for its tombstone",
		file: "internal/kv/node/admin.go", in: "func (n *Node) CreateReplica(",
		old: " || req.ID > cluster.MaxReplicaID", new: "",
		killers: []killer{{nodeTests, "TestMaxReplicaIDIsRejected"}},
	},
}
