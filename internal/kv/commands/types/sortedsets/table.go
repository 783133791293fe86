// Package sortedsets implements the sorted set commands. Their blocking variants are in package waiting.
package sortedsets

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// format is the first batch format that supports sorted sets.
const format = formats.Collections

// Commands lists the sorted set commands.
var Commands = slices.Concat(memberCommands, rangeCommands, combiningCommands)

var memberCommands = []*command.Spec{
	{
		Name: "zadd", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      zAdd,
		Docs: command.Docs{
			Syntax: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
			Since:  "1.2.0", Complexity: "O(M*log(N)) for M members to add",
			Summary: "Adds members to a sorted set or updates their scores. Returns the number of new members.",
		},
	},
	{
		Name: "zincrby", Arity: 4, Format: format, Group: "sorted-set",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrBy,
		Docs: command.Docs{
			Syntax: "key increment member",
			Since:  "1.2.0", Complexity: "O(log(N))",
			Summary: "Increments a member's score and returns the result. A missing member counts as 0.",
		},
	},
	{
		Name: "zrem", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      remove,
		Docs: command.Docs{
			Syntax: "key member [member ...]",
			Since:  "1.2.0", Complexity: "O(M*log(N)) for M members to remove",
			Summary: "Removes members from a sorted set and returns the number removed.",
		},
	},
	{
		Name: "zcard", Arity: 2, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      count,
		Docs:     command.Docs{Syntax: "key", Since: "1.2.0", Summary: "Returns a sorted set's member count."},
	},
	{
		Name: "zscore", Arity: 3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      score,
		Docs:     command.Docs{Syntax: "key member", Since: "1.2.0", Complexity: "O(log(N))", Summary: "Returns a member's score."},
	},
	{
		Name: "zmscore", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      scores,
		Docs: command.Docs{
			Syntax: "key member [member ...]",
			Since:  "6.2.0", Complexity: "O(M*log(N)) for M members",
			Summary: "Returns the scores of several members, with null for each missing member.",
		},
	},
	{
		Name: "zrank", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      rank,
		Docs: command.Docs{
			Syntax: "key member [WITHSCORE]",
			Since:  "2.0.0", Complexity: "O(log(N))",
			Summary: "Returns a member's rank, counting from 0 at the lowest score.",
		},
	},
	{
		Name: "zrevrank", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      reverseRank,
		Docs: command.Docs{
			Syntax: "key member [WITHSCORE]",
			Since:  "2.0.0", Complexity: "O(log(N))",
			Summary: "Returns a member's rank, counting from 0 at the highest score.",
		},
	},
	{
		Name: "zscan", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      scan,
		Cost:     command.ElementScanCost,
		Docs: command.Docs{
			Syntax: "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
			Since:  "2.8.0", Complexity: "O(M) for a count of M",
			Summary:    "Returns one page of a sorted set's members and scores, and the cursor for the next page.",
			Tips:       []string{"nondeterministic_output"},
			Difference: "Also accepts NOSCORES, as in Valkey 8.",
		},
	},
	{
		Name: "zrandmember", Arity: -2, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      randomMember,
		Cost:     command.RandomElementsCost,
		Docs: command.Docs{
			Syntax: "key [count [WITHSCORES]]",
			Since:  "6.2.0", Complexity: "O(M*log(N)) for M members to return",
			Summary: "Returns distinct random members of a sorted set, one by default. A negative count allows duplicates.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "zpopmin", Arity: -2, Format: format, Group: "sorted-set",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      popMin,
		Docs: command.Docs{
			Syntax: "key [count]",
			Since:  "5.0.0", Complexity: "O(M*log(N)) for M members to return",
			Summary: "Removes and returns the lowest-scoring members with their scores, one by default.",
		},
	},
	{
		Name: "zpopmax", Arity: -2, Format: format, Group: "sorted-set",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      popMax,
		Docs: command.Docs{
			Syntax: "key [count]",
			Since:  "5.0.0", Complexity: "O(M*log(N)) for M members to return",
			Summary: "Removes and returns the highest-scoring members with their scores, one by default.",
		},
	},
	{
		Name: "zmpop", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.Write, Scope: command.Key,
		KeySpecs:            countedKeys(1, command.KeyRW|command.KeyAccess|command.KeyDelete),
		Run:                 mPop,
		CrossPartitionHooks: command.CrossPartitionHooks{Phases: mPopPhases},
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
			Since:  "7.0.0", Complexity: "O(K+M*log(N)) for K keys and M members to return",
			Summary:    "Pops the lowest- or highest-scoring members from the first non-empty sorted set.",
			Difference: command.AcrossSlots,
		},
	},
}

// countedKeys returns the key spec for keys preceded by a numkeys argument at index count.
func countedKeys(count int, flags command.KeyFlags) []command.KeySpec {
	return []command.KeySpec{{Flags: flags, Begin: count, Step: 1, ByCount: true}}
}
