package main

// splitKillers selects the tests that split partitions.
var splitting = []killer{{nodeTests, "TestAPartitionSplits"}, {simTests, "TestPartitionsSplit"}}

// splitMutants break partition splits.
var splitMutants = []mutant{
	{
		name: "execute in the parent after a split", breaks: "a command is executed in the partition that has its keys",
		file: "internal/kv/command/split.go", in: "func (c *Call) IsAstray(",
		old: "return c.Splits != splits", new: "return false",
		killers: splitting,
	},
	{
		name: "truncate a log that a child needs", breaks: "a partition retains its log as long as a child partition needs it",
		file: "internal/kv/replica/snapshot.go", in: "func (r *Replica) maybeCompact(",
		old: "len(r.owing) > 0 || ", new: "",
		killers: splitting,
	},
}
