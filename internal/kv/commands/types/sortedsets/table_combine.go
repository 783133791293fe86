package sortedsets

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// The complexities of commands that combine several keys.
const (
	unionComplexity = "O(N+M*log(M)) for N members in all keys and M in the result"
	interComplexity = "O(N*K+M*log(M)) for K keys, N members in the smallest and M in the result"
	diffComplexity  = "O(N*K+M*log(M)) for K keys, N members in the first and M in the result"
)

var combiningCommands = []*command.Spec{
	{
		Name: "zunion", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      zUnion, OptionFormat: aggregateFormat,
		Cost: costOf(unionWork, 1),
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
			Since:  "6.2.0", Complexity: unionComplexity,
			Summary:    "Computes the union of sorted sets. Scores are summed by default.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zinter", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      zInter, OptionFormat: aggregateFormat,
		Cost: costOf(interWork, 1),
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
			Since:  "6.2.0", Complexity: interComplexity,
			Summary:    "Computes the intersection of sorted sets. Scores are summed by default.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zdiff", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      zDiff,
		Cost:     costOf(diffWork, 1),
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] [WITHSCORES]",
			Since:  "6.2.0", Complexity: diffComplexity,
			Summary:    "Returns the members of the first sorted set that are in none of the others.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zintercard", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      interCount,
		Cost:     interCountCost,
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] [LIMIT limit]",
			Since:  "7.0.0", Complexity: "O(N*K) for K keys and N members in the smallest",
			Summary:    "Counts the members in the intersection of sorted sets, stopping at LIMIT.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zunionstore", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs,
		Run:      unionStore, OptionFormat: aggregateFormat, Length: unionLength,
		Cost: costOf(unionWork, 2),
		Docs: command.Docs{
			Syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
			Since:  "2.0.0", Complexity: unionComplexity,
			Summary:    "Stores the result of ZUNION in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zinterstore", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs,
		Run:      interStore, OptionFormat: aggregateFormat, Length: interLength,
		Cost: costOf(interWork, 2),
		Docs: command.Docs{
			Syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
			Since:  "2.0.0", Complexity: interComplexity,
			Summary:    "Stores the result of ZINTER in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "zdiffstore", Arity: -4, Format: format, Group: "sorted-set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs,
		Run:      diffStore, Length: diffLength,
		Cost: costOf(diffWork, 2),
		Docs: command.Docs{
			Syntax: "destination numkeys key [key ...]",
			Since:  "6.2.0", Complexity: diffComplexity,
			Summary:    "Stores the result of ZDIFF in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
}

// storeKeySpecs describes a destination key at argument 1, followed by numkeys and the source keys.
var storeKeySpecs = append(command.OneKey(command.KeyOW|command.KeyUpdate), countedKeys(2, command.KeyRO|command.KeyAccess)...)
