package main

// replicaMutants break the replication logic outside the Raft library.
var replicaMutants = []mutant{
	{
		name: "acknowledge before the commit", breaks: "a write is acknowledged only when a majority has it",
		file: "internal/kv/replication/replica/propose.go", in: "func (r *Replica) proposeOrReturn(",
		old:     "&proposal{term: r.raftTerm, calls: calls, scripts: scripts}",
		new:     "&proposal{term: r.raftTerm, scripts: scripts}\n\tr.finishAll(calls, Done)",
		killers: []killer{{replicaTests, "."}, {nodeTests, "TestAnyNodeServesAnyKey"}},
	},
	{
		name: "send before the sync", breaks: "a Raft message is sent only after the state that it reports is on stable storage",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) persist(",
		old: "\tresponses := m.GetResponses()\n", new: `	var responses []*raftpb.Message
	for _, resp := range m.GetResponses() {
		if resp.GetTo() == r.id {
			responses = append(responses, resp)
		} else {
			r.send(resp)
		}
	}
`,
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "do not sync a membership change", breaks: "a committed membership change survives a power loss",
		file: "internal/kv/replication/replica/durability.go", in: "func needsSync(",
		old: "e.Kind != uint8(raftpb.EntryNormal)", new: "e.Kind == uint8(raftpb.EntryConfChange)",
		killers: []killer{{replicaTests, "TestEntriesThatSurviveAPowerLossWithIntervalSync"}},
	},
	{
		name: "do not sync a split", breaks: "a committed split survives a power loss",
		file: "internal/kv/replication/replica/durability.go", in: "func needsSync(",
		old: "command.IsSplitEntry(e.Data) || ", new: "",
		killers: []killer{{replicaTests, "TestEntriesThatSurviveAPowerLossWithIntervalSync"}},
	},
	{
		name: "vote without syncing", breaks: "a vote is on stable storage before it is sent",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) persist(",
		old: "w.NoSync = len(responses) == 0 && install == nil", new: "w.NoSync = len(w.Entries) == 0 && install == nil",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "skip the sync of a single replica", breaks: "a single replica acknowledges a write only when it is on stable storage",
		file: "internal/kv/replication/replica/single_voter.go", in: "func (f *fastPath) append(",
		old: "r.host.Write(&f.write)", new: "f.write.NoSync = true\n\tr.host.Write(&f.write)",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name:   "keep bypassing Raft in a later term",
		breaks: "entries that a single replica wrote without Raft are in its log when other replicas need them",
		file:   "internal/kv/replication/replica/drive.go", in: "func (r *Replica) step(",
		old: "m.GetTerm() > r.raftTerm", new: "m.GetTerm() > r.raftTerm+1000",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "keep bypassing Raft with a learner", breaks: "a learner receives every write",
		file: "internal/kv/replication/replica/single_voter.go", in: "func (r *Replica) canUseFastPath(",
		old: " && len(c.Learners) == 0", new: "",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "apply twice after a snapshot", breaks: "an entry is executed once",
		file: "internal/kv/replication/replica/replica.go", in: "func New(",
		old: "r.applied, r.appliedTerm, r.reported = s.Index, s.Term", new: "r.applied, r.appliedTerm, r.reported = max(s.Index, 2)-1, s.Term",
		killers: []killer{
			{replicaTests, "."}, {nodeTests, "TestCatchUpAndRestartAfterCompaction|TestVolumesOfAllVersionsAreServed"}, fixedSeedSimulation,
		},
	},
	{
		name: "return another request's reply", breaks: "a client receives the reply to its own command",
		file: "internal/kv/replication/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "p != nil && p.term == e.GetTerm()", new: "p != nil",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "expire by the replica's own clock", breaks: "all replicas execute a command with the same result",
		file: "internal/kv/replication/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "r.time.observe(b.Now)", new: "entry.Batch.Now = r.time.now(); r.time.observe(b.Now)",
		killers: []killer{{replicaTests, "."}, {nodeTests, "Expir|Clock"}},
	},
	{
		name: "revive an expired key", breaks: "an expired key stays expired under a leader whose clock is behind",
		file: "internal/kv/replication/replica/log_time.go", in: "func (t *logTime) clamp(",
		old: "max(wallMillis, t.latest.Load())", new: "wallMillis",
		killers: []killer{{replicaTests, "."}, {nodeTests, "Expir|Clock"}},
	},
	{
		name: "trust every clock", breaks: "one wrong clock dates no entry",
		file: "internal/kv/replication/replica/log_time.go", in: "func (t *logTime) correct(",
		old: "t.keeper == nil", new: "true",
		killers: []killer{{"./internal/kv/node/walltime", "StepOfTheLeadersClock"}},
	},
	{
		name: "keep the time after a reset", breaks: "keys expire again after a reset of the time",
		file: "internal/kv/replication/state/machine.go", in: "func (m *Machine) Apply(",
		old: "ctx.ResetTo != 0 && e.Time != nil", new: "false",
		killers: []killer{{"./internal/kv/node/walltime", "ResetLetsKeysExpire"}},
	},
	{
		name: "omit the timestamp from a snapshot", breaks: "an expired key stays expired on a replica that starts from a snapshot",
		file: "internal/kv/replication/replica/snapshot.go", in: "func (r *Replica) snapshotMeta(",
		old: ", Newest: r.time.latest.Load()", new: "",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "timestamp entries by the local clock only", breaks: "timestamps in a partition's log never decrease",
		file: "internal/kv/replication/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.appliedTerm != r.raftTerm {", new: "if len(p.pending) > 0 && r.appliedTerm != r.raftTerm {",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name:   "follow a group that lost committed entries",
		breaks: "a leader never counts an entry as replicated on a replica that lacks it",
		file:   "internal/kv/replication/replica/divergence.go", in: "func (c committedLog) check(",
		old: "case err != nil || have == term:", new: "default:",
		killers: []killer{{simTests, "TestPowerLossOfAllNodesWithSyncIntervalLosesOnlyLogTail"}},
	},
	{
		name: "retry a command that may be committed", breaks: "a command with an unknown outcome is not retried",
		file: "internal/kv/replication/replica/outcome.go", in: "func (r *Replica) expireCalls(",
		old: "r.finish(req, Unknown)", new: "r.finish(req, NotExecuted)",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "retry proposals of the current term", breaks: "only commands that were not executed are retried",
		file: "internal/kv/replication/replica/outcome.go", in: "func (r *Replica) failSupersededProposals(",
		old: "p.term < term", new: "p.term <= term",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "retry a command that a snapshot may contain", breaks: "only commands that were not executed are retried",
		file: "internal/kv/replication/replica/snapshot.go", in: "func (r *Replica) install(",
		old: "r.abandonProposalsInSnapshot(h.Term)", new: "r.failSupersededProposals(h.Term)",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "skip the second lease check", breaks: "a leader that is paused during a read does not return stale data",
		file: "internal/kv/replication/replica/read.go", in: "func (r *Replica) TryRead(",
		old: "|| !r.lease.stillValid(check, monotonic, wall) {", new: "|| !r.lease.stillValid(check, monotonic, wall) && false {",
		killers: []killer{{simTests, "TestLeaderPausedDuringReadServesNoStaleData"}},
	},
	{
		name: "read from an empty replica", breaks: "with reads: Any, a replica that has no data yet does not serve reads",
		file: "internal/kv/replication/replica/status.go", in: "func (r *Replica) publish(",
		old: "r.running() && r.config.Index != 0 && ", new: "r.running() && ",
		killers: []killer{{simTests, "TestStaleReadsSeeLogPrefix"}},
	},
	{
		name: "read a state that a snapshot has replaced", breaks: "with reads: Any, no replica stays stale forever",
		file: "internal/kv/replication/replica/replica.go",
		old:  "*state.Store { return r.store.Load() }", new: `*state.Store {
	first, _ := firstStates.LoadOrStore(r, r.store.Load())
	return first.(*state.Store)
}

var firstStates sync.Map`,
		killers: []killer{{simTests, "TestStaleReadsSeeLogPrefix"}},
	},
	{
		name: "grant a lease without a quorum", breaks: "a lease requires a majority",
		file: "internal/kv/replication/replica/lease.go", in: "func (l *lease) quorumAck(",
		old: "ackTimes[(len(ackTimes)-1)/2]", new: "ackTimes[len(ackTimes)-1]",
		killers: []killer{
			{
				replicaTests,
				"TestLeaseEndsDuringSuspend|TestJointLeaseNeedsBothQuorums|TestLeaseNeedsQuorumAndExpiresBeforeVotes|" +
					"TestLeaseCountsFromSendTimeInCurrentTerm|TestTwoVoterLeaseNeedsBothVoters",
			},
		},
	},
	{
		name:   "ignore the joint quorum for a lease",
		breaks: "during a membership change, a lease requires a majority of both configurations",
		file:   "internal/kv/replication/replica/lease.go", in: "func (l *lease) renew(",
		old: "if l.config.Joint() {", new: "if false {",
		killers: []killer{{replicaTests, "TestJointLeaseNeedsBothQuorums"}},
	},
	{
		name: "vote during a lease", breaks: "a voter does not help to replace a leader whose lease depends on it",
		file: "internal/kv/replication/replica/voter.go", in: "func (v *voter) mayVote(",
		old: "v.ticks-v.lastContact < v.leaseTicks", new: "v.ticks-v.lastContact+1 < v.leaseTicks",
		killers: []killer{{replicaTests, "TestVoterWithholdsVoteOnlyDuringLease"}},
	},
	{
		name:   "shorten the lease of an older version",
		breaks: "a voter honors the lease duration that a leader of an older version assumes",
		file:   "internal/kv/replication/replica/voter.go", in: "func (v *voter) grantedLeaseTicks(",
		old: "v.leaderLease == 0 || v.heartbeatTerm != term", new: "v.heartbeatTerm != term",
		killers: []killer{{replicaTests, "TestOlderLeaderGetsFullElectionTimeout"}},
	},
	{
		name:   "join the election against a live leader",
		breaks: "a replica that loses its connection to a live leader does not replace that leader",
		file:   "internal/kv/replication/replica/voter.go", in: "func (v *voter) mayVote(",
		old: "v.raftRole == raft.StateLeader", new: "v.raftRole == raft.StateLeader && false",
		killers: []killer{{replicaTests, "TestLeaderIgnoresVoteRequests"}},
	},
	{
		name:   "ignore vote requests after removal",
		breaks: "a removed replica still votes for candidates that have not learned of the removal",
		file:   "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Step(",
		old: "|| r.halted {", new: "|| r.halted || r.state == cluster.ReplicaRemoved {",
		killers: []killer{{replicaTests, "TestRemovedReplicaParticipatesUntilDeleted"}},
	},
	{
		name: "resend entries for every response", breaks: "a voter that was busy receives its missing entries once",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Step(",
		old: "slices.Contains(r.answered, from)", new: "slices.Contains(r.answered, from) && false",
		killers: []killer{{replicaTests, "TestHeartbeatResponsesAreCoalesced"}},
	},
	{
		name: "replay the log without yielding", breaks: "a starting replica does not starve the other replicas",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Flush(",
		old: "r.compact.bytes-before >= maxApplyBytes", new: "r.compact.bytes-before >= maxApplyBytes && false",
		killers: []killer{{replicaTests, "TestReplayYieldsBetweenRounds"}},
	},
	{
		name: "omit the drift margin of a lease", breaks: "a lease expires before the voters' clocks allow another election",
		file: "internal/kv/replication/replica/lease.go", in: "func (l *lease) renew(",
		old: "base + duration - duration/driftDivisor", new: "base + duration",
		killers: []killer{
			{
				replicaTests,
				"TestLeaseEndsDuringSuspend|TestJointLeaseNeedsBothQuorums|TestLeaseNeedsQuorumAndExpiresBeforeVotes|" +
					"TestLeaseCountsFromSendTimeInCurrentTerm",
			},
		},
	},
	{
		name: "start a lease at the response", breaks: "a lease starts when the heartbeat was sent",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.lease.acknowledge(raftMsg.GetFrom(), m.Echo)", new: "r.lease.acknowledge(raftMsg.GetFrom(), r.clock.Monotonic())",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "skip the term check of a lease", breaks: "responses from an earlier term do not grant a lease",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.leading && raftMsg.GetTerm() == r.raftTerm && m.Echo != 0", new: "r.leading && m.Echo != 0",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name:   "take a lease before committing in the current term",
		breaks: "a new leader applies all acknowledged writes before it serves reads",
		file:   "internal/kv/replication/replica/lease.go", in: "func (l *lease) renew(",
		old: "l.isServing()", new: "l.leading",
		killers: []killer{{replicaTests, "TestNoLeaseBefore"}},
	},
	{
		name:   "take a lease after a leadership transfer",
		breaks: "a leader that has told another replica to campaign serves no more lease reads",
		file:   "internal/kv/replication/replica/drive.go", in: "func (r *Replica) deliver(",
		old: "r.lease.relinquish()", new: "r.lease.revoke()",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "vote immediately after a restart", breaks: "a restarted voter does not vote while its previous leader may hold a lease",
		file: "internal/kv/replication/replica/replica.go", in: "func New(",
		old: "if !fresh {", new: "if false && !fresh {",
		killers: []killer{{replicaTests, "."}, fixedSeedSimulation},
	},
	{
		name: "ignore the loss of acknowledged entries", breaks: "a replica that lost acknowledged entries does not vote",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Step(",
		old: "raftMsg.GetCommit() > last {", new: "raftMsg.GetCommit() > last && false {",
		killers: []killer{{nodeTests, "TestReplicaThatLostAckedEntriesIsQuarantined"}},
	},
	{
		name: "reuse a replica ID", breaks: "a replica ID is never used twice",
		file: "internal/kv/replication/replica/config.go", in: "func confChange(",
		old: "if l.ID < next || ", new: "if ",
		killers: []killer{{replicaTests, "TestConfChangeValidation|TestRejectedChangeKeepsFastPath"}},
	},
	{
		name: "forget the used replica IDs", breaks: "a replica ID is not reused after its replica is removed",
		file: "internal/kv/replication/replica/config.go", in: "func configOf(",
		old: "c.NextReplicaID = max(c.NextReplicaID, r.ID+1)", new: "_ = r",
		killers: []killer{{replicaTests, "TestAddingReplicaAdvancesNextID"}},
	},
	{
		name: "apply a change to the wrong configuration", breaks: "two coordinators cannot change a group concurrently",
		file: "internal/kv/replication/replica/config.go", in: "func checkCommittedChange(",
		old: "if ctx.Expected != c.Index || c.Joint() {", new: "if false {",
		killers: []killer{{replicaTests, "TestStaleCommittedChangeIsRejected"}},
	},
	{
		name: "keep a lease across a suspend", breaks: "a leader whose machine was suspended does not return stale data",
		file: "internal/kv/replication/replica/lease.go", in: "func (l *lease) clockJumped(",
		old: "drift.Abs() > clockJumpTolerance", new: "drift.Abs() > time.Hour",
		killers: []killer{{replicaTests, "TestLeaseEndsDuringSuspend"}, {simTests, "TestLeaderPausedDuringReadServesNoStaleData"}},
	},
	{
		name: "renew a lease from heartbeats before a suspend", breaks: "after a suspend, a lease depends only on newer heartbeats",
		file: "internal/kv/replication/replica/lease.go", in: "func (l *lease) acknowledge(",
		old: " && sentAt > l.awakeSince", new: "",
		killers: []killer{{replicaTests, "TestLeaseEndsDuringSuspend"}},
	},
	{
		name:   "underestimate a write's age after a suspend",
		breaks: "a resent write is executed once, even if its node was suspended and its clock was set",
		file:   "internal/kv/replication/replica/forwarding.go", in: "func ageOf(",
		old: "return -distantPast", new: "return max(monotonic, wall)",
		killers: []killer{{replicaTests, "TestWriteAgeIncludesSuspension"}},
	},
	{
		name: "skip message validation", breaks: "no message from a peer crashes the process",
		file: "internal/kv/replication/replica/validate.go", in: "func (v *validator) dropIfInvalid(",
		old: "if why == nil {", new: "if why == nil || true {",
		killers: []killer{{replicaTests, "TestRandomMessagesDoNotPanic"}},
	},
	{
		name: "accept a commit index for truncated entries", breaks: "no message from a peer crashes the process",
		file: "internal/kv/replication/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.truncatedTo != 0 && raftMsg.GetCommit() > r.truncatedTo", new: "r.truncatedTo != 0 && raftMsg.GetCommit() == 0",
		killers: []killer{{replicaTests, "TestCommitIsClampedDuringTruncation"}},
	},
	{
		name: "propose an invalid configuration", breaks: "no membership request crashes the group's processes",
		file: "internal/kv/replication/replica/config.go", in: "func confChange(",
		old: "if err := checkChange(c, cc); err != nil {", new: "if err := checkChange(c, cc); err != nil && next == 0 {",
		killers: []killer{{replicaTests, "TestConfChangeValidation|TestRejectedChangeKeepsFastPath"}},
	},
	{
		name: "never retry ReadIndex", breaks: "a read completes even if its ReadIndex request was lost",
		file: "internal/kv/replication/replica/membership.go", in: "func (r *Replica) applyConfChange(",
		old: "r.reads.requestReadIndex()", new: "",
		killers: []killer{{replicaTests, "TestLostReadIndexRequestIsRetried"}},
	},
	{
		name:   "apply the connection limit to members",
		breaks: "a node accepts connections from all members, regardless of other connections",
		file:   "internal/kv/replication/transport/in_stream.go", in: "func (t *Transport) admitInbound(",
		old: "!known && t.unknownInboundLocked()", new: "(!known || true) && t.unknownInboundLocked()",
		killers: []killer{{"./internal/kv/replication/transport", "TestLargestClusterCanConnect"}},
	},
	{
		name: "skip retry deduplication", breaks: "a write that is resent after its leader failed is executed once",
		file: "internal/kv/replication/leader/dedup/dedup.go", in: "func (f *Filter) Deduplicate(",
		old: "f.cache.find(s.ID)", new: "cachedReply{}, false",
		killers: []killer{{"./internal/kv/replication/leader/dedup", "TestRetriedWriteExecutesOnce"}},
	},
	{
		name: "execute a write meant for another term", breaks: "a resent write is not duplicated when its first attempt arrives late",
		file: "internal/kv/replication/replica/batch.go", in: "func (ps *proposals) encodeRequestIDs(",
		old: "req.Forwarding.Term != ps.raftTerm", new: "false",
		killers: []killer{{"./internal/kv/replication/leader/dedup", "TestRetriedWriteExecutesOnce"}},
	},
	{
		name: "load a snapshot beside a pinned state", breaks: "a replica without spare memory never holds two states",
		file: "internal/kv/replication/replica/reload.go", in: "func (r *Replica) continueReload(",
		old: " || r.reload.old.IsPinned()", new: "",
		killers: []killer{{replicaTests, "TestSnapshotIsNotLoadedBesideAPinnedState"}},
	},
	{
		name: "promote a replica that is still loading", breaks: "a move gives up the old replica only when the new one can serve",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) inSync(",
		old: "own != nil && ", new: "false && ",
		killers: []killer{{coordinatorTests, "TestLearnerIsPromotedOnlyWhenItCanServe"}},
	},
}
