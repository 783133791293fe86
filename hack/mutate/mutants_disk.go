package main

// diskMutants break what a node does while its disk is slow or hangs.
var diskMutants = []mutant{
	{
		name: "lead before the term is stored", breaks: "a term has one log, even if its leader crashes",
		file: "internal/kv/replication/replica/pending_writes.go", in: "func (p *pendingWrites) holdsVote(",
		old: "p.terms == 0", new: "p.terms >= 0",
		killers: []killer{{replicaTests, "TestCandidateLeadsOnlyOnceItsTermIsStored"}},
	},
	{
		name: "apply only what is synced locally", breaks: "a write that the followers have committed gets its reply",
		file: "internal/kv/replication/replica/pending_writes.go", in: "func (p *pendingWrites) takeAppended(",
		old: "p.barriers == 0", new: "p.barriers < 0",
		killers: []killer{{simTests, "TestEveryCallSucceedsBesideOneSickMachine"}},
	},
	{
		name: "resign for equally slow disks", breaks: "leadership stays if all disks are slow",
		file: "internal/kv/replication/replica/succession.go", in: "func (s *succession) shouldResign(",
		old: "better <= len(s.config.Voters)/2 || !hasSuccessor", new: "better == 0 && false && hasSuccessor",
		killers: []killer{{simTests, "TestLeadershipStaysIfAllDisksAreSlow"}},
	},
	{
		name: "wait for a hung disk in housekeeping", breaks: "a node with a hung disk keeps serving its clients",
		file: "internal/kv/node/service/disk_job.go", in: "func (j *DiskJob) Run(",
		old: "}, timeout)", new: "}, timeout+time.Hour)",
		killers: []killer{{nodeTests, "TestClusterServesWhileTheLeadersVolumeHangs"}},
	},
	{
		name: "resend an own write as a new one", breaks: "a write whose leader cannot read a cold value is executed once",
		file: "internal/kv/node/router/outcome.go", in: "func (r *Router) OnReplicaOutcome(",
		old: "r.forwardLost(req)", new: "r.Reject(req)",
		killers: []killer{{simTests, "TestEveryCallSucceedsBesideOneSickMachine"}},
	},
	{
		name: "keep the writes that wait for a hung disk", breaks: "a write whose leader cannot read a cold value gets its reply",
		file: "internal/kv/replication/replica/tier.go", in: "func (r *Replica) returnStalledProposals(",
		old: "r.abandonProposals(r.raftTerm)", new: "",
		killers: []killer{{simTests, "TestEveryCallSucceedsBesideOneSickMachine"}},
	},
}
