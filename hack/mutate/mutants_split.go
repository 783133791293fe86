package main

// splitKillers selects the tests that split partitions.
var splitKillers = []killer{{nodeTests, "TestSplitUnderLoad"}, {simTests, "TestPartitionsSplit"}}

// splitMutants break partition splits.
var splitMutants = []mutant{
	{
		name: "execute in the parent after a split", breaks: "a command is executed in the partition that has its keys",
		file: "internal/kv/command/split.go", in: "func (c *Call) IsWrongPartition(",
		old: "return c.Splits != splits", new: "return false",
		killers: splitKillers,
	},
	{
		name: "truncate a log that a child needs", breaks: "a partition retains its log as long as a child partition needs it",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) maybeCompact(",
		old: "len(r.pendingChildren) > 0 || ", new: "",
		killers: splitKillers,
	},
}
