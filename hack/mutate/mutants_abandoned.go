package main

const (
	abandonedNeverRuns = "a write that was still waiting when its client left never runs"
	pipelineStops      = "no command runs behind one that has timed out"
)

var (
	abandonedTests = killer{layoutTests, "TestWriteDoesNotRunAfterItsClientHasTimedOut"}
	stopTests      = killer{layoutTests, "TestPipelineStopsAtATimeout"}
)

// abandonedMutants run commands that their clients no longer wait for.
var abandonedMutants = []mutant{
	{
		name: "commit an abandoned script", breaks: abandonedNeverRuns,
		file: "internal/kv/node/txn/group.go", in: "func (g *commitGroup) commitResult(",
		old: "slices.ContainsFunc(g.members, (*member).isAbandoned)", new: "false",
		killers: []killer{abandonedTests},
	},
	{
		name: "keep an abandoned submission", breaks: abandonedNeverRuns,
		file: "internal/kv/node/txn/sequencer.go", in: "func (q *sequencer) takeLate(", old: "s.isUnwanted || ", new: "",
		killers: []killer{{layoutTests, abandonedTests.tests + "/two_partitions_behind_a_lock"}},
	},
	{
		name: "keep an abandoned write at another node", breaks: abandonedNeverRuns,
		file: "internal/kv/node/router/withdraw.go", in: "func (r *Router) Withdraw(", old: "Withdraw(ids)", new: "Withdraw(nil)",
		killers: []killer{{layoutTests, abandonedTests.tests + "/one_key_behind_a_lock"}},
	},
	{
		name: "keep the waiting writes of a lost node", breaks: abandonedNeverRuns,
		file: "internal/kv/node/withdrawal/withdrawal.go", in: "func (s *Service) withdrawFrom(",
		old: "h.WithdrawFrom(sender)", new: `h.WithdrawFrom("?")`,
		killers: []killer{{layoutTests, "TestWriteDoesNotRunAfterItsNodeHasCrashed"}},
	},
	{
		name: "keep an abandoned write in the leader's queue", breaks: abandonedNeverRuns,
		file: "internal/kv/replication/replica/withdraw.go", in: "func (r *Replica) finishWithdrawn(",
		old: "return req.Call.IsAbandoned() || ", new: "return false && ",
		killers: []killer{{simTests, "TestAbandonedWritesNeverRunLater"}},
	},
	{
		name: "commit an abandoned transaction", breaks: abandonedNeverRuns,
		file: "internal/kv/commands/command/call.go", in: "func (c *Call) MustNotCommit(",
		old: "c.isAbandonedAs(abandonedAll)", new: "false",
		killers: []killer{{simTests, "TestAbandonedWritesNeverRunLater"}},
	},
	{
		name: "publish behind a timeout", breaks: pipelineStops,
		file: "internal/kv/protocol/resp/pipeline_stop.go", in: "func (c *conn) isStopped(", old: "case isPublish(spec):", new: "case false:",
		killers: []killer{stopTests},
	},
	{
		name: "run a write that has more time", breaks: pipelineStops,
		file: "internal/kv/node/router/outcome.go", in: "func (r *Router) reply(", old: "req.Call.Client.Abandon()", new: "",
		killers: []killer{{layoutTests, "TestWriteWithMoreTimeFailsBehindATimeout"}},
	},
}
