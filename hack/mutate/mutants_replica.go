package main

// replicaMutants break the part of a Raft group that is not the library's.
var replicaMutants = []mutant{
	{
		name: "acknowledge before the commit", breaks: "a write is acknowledged when a majority has it",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) enter(",
		old: "&proposal{term: r.raftTerm, calls: calls}", new: "&proposal{term: r.raftTerm}\n\tr.finishAll(calls, Done)",
		killers: []killer{{replicaTests, "."}, {nodeTests, "TestAnyNodeServesAnyKey"}},
	},
	{
		name: "send before the sync", breaks: "a message leaves after what it promises is on stable storage",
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
		name: "vote without syncing", breaks: "a vote is on stable storage before it is given",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) persist(",
		old: "w.NoSync = len(responses) == 0 && install == nil", new: "w.NoSync = len(w.Entries) == 0 && install == nil",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "alone without syncing", breaks: "a write of an only copy is acknowledged when it is on stable storage",
		file: "internal/kv/replica/alone.go", in: "func (a *alone) append(",
		old: "r.host.Write(&a.write)", new: "a.write.NoSync = true\n\tr.host.Write(&a.write)",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "alone through a later term", breaks: "what an only copy wrote without the Raft library is in its log when others need it",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) step(",
		old: "m.GetTerm() > r.raftTerm", new: "m.GetTerm() > r.raftTerm+1000",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "alone with a learner", breaks: "a copy that is being made hears of every write",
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
		name: "answer with the reply of another request", breaks: "a client gets the reply to what it sent",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "p != nil && p.term == e.GetTerm()", new: "p != nil",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "expire by the replica's own clock", breaks: "all copies execute a command with the same result",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "ctx.Begin(&batch)", new: "ctx.Begin(&batch); ctx.Now = r.now()",
		killers: []killer{{replicaTests, "."}, {nodeTests, "Expir|Clock"}},
	},
	{
		name: "bring back what had expired", breaks: "a key that had expired stays away under a leader whose clock is behind",
		file: "internal/kv/replica/read.go", in: "func (r *Replica) notBeforeLog(",
		old: "max(wallMillis, r.newest.Load())", new: "wallMillis",
		killers: []killer{{replicaTests, "."}, {nodeTests, "Expir|Clock"}},
	},
	{
		name: "forget the time of a snapshot", breaks: "what had expired stays away from a copy that starts from a snapshot as well",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) snapshotMeta(",
		old: ", Newest: r.newest.Load()", new: "",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "let a new leader write by its clock alone", breaks: "the times of a partition's log never go back",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) proposeQueued(",
		old: "if r.appliedTerm != r.raftTerm {", new: "if len(p.pending) > 0 && r.appliedTerm != r.raftTerm {",
		killers: []killer{{replicaTests, "."}},
	},
	{
		name: "follow a group that has lost what is committed", breaks: "a leader counts nothing as confirmed that a copy does not have",
		file: "internal/kv/replica/contradiction.go", in: "func (r *Replica) contradicts(",
		old: "case err != nil || have == term:", new: "default:",
		killers: []killer{{simTests, "TestAPowerLossOfAll"}},
	},
	{
		name: "give back what may be committed", breaks: "a command of unknown outcome is not tried again",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) expireCalls(",
		old: "r.finish(c, Unknown)", new: "r.finish(c, NotExecuted)",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "give back proposals of this term", breaks: "a command that is tried again was not executed",
		file: "internal/kv/replica/propose.go", in: "func (r *Replica) settleBefore(",
		old: "p.term < term", new: "p.term <= term",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "give back what a snapshot may hold", breaks: "a command that is tried again was not executed",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) install(",
		old: "r.settleInside(h.Term)", new: "r.settleBefore(h.Term)",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "forget the lease re-check", breaks: "a leader that was stopped in the middle of a read serves nothing stale",
		file: "internal/kv/replica/read.go", in: "func (r *Replica) TryRead(",
		old: "|| !r.lease.held(check, monotonic, wall) {", new: "|| !r.lease.held(check, monotonic, wall) && false {",
		killers: []killer{{simTests, "TestALeaderThatWasStopped"}},
	},
	{
		name: "answer from an empty copy", breaks: "with reads: Any a copy that has nothing yet does not answer as if there were nothing",
		file: "internal/kv/replica/status.go", in: "func (r *Replica) publish(",
		old: "r.running() && r.config.Index != 0 && ", new: "r.running() && ",
		killers: []killer{{simTests, "TestAnyReplica"}},
	},
	{
		name: "go on reading what a snapshot has replaced", breaks: "with reads: Any no copy stays behind for ever",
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
		name: "a quorum of one", breaks: "a lease is granted by a majority",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) quorumAck(",
		old: "times[(len(times)-1)/2]", new: "times[len(times)-1]",
		killers: []killer{{replicaTests, "TestALease|TestTwoVoters"}},
	},
	{
		name: "skip the joint quorum", breaks: "while members change, a lease needs a majority of the old and of the new",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) renewLease(",
		old: "if r.config.Joint() {", new: "if false {",
		killers: []killer{{replicaTests, "TestALeaseInAJoint"}},
	},
	{
		name: "vote before the promise has run out", breaks: "a voter helps nobody to replace a leader that counts on it",
		file: "internal/kv/replica/promise.go", in: "func (r *Replica) free(",
		old: "r.ticks-r.succession.heard < r.succession.promised", new: "r.ticks-r.succession.heard+1 < r.succession.promised",
		killers: []killer{{replicaTests, "TestAVoterKeepsItsPromise"}},
	},
	{
		name: "count too little for a leader of an earlier build", breaks: "a voter keeps what an earlier build's leader counts on",
		file: "internal/kv/replica/promise.go", in: "func (r *Replica) promisedTicks(",
		old: "r.counted == 0 || r.heardTerm != term", new: "r.heardTerm != term",
		killers: []killer{{replicaTests, "TestALeaderOfAnEarlierBuild"}},
	},
	{
		name: "help to replace oneself", breaks: "who has lost the connection to a leader that lives does not replace it",
		file: "internal/kv/replica/promise.go", in: "func (r *Replica) free(",
		old: "r.raftRole == raft.StateLeader", new: "r.raftRole == raft.StateLeader && false",
		killers: []killer{{replicaTests, "TestALeaderHelpsNobody"}},
	},
	{
		name: "be deaf once removed", breaks: "a copy that was removed votes for whoever does not know that yet",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "|| r.frozen {", new: "|| r.frozen || r.state == cluster.ReplicaRemoved {",
		killers: []killer{{replicaTests, "TestAReplicaThatWasRemoved"}},
	},
	{
		name: "send again for each answer", breaks: "a voter that was busy gets what it lacks once",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "slices.Contains(r.answered, from)", new: "slices.Contains(r.answered, from) && false",
		killers: []killer{{replicaTests, "TestAVoterThatAnswersManyHeartbeats"}},
	},
	{
		name: "replay in one go", breaks: "a start lets the other replicas have their turn",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Flush(",
		old: "r.compact.bytes-before >= maxApplied", new: "r.compact.bytes-before >= maxApplied && false",
		killers: []killer{{replicaTests, "TestAStartLetsOthers"}},
	},
	{
		name: "a lease without a margin for drift", breaks: "a lease ends before the voters' clocks let another leader be elected",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) renewLease(",
		old: "base + promise - promise/driftDivisor", new: "base + promise",
		killers: []killer{{replicaTests, "TestALease"}},
	},
	{
		name: "a lease from when the answer came", breaks: "a lease counts from when the heartbeat was sent",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.acknowledge(raftMsg.GetFrom(), m.Echo)", new: "r.acknowledge(raftMsg.GetFrom(), r.clock.Monotonic())",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "forget the term check", breaks: "what voters told a leader of an earlier term grants no lease",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.leading && raftMsg.GetTerm() == r.raftTerm && m.Echo != 0", new: "r.leading && m.Echo != 0",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "a lease before an entry of the own term", breaks: "a new leader has applied all that is acknowledged before it serves",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) renewLease(",
		old: " || r.appliedTerm != r.raftTerm", new: "",
		killers: []killer{{replicaTests, "TestNoLeaseBefore"}},
	},
	{
		name: "a lease after a hand-over", breaks: "a leader that told another to campaign serves no more under its lease",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) deliver(",
		old: "r.handedOver = true", new: "r.handedOver = false",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "vote right after a restart", breaks: "a voter that has forgotten its leader elects no other while that one may hold a lease",
		file: "internal/kv/replica/replica.go", in: "func New(",
		old: "if !fresh {", new: "if false && !fresh {",
		killers: []killer{{replicaTests, "."}, simulated},
	},
	{
		name: "overlook that confirmed entries are gone", breaks: "a copy that has forgotten what it confirmed does not vote",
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
		name: "forget which IDs are used up", breaks: "a replica ID is never used twice, also when its replica is gone",
		file: "internal/kv/replica/config.go", in: "func configOf(",
		old: "c.NextReplicaID = max(c.NextReplicaID, r.ID+1)", new: "_ = r",
		killers: []killer{{replicaTests, "TestAReplicaIDIsUsedUp"}},
	},
	{
		name: "apply a change made for another configuration", breaks: "two coordinators do not change a group at once",
		file: "internal/kv/replica/config.go", in: "func acceptable(",
		old: "if ctx.Expected != c.Index || c.Joint() {", new: "if false {",
		killers: []killer{{replicaTests, "TestACommittedChangeForAnother"}},
	},
	{
		name: "sleep through a lease", breaks: "a leader whose machine slept serves nothing stale",
		file: "internal/kv/replica/lease.go", in: "func (l *lease) slept(",
		old: "apart.Abs() > unnoticed", new: "apart.Abs() > time.Hour",
		killers: []killer{{replicaTests, "TestALeaseEndsWhileTheMachineSleeps"}, {simTests, "TestALeaderThatWasStopped"}},
	},
	{
		name: "count what was answered before the sleep", breaks: "a lease after a sleep rests on heartbeats that were sent after it",
		file: "internal/kv/replica/lease.go", in: "func (r *Replica) acknowledge(",
		old: " && sentAt > r.awakeSince", new: "",
		killers: []killer{{replicaTests, "TestALeaseEndsWhileTheMachineSleeps"}},
	},
	{
		name: "take a write for young after a sleep", breaks: "a write that is sent again happens once, also when its node slept and its clock was set",
		file: "internal/kv/replica/recall.go", in: "func ageOf(",
		old: "return -never", new: "return max(monotonic, wall)",
		killers: []killer{{replicaTests, "TestAWriteThatANodeSleptOver"}},
	},
	{
		name: "believe every peer", breaks: "no message of a peer ends the process",
		file: "internal/kv/replica/objection.go", in: "func (r *Replica) object(",
		old: "if why == nil {", new: "if why == nil || true {",
		killers: []killer{{replicaTests, "TestNoMessageEndsTheProcess"}},
	},
	{
		name: "believe a commit of what was just cut", breaks: "no message of a peer ends the process",
		file: "internal/kv/replica/drive.go", in: "func (r *Replica) Step(",
		old: "r.cut != 0 && raftMsg.GetCommit() > r.cut", new: "r.cut != 0 && raftMsg.GetCommit() == 0",
		killers: []killer{{replicaTests, "TestACommitOfWhat"}},
	},
	{
		name: "propose members that the library cannot take", breaks: "no request for other members ends the processes that hold the group",
		file: "internal/kv/replica/config.go", in: "func confChange(",
		old: "if err := possible(c, cc); err != nil {", new: "if err := possible(c, cc); err != nil && next == 0 {",
		killers: []killer{{replicaTests, "TestAChangeThatDoesNotFit"}},
	},
	{
		name: "ask the quorum once", breaks: "a read whose question to the quorum was lost goes on",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) applyConfChange(",
		old: "r.askQuorum()", new: "",
		killers: []killer{{replicaTests, "TestAReadGoesOn"}},
	},
	{
		name: "count members among strangers", breaks: "a node takes the connections of all members, whoever else is there",
		file: "internal/kv/transport/in_stream.go", in: "func (t *Transport) enter(",
		old: "!named && t.strangersLocked()", new: "(!named || true) && t.strangersLocked()",
		killers: []killer{{"./internal/kv/transport", "TestNoNodeOfTheLargestCluster"}},
	},
	{
		name: "execute again without looking", breaks: "a write that is sent again after its leader died happens once",
		file: "internal/kv/replica/recall.go", in: "func (r *Replica) recall(",
		old: "r.recollection.find(s.ID)", new: "recalled{}, false",
		killers: []killer{{replicaTests, "TestAWriteThatIsSentAgain"}},
	},
	{
		name: "execute for another term", breaks: "a write that was sent again does not happen when its first try arrives late",
		file: "internal/kv/replica/recall.go", in: "func (r *Replica) namesOf(",
		old: "c.Sent.Term != r.raftTerm", new: "false",
		killers: []killer{{replicaTests, "TestAWriteThatIsSentAgain"}},
	},
}
