package main

// replicaMutants break the replication logic outside the Raft library.
var replicaMutants = []mutant{
	{
		name: "acknowledge before the commit", breaks: "a write is acknowledged only when a majority has it",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) enter(",
		old: "&proposal{term: r.raftTerm, calls: calls}", new: "&proposal{term: r.raftTerm}\n\tr.finishAll(calls, Done)",
		killers: []killer{{replicaTests, "."}, {nodeTests, "TestAnyNodeServesAnyKey"}},
	},
	{
		name: "send before the sync", breaks: "a Raft message is sent only after the state that it reports is on stable storage",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) persist(",
		old: "\tresponses := m.GetResponses()\n", new: `	var responses []*raftpb.Message
	for _, resp := range m.GetResponses() {
		if resp.GetTo() == r.id {
			responses = append(responses, resp)
		} else {
			r.send(resp)
		}
	}
`,
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "vote without syncing", breaks: "a vote is on stable storage before it is sent",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) persist(",
		old: "w.NoSync = len(responses) == 0 && install == nil", new: "w.NoSync = len(w.Entries) == 0 && install == nil",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "skip the sync of a single replica", breaks: "a single replica acknowledges a write only when it is on stable storage",
		file: "internal/kv/replica/alone.go", in: "func (a *alone) append(",
		old: "r.host.Write(&a.write)", new: "a.write.NoSync = true\n\tr.host.Write(&a.write)",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name:   "keep bypassing Raft in a later term",
		breaks: "entries that a single replica wrote without Raft are in its log when other replicas need them",
		file:   "internal/kv/replica/drive.go", in: "func (r *Replica) step(",
		old: "m.GetTerm() > r.raftTerm", new: "m.GetTerm() > r.raftTerm+1000",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "keep bypassing Raft with a learner", breaks: "a learner receives every write",
		file: "internal/kv/replica/alone.go", in: "func (r *Replica) mayBeAlone(",
		old: " && len(c.Learners) == 0", new: "",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "apply twice after a snapshot", breaks: "an entry is executed once",
		file: "internal/kv/replica/replica.go", in: "func New(",
		old: "r.applied, r.appliedTerm, r.reported = s.Index, s.Term", new: "r.applied, r.appliedTerm, r.reported = max(s.Index, 2)-1, s.Term",
		killers: []killer{{replicaTests, "."}, {nodeTests, "TestACompactedLog|TestVolumesOfAllVersions"}, simulated},
	},
	{
		name: "return another request's reply", breaks: "a client receives the reply to its own command",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "p != nil && p.term == e.GetTerm()", new: "p != nil",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "expire by the replica's own clock", breaks: "all replicas execute a command with the same result",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "ctx.Begin(&batch)", new: "ctx.Begin(&batch); ctx.Now = r.now()",
		killers: []killer{{replicaTests, "."}, {nodeTests, "Expir|Clock"}},
	},
	{
		name: "revive an expired key", breaks: "an expired key stays expired under a leader whose clock is behind",
		file: "internal/kv/replica/read.go", in: "func (r *Replica) notBeforeLog(",
		old: "max(wallMillis, r.newest.Load())", new: "wallMillis",
		killers: []killer{{replicaTests, "."}, {nodeTests, "Expir|Clock"}},
	},
	{
		name: "omit the timestamp from a snapshot", breaks: "an expired key stays expired on a replica that starts from a snapshot",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) snapshotMeta(",
		old: ", Newest: r.newest.Load()", new: "",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "timestamp entries by the local clock only", breaks: "timestamps in a partition's log never decrease",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.appliedTerm != r.raftTerm {", new: "if len(p.pending) > 0 && r.appliedTerm != r.raftTerm {",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name:   "follow a group that lost committed entries",
		breaks: "a leader never counts an entry as replicated on a replica that lacks it",
		file:   "internal/kv/replica/contradiction.go", in: "func (r *Replica) contradicts(",
		old: "case err != nil || have == term:", new: "default:",
		killers: []killer{{simTests, "TestAPowerLossOfAll"}},
	},
	{
		name: "retry a command that may be committed", breaks: "a command with an unknown outcome is not retried",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) expireCalls(",
		old: "r.finish(c, Unknown)", new: "r.finish(c, NotExecuted)",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "retry proposals of the current term", breaks: "only commands that were not executed are retried",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) settleBefore(",
		old: "p.term < term", new: "p.term <= term",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "retry a command that a snapshot may contain", breaks: "only commands that were not executed are retried",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) install(",
		old: "r.settleInside(h.Term)", new: "r.settleBefore(h.Term)",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "skip the second lease check", breaks: "a leader that is paused during a read does not return stale data",
		file: "internal/kv/replica/read.go", in: "func (r *Replica) TryRead(",
		old: "|| !r.lease.held(check, monotonic, wall) {", new: "|| !r.lease.held(check, monotonic, wall) && false {",
		killers: []killer{{simTests, "TestALeaderThatWasStopped"}},
	},
	{
		name: "read from an empty replica", breaks: "with reads: Any, a replica that has no data yet does not serve reads",
		file: "internal/kv/replica/status.go", in: "func (r *Replica) publish(",
		old: "r.running() && r.config.Index != 0 && ", new: "r.running() && ",
		killers: []killer{{simTests, "TestAnyReplica"}},
	},
	{
		name: "read a state that a snapshot has replaced", breaks: "with reads: Any, no replica stays stale forever",
		file: "internal/kv/command/context.go", in: "func (p *Contexts) Read(",
		old: `	ctx.Store, ctx.Now, ctx.Partition, ctx.Partitions, ctx.Databases = st, now, partition, partitions, databases
	ctx.brief, ctx.long = c.Brief, false
	if c.Brief {
		ctx.long = !p.brief.rLock(&st.RWMutex)
	} else {
		st.RLock()
	}
	if !ctx.long {
		c.readLocked(ctx)
		st.RUnlock()
	}
	if c.TakesLong = ctx.long; ctx.long {
		c.Out.Reset() // a transaction has begun with its reply
	}
	ctx.Store = nil
`, new: `	if ctx.Now, ctx.Partition, ctx.Partitions = now, partition, partitions; ctx.Store == nil {
		ctx.Store = st
	}
	ctx.brief, ctx.long = c.Brief, false
	if c.Brief {
		ctx.long = !p.brief.rLock(&st.RWMutex)
	} else {
		st.RLock()
	}
	if !ctx.long {
		c.readLocked(ctx)
		st.RUnlock()
	}
	if c.TakesLong = ctx.long; ctx.long {
		c.Out.Reset() // a transaction has begun with its reply
	}
`,
		killers: []killer{{simTests, "TestAnyReplica"}},
	},
	{
		name: "grant a lease without a quorum", breaks: "a lease requires a majority",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) quorumAck(",
		old: "times[(len(times)-1)/2]", new: "times[len(times)-1]",
		killers: []killer{{replicaTests, "TestALease|TestTwoVoters"}},
	},
	{
		name:   "ignore the joint quorum for a lease",
		breaks: "during a membership change, a lease requires a majority of both configurations",
		file:   "internal/kv/replica/lease.go", in: "func (r *Replica) renewLease(",
		old: "if r.config.Joint() {", new: "if false {",
		killers: []killer{{replicaTests, "TestALeaseInAJoint"}},
	},
	{
		name: "vote during a lease", breaks: "a voter does not help to replace a leader whose lease depends on it",
		file: "internal/kv/replica/promise.go", in: "func (r *Replica) free(",
		old: "r.ticks-r.succession.heard < r.succession.promised", new: "r.ticks-r.succession.heard+1 < r.succession.promised",
		killers: []killer{{replicaTests, "TestAVoterKeepsItsPromise"}},
	},
	{
		name:   "shorten the lease of an older version",
		breaks: "a voter honors the lease duration that a leader of an older version assumes",
		file:   "internal/kv/replica/promise.go", in: "func (r *Replica) promisedTicks(",
		old: "r.counted == 0 || r.heardTerm != term", new: "r.heardTerm != term",
		killers: []killer{{replicaTests, "TestALeaderOfAnEarlierBuild"}},
	},
	{
		name:   "join the election against a live leader",
		breaks: "a replica that loses its connection to a live leader does not replace that leader",
		file:   "internal/kv/replica/promise.go", in: "func (r *Replica) free(",
		old: "r.raftRole == raft.StateLeader", new: "r.raftRole == raft.StateLeader && false",
		killers: []killer{{replicaTests, "TestALeaderHelpsNobody"}},
	},
	{
		name:   "ignore vote requests after removal",
		breaks: "a removed replica still votes for candidates that have not learned of the removal",
		file:   "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "|| r.frozen {", new: "|| r.frozen || r.state == cluster.ReplicaRemoved {",
		killers: []killer{{replicaTests, "TestAReplicaThatWasRemoved"}},
	},
	{
		name: "resend entries for every response", breaks: "a voter that was busy receives its missing entries once",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "slices.Contains(r.answered, from)", new: "slices.Contains(r.answered, from) && false",
		killers: []killer{{replicaTests, "TestAVoterThatAnswersManyHeartbeats"}},
	},
	{
		name: "replay the log without yielding", breaks: "a starting replica does not starve the other replicas",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Flush(",
		old: "r.compact.bytes-before >= maxApplied", new: "r.compact.bytes-before >= maxApplied && false",
		killers: []killer{{replicaTests, "TestAStartLetsOthers"}},
	},
	{
		name: "omit the drift margin of a lease", breaks: "a lease expires before the voters' clocks allow another election",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) renewLease(",
		old: "base + promise - promise/driftDivisor", new: "base + promise",
		killers: []killer{{replicaTests, "TestALease"}},
	},
	{
		name: "start a lease at the response", breaks: "a lease starts when the heartbeat was sent",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.acknowledge(raftMsg.GetFrom(), m.Echo)", new: "r.acknowledge(raftMsg.GetFrom(), r.clock.Monotonic())",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "skip the term check of a lease", breaks: "responses from an earlier term do not grant a lease",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.leading && raftMsg.GetTerm() == r.raftTerm && m.Echo != 0", new: "r.leading && m.Echo != 0",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name:   "take a lease before committing in the current term",
		breaks: "a new leader applies all acknowledged writes before it serves reads",
		file:   "internal/kv/replica/lease.go", in: "func (r *Replica) renewLease(",
		old: " || r.appliedTerm != r.raftTerm", new: "",
		killers: []killer{{replicaTests, "TestNoLeaseBefore"}},
	},
	{
		name:   "take a lease after a leadership transfer",
		breaks: "a leader that has told another replica to campaign serves no more lease reads",
		file:   "internal/kv/replica/drive.go", in: "func (r *Replica) deliver(",
		old: "r.handedOver = true", new: "r.handedOver = false",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "vote immediately after a restart", breaks: "a restarted voter does not vote while its previous leader may hold a lease",
		file: "internal/kv/replica/replica.go", in: "func New(",
		old: "if !fresh {", new: "if false && !fresh {",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "ignore the loss of acknowledged entries", breaks: "a replica that lost acknowledged entries does not vote",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "raftMsg.GetCommit() > last {", new: "raftMsg.GetCommit() > last && false {",
		killers: []killer{{nodeTests, "TestACopyThatHasForgotten"}},
	},
	{
		name: "reuse a replica ID", breaks: "a replica ID is never used twice",
		file: "internal/kv/replica/config.go", in: "func confChange(",
		old: "if l.ID < next || ", new: "if ",
		killers: []killer{{replicaTests, "TestAChangeThatDoesNotFit"}},
	},
	{
		name: "forget the used replica IDs", breaks: "a replica ID is not reused after its replica is removed",
		file: "internal/kv/replica/config.go", in: "func configOf(",
		old: "c.NextReplicaID = max(c.NextReplicaID, r.ID+1)", new: "_ = r",
		killers: []killer{{replicaTests, "TestAReplicaIDIsUsedUp"}},
	},
	{
		name: "apply a change to the wrong configuration", breaks: "two coordinators cannot change a group concurrently",
		file: "internal/kv/replica/config.go", in: "func acceptable(",
		old: "if ctx.Expected != c.Index || c.Joint() {", new: "if false {",
		killers: []killer{{replicaTests, "TestACommittedChangeForAnother"}},
	},
	{
		name: "keep a lease across a suspend", breaks: "a leader whose machine was suspended does not return stale data",
		file: "internal/kv/replica/lease.go", in: "func (l *lease) slept(",
		old: "apart.Abs() > unnoticed", new: "apart.Abs() > time.Hour",
		killers: []killer{{replicaTests, "TestALeaseEndsWhileTheMachineSleeps"}, {simTests, "TestALeaderThatWasStopped"}},
	},
	{
		name: "renew a lease from heartbeats before a suspend", breaks: "after a suspend, a lease depends only on newer heartbeats",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) acknowledge(",
		old: " && sentAt > r.awakeSince", new: "",
		killers: []killer{{replicaTests, "TestALeaseEndsWhileTheMachineSleeps"}},
	},
	{
		name:   "underestimate a write's age after a suspend",
		breaks: "a resent write is executed once, even if its node was suspended and its clock was set",
		file:   "internal/kv/replica/recall.go", in: "func ageOf(",
		old: "return -never", new: "return max(monotonic, wall)",
		killers: []killer{{replicaTests, "TestAWriteThatANodeSleptOver"}},
	},
	{
		name: "skip message validation", breaks: "no message from a peer crashes the process",
		file: "internal/kv/replica/objection.go", in: "func (r *Replica) object(",
		old: "if why == nil {", new: "if why == nil || true {",
		killers: []killer{{replicaTests, "TestNoMessageEndsTheProcess"}},
	},
	{
		name: "accept a commit index for truncated entries", breaks: "no message from a peer crashes the process",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.cut != 0 && raftMsg.GetCommit() > r.cut", new: "r.cut != 0 && raftMsg.GetCommit() == 0",
		killers: []killer{{replicaTests, "TestACommitOfWhat"}},
	},
	{
		name: "propose an invalid configuration", breaks: "no membership request crashes the group's processes",
		file: "internal/kv/replica/config.go", in: "func confChange(",
		old: "if err := possible(c, cc); err != nil {", new: "if err := possible(c, cc); err != nil && next == 0 {",
		killers: []killer{{replicaTests, "TestAChangeThatDoesNotFit"}},
	},
	{
		name: "never retry ReadIndex", breaks: "a read completes even if its ReadIndex request was lost",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) applyConfChange(",
		old: "r.askQuorum()", new: "",
		killers: []killer{{replicaTests, "TestAReadGoesOn"}},
	},
	{
		name:   "apply the connection limit to members",
		breaks: "a node accepts connections from all members, regardless of other connections",
		file:   "internal/kv/transport/in_stream.go", in: "func (t *Transport) enter(",
		old: "!named && t.strangersLocked()", new: "(!named || true) && t.strangersLocked()",
		killers: []killer{{"./internal/kv/transport", "TestNoNodeOfTheLargestCluster"}},
	},
	{
		name: "skip retry deduplication", breaks: "a write that is resent after its leader failed is executed once",
		file: "internal/kv/replica/recall.go", in: "func (r *Replica) recall(",
		old: "r.recollection.find(s.ID)", new: "recalled{}, false",
		killers: []killer{{replicaTests, "TestAWriteThatIsSentAgain"}},
	},
	{
		name: "execute a write meant for another term", breaks: "a resent write is not duplicated when its first attempt arrives late",
		file: "internal/kv/replica/recall.go", in: "func (r *Replica) namesOf(",
		old: "c.Sent.Term != r.raftTerm", new: "false",
		killers: []killer{{replicaTests, "TestAWriteThatIsSentAgain"}},
	},
}
