package sortedsets

import "github.com/ringkv/ringkv/internal/kv/command"

const (
	// rangeComplexity is the complexity of commands that return a contiguous range.
	rangeComplexity = "O(log(N)+M) for M members to return"
	// lexOrderNote documents how lexicographic ranges differ from Redis.
	lexOrderNote = "If the scores differ and put members out of lexicographic order, the result can differ from Redis, where it is also " +
		"unspecified."
)

var rangeCommands = []*command.Spec{
	{
		Name: "zrange", Syntax: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      zRange,
		Group:    "sorted-set", Since: "1.2.0", Complexity: rangeComplexity,
		Summary:    "Returns a range of members by rank, by score or in lexicographic order.",
		Difference: lexOrderNote,
	},
	{
		Name: "zrangestore", Syntax: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]", Arity: -5, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.SourceAndDestination(command.KeyOW|command.KeyUpdate, command.KeyRO|command.KeyAccess),
		Run:      rangeStore, Length: rangeLength,
		Group: "sorted-set", Since: "6.2.0", Complexity: "O(M*log(N)) for M members to store",
		Summary:    "Stores the result of ZRANGE in a destination key and returns its size.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "zrevrange", Syntax: "key start stop [WITHSCORES]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRange,
		Group:    "sorted-set", Since: "1.2.0", Complexity: rangeComplexity,
		Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with REV"},
		Summary:    "Returns a range of members by rank, highest score first.",
	},
	{
		Name: "zrangebyscore", Syntax: "key min max [WITHSCORES] [LIMIT offset count]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      rangeByScore,
		Group:    "sorted-set", Since: "1.0.5", Complexity: rangeComplexity,
		Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with BYSCORE"},
		Summary:    "Returns the members between two scores.",
	},
	{
		Name: "zrevrangebyscore", Syntax: "key max min [WITHSCORES] [LIMIT offset count]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRangeByScore,
		Group:    "sorted-set", Since: "2.2.0", Complexity: rangeComplexity,
		Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with REV and BYSCORE"},
		Summary:    "Returns the members between two scores, highest score first.",
	},
	{
		Name: "zrangebylex", Syntax: "key min max [LIMIT offset count]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      rangeByLex,
		Group:    "sorted-set", Since: "2.8.9", Complexity: rangeComplexity,
		Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with BYLEX"},
		Summary:    "Returns a lexicographic range of members. All members must have the same score.",
		Difference: lexOrderNote,
	},
	{
		Name: "zrevrangebylex", Syntax: "key max min [LIMIT offset count]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRangeByLex,
		Group:    "sorted-set", Since: "2.8.9", Complexity: rangeComplexity,
		Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with REV and BYLEX"},
		Summary:    "Returns a lexicographic range of members in reverse order. All members must have the same score.",
		Difference: lexOrderNote,
	},
	{
		Name: "zcount", Syntax: "key min max", Arity: 4, Format: format,
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      countByScore,
		Group:    "sorted-set", Since: "2.0.0", Complexity: "O(log(N))",
		Summary: "Counts the members between two scores.",
	},
	{
		Name: "zlexcount", Syntax: "key min max", Arity: 4, Format: format,
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      countByLex,
		Group:    "sorted-set", Since: "2.8.9", Complexity: "O(log(N))",
		Summary:    "Counts the members in a lexicographic range. All members must have the same score.",
		Difference: lexOrderNote,
	},
	{
		Name: "zremrangebyrank", Syntax: "key start stop", Arity: 4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      removeByRank,
		Group:    "sorted-set", Since: "2.0.0", Complexity: "O(M*log(N)) for M members to remove",
		Summary: "Removes the members between two ranks and returns the number removed.",
	},
	{
		Name: "zremrangebyscore", Syntax: "key min max", Arity: 4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      removeByScore,
		Group:    "sorted-set", Since: "1.2.0", Complexity: "O(M*log(N)) for M members to remove",
		Summary: "Removes the members between two scores and returns the number removed.",
	},
	{
		Name: "zremrangebylex", Syntax: "key min max", Arity: 4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      removeByLex,
		Group:    "sorted-set", Since: "2.8.9", Complexity: "O(M*log(N)) for M members to remove",
		Summary:    "Removes a lexicographic range of members and returns the number removed. All members must have the same score.",
		Difference: lexOrderNote,
	},
}
