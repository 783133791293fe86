package sortedsets

import "github.com/ringkv/ringkv/internal/kv/command"

// The complexities of commands that combine several keys.
const (
	unionComplexity = "O(N+M*log(M)) for N members in all keys and M in the result"
	interComplexity = "O(N*K+M*log(M)) for K keys, N members in the smallest and M in the result"
	diffComplexity  = "O(N*K+M*log(M)) for K keys, N members in the first and M in the result"
)

var combiningCommands = []*command.Spec{
	{
		Name:   "zunion",
		Syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]",
		Arity:  -3, Format: format,
		Flags: command.ReadOnly | command.Heavy, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      zUnion,
		Group:    "sorted-set", Since: "6.2.0", Complexity: unionComplexity,
		Summary:    "Computes the union of sorted sets. Scores are summed by default.",
		Difference: command.AcrossSlots,
	},
	{
		Name:   "zinter",
		Syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]",
		Arity:  -3, Format: format,
		Flags: command.ReadOnly | command.Heavy, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      zInter,
		Group:    "sorted-set", Since: "6.2.0", Complexity: interComplexity,
		Summary:    "Computes the intersection of sorted sets. Scores are summed by default.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "zdiff", Syntax: "numkeys key [key ...] [WITHSCORES]", Arity: -3, Format: format,
		Flags: command.ReadOnly | command.Heavy, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      zDiff,
		Group:    "sorted-set", Since: "6.2.0", Complexity: diffComplexity,
		Summary:    "Returns the members of the first sorted set that are in none of the others.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "zintercard", Syntax: "numkeys key [key ...] [LIMIT limit]", Arity: -3, Format: format,
		Flags: command.ReadOnly | command.Heavy, Scope: command.Key,
		KeySpecs: countedKeys(1, command.KeyRO|command.KeyAccess),
		Run:      interCount,
		Group:    "sorted-set", Since: "7.0.0", Complexity: "O(N*K) for K keys and N members in the smallest",
		Summary:    "Counts the members in the intersection of sorted sets, stopping at LIMIT.",
		Difference: command.AcrossSlots,
	},
	{
		Name:   "zunionstore",
		Syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]",
		Arity:  -4, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs,
		Run:      unionStore, Length: unionLength,
		Group: "sorted-set", Since: "2.0.0", Complexity: unionComplexity,
		Summary:    "Stores the result of ZUNION in a destination key and returns its size.",
		Difference: command.AcrossSlots,
	},
	{
		Name:   "zinterstore",
		Syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]",
		Arity:  -4, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs,
		Run:      interStore, Length: interLength,
		Group: "sorted-set", Since: "2.0.0", Complexity: interComplexity,
		Summary:    "Stores the result of ZINTER in a destination key and returns its size.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "zdiffstore", Syntax: "destination numkeys key [key ...]", Arity: -4, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs,
		Run:      diffStore, Length: diffLength,
		Group: "sorted-set", Since: "6.2.0", Complexity: diffComplexity,
		Summary:    "Stores the result of ZDIFF in a destination key and returns its size.",
		Difference: command.AcrossSlots,
	},
}

// storeKeySpecs describes a destination key at argument 1, followed by numkeys and the source keys.
var storeKeySpecs = append(command.OneKey(command.KeyOW|command.KeyUpdate), countedKeys(2, command.KeyRO|command.KeyAccess)...)
