package main

var standbyClockTest = killer{"./internal/kv/recovery/standby", "TestWrongClockOfAStandby"}

// clockMutants each remove one of the defenses against a wrong time that the nodes have accepted.
var clockMutants = []mutant{
	{
		name: "judge every report by its date", breaks: "a primary hears a standby whose clock is or was wrong",
		file: "internal/kv/recovery/standby/messenger.go", in: "func (s *session) receiveReport(",
		old: "direct || isNew && s.mailed != Report{}", new: "direct",
		killers: []killer{standbyClockTest},
	},
	{
		name: "keep the wrong time of a standby", breaks: "a promotion deletes no key that has not expired",
		file: "internal/kv/commands/standbysteps/steps.go", in: "func (p *partition) take(",
		old: "p.ResetTo = p.Now", new: "p.ResetTo = 0",
		killers: []killer{standbyClockTest},
	},
	{
		name: "list the archive by the reader's clock only", breaks: "a wrong clock does not add to a standby's lag",
		file: "internal/kv/recovery/backup/log_listing.go", in: "func (l *logListing) list(",
		old: "l.last != 0 &&", new: "false &&",
		killers: []killer{{"./internal/kv/recovery/backup", "TestLogReaderFindsNewObjectsAtOnce"}},
	},
	{
		name: "restore backdated writes", breaks: "a restore includes no write from after its recovery point",
		file: "internal/kv/recovery/backup/restore/backdated.go", in: "func (l *recoveryLog) checkBackdated(",
		old: "last.index == 0 ||", new: "true ||",
		killers: []killer{{"./internal/kv/recovery/backup", "TestRestoreRefusesTimesThatBackdated"}},
	},
	{
		name: "expire backups by the node's clock", breaks: "a clock that is ahead deletes no backup",
		file: "internal/kv/recovery/backup/retention.go", in: "func (c *RetentionClock) Now(",
		old: "return located, nil", new: "return nodeTime, nil",
		killers: []killer{{backupTests + "/manager", "TestBackupsExpireOnlyIf"}},
	},
	{
		name: "run a workspace at the coordinator's time", breaks: "a script writes no key that has already expired",
		file: "internal/kv/node/txn/group.go", in: "func (g *commitGroup) handleCheck(",
		old: "+maxClockLead", new: "+maxClockLead<<32",
		killers: []killer{{"./internal/kv/node/walltime", "TestScriptsAcrossPartitionsUseTheTime"}},
	},
}
