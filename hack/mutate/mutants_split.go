package main

// splitKillers selects the tests that split partitions.
var splitKillers = []killer{{nodeTests, "TestSplitUnderLoad"}, {simTests, "TestPartitionsSplit"}}

// splitMutants break partition splits.
var splitMutants = []mutant{
	{
		name: "queue steps behind other writes", breaks: "a split does not make transactions wait for the writes that wait for them",
		file: "internal/kv/node/router/submit.go", in: "func keepsOrder(",
		old: " && !req.Call.Spec.IsTxnRequest()", new: "",
		killers: []killer{{nodeTests, "TestStepsOvertakeQueuedWrites"}},
	},
	{
		name: "execute in the parent after a split", breaks: "a command is executed in the partition that has its keys",
		file: "internal/kv/commands/command/split.go", in: "func (c *Call) IsWrongPartition(",
		old: "return c.Extent != extent", new: "return false",
		killers: splitKillers,
	},
	{
		name: "overtake a write that a split rejected", breaks: "the commands of a connection take effect in order while their partition splits",
		file: "internal/kv/commands/command/split.go", in: "func (c *Call) ChecksSplits(", old: "c.Ordered || ", new: "",
		killers: []killer{{nodeTests, "TestNoCallOvertakesOneThatASplitRejected"}, {simTests, "TestMixedWorkloadKeepsItsOrder"}},
	},
	{
		name: "replay with the current partitions", breaks: "an entry has the same effect whatever cluster map the node has",
		file: "internal/kv/commands/command/context.go", in: "func (c *Context) SetStore(",
		old: "st.Slots.OwnsAll()", new: "partitions <= 1",
		killers: []killer{{"./internal/kv/replication/state", "TestWritesDoNotDependOnTheClusterMap"}},
	},
	{
		name: "truncate a log that a child needs", breaks: "a partition retains its log as long as a child partition needs it",
		file: "internal/kv/replication/replica/compaction.go", in: "func (r *Replica) maybeCompact(",
		old: "len(r.pendingChildren) > 0 || ", new: "",
		killers: []killer{{replicaTests, "TestParentKeepsItsLog"}},
	},
	{
		name: "retry a transaction at the parent", breaks: "a transaction or script in flight during a split follows its keys",
		file: "internal/kv/node/router/split.go", in: "func (v *View) isStaleRoute(",
		old: "return spec.AnyKey(", new: "return false && spec.AnyKey(",
		killers: []killer{{nodeTests, "TestInternalCommandsFollowTheirKeysAfterSplit"}},
	},
	{
		name: "miss a split that a merge has undone", breaks: "the commands of a connection take effect in order across splits and merges",
		file: "internal/kv/node/router/split.go", in: "func (v *View) isStaleRoute(",
		old: "return req.Call.Sequential && ", new: "return false && ",
		killers: []killer{{"./internal/kv/node/router", "TestWritesStayBehindReroutedOneWhenSplitIsUndone"}},
	},
}
