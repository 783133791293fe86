package main

const certificateTests = "./internal/certificate"

// recoveryMutants remove restrictions on a replica whose log tail is unverified or whose binary is too old.
var doubtMutants = []mutant{
	{
		name: "ignore a truncated log", breaks: "a replica with a truncated log verifies it",
		file: "internal/kv/replica/replica.go", in: "func New(",
		old: "recovered != nil && recovered.Doubtful", new: "recovered != nil && recovered.Doubtful && false",
		killers: []killer{{replicaTests, "Doubt|TestACopyThatIsGone|TestWithoutALeader"}},
	},
	{
		name: "ignore a zeroed last batch", breaks: "a replica detects that it may have lost its last entries",
		file: "internal/kv/wal/scan.go", in: "func (s *segmentScan) remains(",
		old: "s.header.status == statusOpen", new: "s.header.status == statusOpen && end < 0",
		killers: []killer{{walTests, "TestALastBatch|Doubt"}},
	},
	{
		name: "vote with an unverified log", breaks: "an unverified replica does not vote until it knows the recovery target",
		file: "internal/kv/replica/doubt.go", in: "func (r *Replica) abstains(",
		old: "return !d.hasFloor || ", new: "return d.hasFloor && ",
		killers: []killer{{replicaTests, "TestACopyInDoubt"}},
	},
	{
		name:   "vote below the recovery target",
		breaks: "an unverified replica votes only for candidates with every entry that it may have acknowledged",
		file:   "internal/kv/replica/doubt.go", in: "func (r *Replica) abstains(",
		old: " || !position{m.GetLogTerm(), m.GetIndex()}.reaches(d.floor)", new: "",
		killers: []killer{{replicaTests, "TestTheLeadersLog"}},
	},
	{
		name: "campaign with an unverified log", breaks: "an unverified replica does not start an election",
		file: "internal/kv/replica/outdated.go", in: "func (r *Replica) abstaining(",
		old: ` || r.doubt.open.Load()`, new: "",
		killers: []killer{{replicaTests, "TestACopyInDoubt"}},
	},
	{
		name: "trust a leader of an earlier term", breaks: "a deposed leader cannot set the recovery target",
		file: "internal/kv/replica/doubt.go", in: "func (r *Replica) hearHowFar(",
		old: "if m.GetTerm() >= r.rn.BasicStatus().GetTerm() {", new: "if true {",
		killers: []killer{{replicaTests, "TestALeaderThatWasReplaced"}},
	},
	{
		name:   "poll the voters only once",
		breaks: "without a leader, all voters respond twice, since their logs may grow after the first response",
		file:   "internal/kv/replica/doubt.go", in: "func (r *Replica) countAnswers(",
		old: "if d.rounds == 1 && ", new: "if d.rounds == 0 && ",
		killers: []killer{{replicaTests, "TestWithoutALeader"}},
	},
	{
		name: "skip an unreachable voter", breaks: "without a leader, the recovery target requires responses from all voters",
		file: "internal/kv/replica/doubt.go", in: "func (r *Replica) countAnswers(",
		old: "case !known && !r.host.Lost(v.Node):", new: "case !known && false:",
		killers: []killer{{replicaTests, "TestACopyThatIsGone|TestWithoutALeader"}},
	},
	{
		name: "accept a response to an earlier poll", breaks: "a response counts only for the request that it belongs to",
		file: "internal/kv/replica/doubt.go", in: "func (r *Replica) hearHowFar(",
		old: " || a.Nonce != d.nonce", new: "",
		killers: []killer{{replicaTests, "TestAnAnswerToAnEarlier"}},
	},
	{
		name:   "end log verification too early",
		breaks: "verification ends only when the replica has every entry that it may have acknowledged",
		file:   "internal/kv/replica/doubt.go", in: "func (r *Replica) settleDoubt(",
		old: "d.hasFloor && d.durable.reaches(d.floor)", new: "d.hasFloor",
		killers: []killer{{replicaTests, "TestTheLeadersLog"}},
	},
	{
		name: "quarantine a log in a newer format", breaks: "a replica that needs a newer version is intact and is not replaced",
		file: "internal/kv/replica/outdated.go", in: "func tooNew(",
		old: "return errors.Is(err, command.ErrNotApplicable)", new: "return false && errors.Is(err, command.ErrNotApplicable)",
		killers: []killer{{replicaTests, "TestAnEntryOfALater"}},
	},
	{
		name: "skip an entry in a newer format", breaks: "a replica applies nothing after an entry that it cannot execute",
		file: "internal/kv/replica/apply.go", in: "func (r *Replica) apply(",
		old: "if tooNew(err) {\n\t\t\t\t\t\tr.outdate(err)\n", new: "if tooNew(err) {\n\t\t\t\t\t\tr.applied = e.GetIndex()\n\t\t\t\t\t\tcontinue\n",
		killers: []killer{{replicaTests, "TestAnEntryOfALater"}},
	},
	{
		name: "lead with an outdated version", breaks: "a replica that cannot execute its log does not lead",
		file: "internal/kv/replica/outdated.go", in: "func (r *Replica) outdate(",
		old: "if len(r.config.Voters) > 1 {", new: "if false {",
		killers: []killer{{replicaTests, "TestALeaderThatIsTooOld"}},
	},
	{
		name: "replace a replica that needs a newer version", breaks: "the coordinator keeps such a replica and does not make it leader",
		file: "internal/kv/coordinator/group.go", in: "func (g *group) outdated(",
		old: ` && reported.Outdated != ""`, new: ` && false`,
		killers: []killer{{coordinatorTests, "TestACopyThatWaits"}},
	},
	{
		name:   "read before committing in the current term",
		breaks: "after a restart, a single voter serves nothing older than it has acknowledged",
		file:   "internal/kv/replica/read.go", in: "func (r *Replica) askReads(",
		old: " || r.appliedTerm != r.raftTerm", new: "",
		killers: []killer{{replicaTests, "TestASingleVoter"}, simulated},
	},
	{
		name: "record an outdated compaction", breaks: "the log continues where its snapshot ends",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) compacted(",
		old: "newest != nil && newest.Index > ref.Index", new: "newest == nil",
		killers: []killer{{replicaTests, "TestACompactionThatASnapshotOvertook"}, simulated},
	},
	{
		name: "reuse the name of a received snapshot", breaks: "deleting an obsolete snapshot does not delete another snapshot's file",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) ReceiveSnapshot(",
		old: "uint64(r.clock.WallMillis())<<8+r.received.Add(1)", new: "r.received.Add(1)",
		killers: []killer{{replicaTests, "TestASnapshotThatComesAgain"}, simulated},
	},
	{
		name: "accept the largest replica ID", breaks: "every replica ID has a successor for its tombstone",
		file: "internal/kv/node/admin.go", in: "func (n *Node) CreateReplica(",
		old: " || req.ID > cluster.MaxReplicaID", new: "",
		killers: []killer{{nodeTests, "TestTheLargestReplicaID"}},
	},
}
