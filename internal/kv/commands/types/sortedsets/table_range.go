package sortedsets

import "github.com/ringkv/ringkv/internal/kv/commands/command"

const (
	// rangeComplexity is the complexity of commands that return a contiguous range.
	rangeComplexity = "O(log(N)+M) for M members to return"
	// lexOrderNote documents how lexicographic ranges differ from Redis.
	lexOrderNote = "If the scores differ and put members out of lexicographic order, the result can differ from Redis, where it is also " +
		"unspecified."
)

var rangeCommands = []*command.Spec{
	{
		Name: "zrange", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      zRange,
		Docs: command.Docs{
			Syntax: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
			Since:  "1.2.0", Complexity: rangeComplexity,
			Summary:    "Returns a range of members by rank, by score or in lexicographic order.",
			Difference: lexOrderNote,
		},
	},
	{
		Name: "zrangestore", Arity: -5, Format: format, Group: "sorted-set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.SourceAndDestination(command.KeyOW|command.KeyUpdate, command.KeyRO|command.KeyAccess),
		Run:      rangeStore, Length: rangeLength, LegacyLength: legacyRangeLength,
		Docs: command.Docs{
			Syntax: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
			Since:  "6.2.0", Complexity: "O(M*log(N)) for M members to store",
			Summary:    "Stores the result of ZRANGE in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zrevrange", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRange,
		Docs: command.Docs{
			Syntax: "key start stop [WITHSCORES]",
			Since:  "1.2.0", Complexity: rangeComplexity, Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with REV"},
			Summary: "Returns a range of members by rank, highest score first.",
		},
	},
	{
		Name: "zrangebyscore", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      rangeByScore,
		Docs: command.Docs{
			Syntax: "key min max [WITHSCORES] [LIMIT offset count]",
			Since:  "1.0.5", Complexity: rangeComplexity, Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with BYSCORE"},
			Summary: "Returns the members between two scores.",
		},
	},
	{
		Name: "zrevrangebyscore", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRangeByScore,
		Docs: command.Docs{
			Syntax: "key max min [WITHSCORES] [LIMIT offset count]",
			Since:  "2.2.0", Complexity: rangeComplexity,
			Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with REV and BYSCORE"},
			Summary:    "Returns the members between two scores, highest score first.",
		},
	},
	{
		Name: "zrangebylex", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      rangeByLex,
		Docs: command.Docs{
			Syntax: "key min max [LIMIT offset count]",
			Since:  "2.8.9", Complexity: rangeComplexity, Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with BYLEX"},
			Summary:    "Returns a lexicographic range of members. All members must have the same score.",
			Difference: lexOrderNote,
		},
	},
	{
		Name: "zrevrangebylex", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRangeByLex,
		Docs: command.Docs{
			Syntax: "key max min [LIMIT offset count]",
			Since:  "2.8.9", Complexity: rangeComplexity,
			Deprecated: command.Deprecation{Since: "6.2.0", Instead: "ZRANGE with REV and BYLEX"},
			Summary:    "Returns a lexicographic range of members in reverse order. All members must have the same score.",
			Difference: lexOrderNote,
		},
	},
	{
		Name: "zcount", Arity: 4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      countByScore,
		Docs: command.Docs{
			Syntax: "key min max",
			Since:  "2.0.0", Complexity: "O(log(N))",
			Summary: "Counts the members between two scores.",
		},
	},
	{
		Name: "zlexcount", Arity: 4, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      countByLex,
		Docs: command.Docs{
			Syntax: "key min max",
			Since:  "2.8.9", Complexity: "O(log(N))",
			Summary:    "Counts the members in a lexicographic range. All members must have the same score.",
			Difference: lexOrderNote,
		},
	},
	{
		Name: "zremrangebyrank", Arity: 4, Format: format, Group: "sorted-set",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      removeByRank,
		Docs: command.Docs{
			Syntax: "key start stop",
			Since:  "2.0.0", Complexity: "O(M*log(N)) for M members to remove",
			Summary: "Removes the members between two ranks and returns the number removed.",
		},
	},
	{
		Name: "zremrangebyscore", Arity: 4, Format: format, Group: "sorted-set",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      removeByScore,
		Docs: command.Docs{
			Syntax: "key min max",
			Since:  "1.2.0", Complexity: "O(M*log(N)) for M members to remove",
			Summary: "Removes the members between two scores and returns the number removed.",
		},
	},
	{
		Name: "zremrangebylex", Arity: 4, Format: format, Group: "sorted-set",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      removeByLex,
		Docs: command.Docs{
			Syntax: "key min max",
			Since:  "2.8.9", Complexity: "O(M*log(N)) for M members to remove",
			Summary:    "Removes a lexicographic range of members and returns the number removed. All members must have the same score.",
			Difference: lexOrderNote,
		},
	},
}
