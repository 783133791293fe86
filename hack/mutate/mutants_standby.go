package main

const standbyTests = "./internal/kv/recovery/standby"

// standbySimulation selects the simulations of two clusters that have fixed seeds.
var standbySimulation = killer{simTests, "TestStandby"}

// standbyMutants break the replication to a standby cluster.
var standbyMutants = []mutant{
	{
		name: "apply past the consistent point", breaks: "a standby shows one consistent point",
		file: "internal/kv/commands/standbysteps/apply.go", in: "func (p *partition) applyBlock(",
		old: "index > s.Index", new: "false",
		killers: []killer{{standbyTests, "TestEntriesOfAllFormatsAreApplied"}},
	},
	{
		name: "apply an entry of the primary twice", breaks: "a repeated step changes nothing",
		file: "internal/kv/commands/standbysteps/apply.go", in: "func (p *partition) applyBlock(",
		old: "index <= p.state.Index", new: "false",
		killers: []killer{{standbyTests, "TestRepeatedApplyExecutesEachEntryOnce"}},
	},
	{
		name: "obey a deposed standby manager", breaks: "a delayed step cannot reopen a partition",
		file: "internal/kv/commands/standbysteps/steps.go", in: "func (p *partition) take(",
		old: "s.Version < p.state.Version", new: "false",
		killers: []killer{{standbyTests, "TestEntriesOfAllFormatsAreApplied"}},
	},
	{
		name: "read while the standby advances", breaks: "a reader of a standby sees no part of a transaction",
		file: "internal/kv/commands/standbysteps/apply.go", in: "func (p *partition) stage(",
		old: "if s.Hold {", new: "if false {",
		killers: []killer{standbySimulation},
	},
	{
		name: "leave a fenced partition writable", breaks: "a switchover loses no write",
		file: "internal/kv/commands/standbysteps/steps.go", in: "func (p *partition) take(",
		old: "st.SetAccess(store.Fenced)", new: "st.SetAccess(store.Writable)",
		killers: []killer{{standbyTests, "TestEntriesOfAllFormatsAreApplied"}},
	},
	{
		name: "advance without the log of every partition", breaks: "a standby shows one consistent point",
		file: "internal/kv/recovery/standby/backlog.go", in: "func (b *backlog) reaches(",
		old: "b.log.End(partition).Index < at.Index ||", new: "b.log.End(partition).Index < at.Index && false ||",
		killers: []killer{standbySimulation},
	},
	{
		name: "read a lagging replica of a standby", breaks: "a standby never shows an earlier point",
		file: "internal/kv/node/router/submit.go", in: "func (r *Router) send(",
		old: " && !r.mayBeStandby()", new: "",
		killers: []killer{{"./internal/kv/node/router", "TestStaleReadOfStandbyWaitsForLeader"}},
	},
	{
		name: "read as a primary while stepping down", breaks: "a cluster that refuses a read as stale shows no part of a transaction",
		file: "internal/kv/node/role/service.go", in: "func (s *Service) MayBeStandby(",
		old: "s.isClosing.Load() || ", new: "",
		killers: []killer{{standbyTests, "TestPrimaryReadsAtomicallyBeforeItRefusesAnything"}},
	},
	{
		name: "take a point in the middle of a transaction", breaks: "a consistent point has all or none of a transaction",
		file: "internal/kv/replication/replica/pause.go", in: "func (r *Replica) advancePause(",
		old: "r.State().HasLocks()", new: "r.State().HasLocks() && !h.noData",
		killers: []killer{standbySimulation},
	},
	{
		name: "expire keys on the standby", breaks: "a standby changes only through the log of its primary",
		file: "internal/kv/replication/replica/standby.go", in: "func (r *Replica) proposeWithoutClients(",
		old: "var admitted, later []*Request", new: "var admitted, later []*Request\nfor _, h := range r.hooks.All {\nh.Prepare()\n}",
		killers: []killer{standbySimulation},
	},
	{
		name: "promote before all partitions are at the last point", breaks: "a switchover loses no write",
		file: "internal/kv/recovery/standby/follower.go", in: "func (s *session) alignToPoint(",
		old: "r := s.view().record", new: "r := s.view().record\nif r.Point.Successor != \"\" {\nreturn nil\n}",
		killers: []killer{standbySimulation},
	},
	{
		name: "fail over without waiting for the lease", breaks: "with maxLoss, two clusters never accept writes at once",
		file: "internal/kv/recovery/standby/actions.go", in: "func (s *session) requestFailover(",
		old: "lease > 0 &&", new: "false &&",
		killers: []killer{standbySimulation},
	},
	{
		name: "keep the revisions in a failover", breaks: "the version of a lost write is not used again",
		file: "internal/kv/recovery/standby/promotion.go", in: "func (s *session) promote(",
		old: "revision += revisionJump", new: "revision = 0",
		killers: []killer{{standbyTests, "TestFailoverThroughBucket"}},
	},
	{
		name: "delete a merged partition that is not archived", breaks: "a standby can follow every merge",
		file: "internal/kv/node/backups/archive_former.go", in: "func (a *Archiver) AwaitRelease(",
		old: "a.replicas.Get(partition) != nil", new: "false",
		killers: []killer{{simTests, "TestStandbyFollowsMerges"}},
	},
	{
		name: "become the standby without archiving", breaks: "the change feed skips no change",
		file: "internal/kv/recovery/standby/promotion.go", in: "func (s *session) demote(",
		old: "s.archiveRest(ctx, start)", new: "",
		killers: []killer{{standbyTests, "TestFeedContinuesThroughSwitchovers"}},
	},
	{
		name: "write beyond maxLoss", breaks: "with maxLoss, two clusters never accept writes at once",
		file: "internal/kv/node/role/permit.go", in: "func (p *permit) refusal(",
		old: "return errMaxLoss", new: "return \"\"",
		killers: []killer{{standbyTests, "TestMaxLossStopsPrimaryBeforeFailover"}},
	},
	{
		name: "announce a lowered maxLoss at once", breaks: "a failover outlasts every lease",
		file: "internal/kv/recovery/standby/primary.go", in: "func (s *session) issue(",
		old: "p.MaxLossSeconds == 0", new: "true",
		killers: []killer{{standbyTests, "TestLoweredMaxLossCoversTheLeasesBeforeIt"}},
	},
	{
		name: "let two failovers tie", breaks: "clusters that reach each other have one primary",
		file: "internal/kv/recovery/standby/point.go", in: "func (t *Timeline) supersedes(",
		old: " || other.isReopened() && !t.isReopened()", new: "",
		killers: []killer{{standbyTests, "TestFailoversOnBothSidesOfASwitchoverLeaveOnePrimary"}},
	},
	{
		name: "obey spec.promote after handing over", breaks: "one request causes one switchover",
		file: "internal/kv/recovery/standby/actions.go", in: "func (s *session) obeySettings(",
		old: "v.record.Phase == phaseHandedOver &&", new: "false &&",
		killers: []killer{{standbyTests, "TestSharedRequestForASwitchoverIsNotReversed"}},
	},
	{
		name: "fail over after the first error", breaks: "a failover takes all of the log that is available",
		file: "internal/kv/recovery/standby/failover.go", in: "func (d *drainer) run(",
		old: "retries > 0", new: "retries < 0",
		killers: []killer{{standbyTests, "TestFailoverRetriesAndThenReportsWhatItCouldNotApply"}},
	},
	{
		name: "retain no log before the standby asks", breaks: "a direct standby survives a restart of its primary",
		file: "internal/kv/node/role/shipper.go", in: "func (s *shipper) expect(",
		old: "s.confirmed = nil; reader", new: "s.confirmed = nil; false",
		killers: []killer{{standbyTests, "TestRestartedPrimaryKeepsItsLogForADirectStandby"}},
	},
	{
		name: "end the check for a successor before there is a quorum", breaks: "a former primary accepts no writes after a restart",
		file: "internal/kv/node/role/permit.go", in: "func (p *permit) tick(",
		old: "p.firstLed.Load()", new: "&p.started",
		killers: []killer{{standbyTests, "TestFormerPrimaryServesNothingHoweverSlowlyItsNodesReturn"}},
	},
	{
		name: "serve reads during the check for a successor", breaks: "no client reads stale data without asking",
		file: "internal/kv/node/role/service.go", in: "func (s *Service) Refuses(",
		old: "!needsLatest(c)", new: "true",
		killers: []killer{{standbyTests, "TestFormerPrimaryServesNothingHoweverSlowlyItsNodesReturn"}},
	},
	{
		name: "refuse a frozen merge without the lease", breaks: "a primary with maxLoss recovers when its standby does",
		file: "internal/kv/node/role/service.go", in: "func beginsChange(",
		old: " && !c.ContinuesMerge()", new: "",
		killers: []killer{{standbyTests, "TestMergesContinueWhileWritesAreRefused"}},
	},
	{
		name: "call the time as a standby a gap", breaks: "a switchover damages no backup",
		file: "internal/kv/recovery/backup/catalog.go", in: "func (c *Catalog) ScanLog(",
		old: "c.excuseSwitchovers(ctx, backups)", new: "nil",
		killers: []killer{{standbyTests, "TestTimeAsTheStandbyIsNoDamageToTheArchivedLog"}},
	},
	{
		name: "stage a large write without checking the memory", breaks: "a standby stays within its memory limit",
		file: "internal/kv/recovery/standby/staging.go", in: "func (s *staging) stageIfItFits(",
		old: "!s.host.MayStage(", new: "false && !s.host.MayStage(",
		killers: []killer{{standbyTests, "TestLargeEntryNeedsMemory"}},
	},
	{
		name: "let reads continue while a round overflows", breaks: "a standby shows only consistent points",
		file: "internal/kv/recovery/standby/reach.go", in: "func (j *journey) apply(",
		old: "Hold: j.record.Ahead != nil", new: "Hold: false",
		killers: []killer{{standbyTests, "TestStandbyExecutesABurstInPartsIfItsVolumeIsSmall"}},
	},
	{
		name: "judge the log after a backup by its compressed size", breaks: "a new standby can reach its first point",
		file: "internal/kv/recovery/standby/find.go", in: "func findBackup(",
		old: " || expandsTooMuch(ctx, b, m)", new: "",
		killers: []killer{{standbyTests, "TestCreationAsksForABackupIfTheLogIsSmallOnlyWhenCompressed"}},
	},
}
