// Package sets implements the set commands.
package sets

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// format is the first batch format that supports sets.
const format = formats.Collections

// memberOrderNote documents how commands that return many members differ from Redis.
const memberOrderNote = "Member order differs from Redis: integers are not sorted."

// Commands lists the set commands.
var Commands = []*command.Spec{
	{
		Name: "sadd", Arity: -3, Format: format, Group: "set",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      add,
		Docs: command.Docs{
			Syntax: "key member [member ...]",
			Since:  "1.0.0", Complexity: "O(N) for N members",
			Summary: "Adds members to a set. Returns the number of new members.",
		},
	},
	{
		Name: "srem", Arity: -3, Format: format, Group: "set",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      remove,
		Docs: command.Docs{
			Syntax: "key member [member ...]",
			Since:  "1.0.0", Complexity: "O(N) for N members",
			Summary: "Removes members from a set and returns the number removed.",
		},
	},
	{
		Name: "smove", Arity: 4, Format: format, Group: "set",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs:            command.SourceAndDestination(command.KeyRW|command.KeyAccess|command.KeyDelete, command.KeyRW|command.KeyInsert),
		Run:                 move,
		CrossPartitionHooks: command.CrossPartitionHooks{Phases: movePhases},
		Docs: command.Docs{
			Syntax:     "source destination member",
			Since:      "1.0.0",
			Summary:    "Moves a member between two sets. Returns 1 if it was in the source.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "sismember", Arity: 3, Format: format, Group: "set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      isMember,
		Docs:     command.Docs{Syntax: "key member", Since: "1.0.0", Summary: "Returns 1 if the member is in the set, and 0 otherwise."},
	},
	{
		Name: "smismember", Arity: -3, Format: format, Group: "set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      areMembers,
		Docs: command.Docs{
			Syntax: "key member [member ...]",
			Since:  "6.2.0", Complexity: "O(N) for N members",
			Summary: "SISMEMBER for several members.",
		},
	},
	{
		Name: "scard", Arity: 2, Format: format, Group: "set",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      count,
		Docs:     command.Docs{Syntax: "key", Since: "1.0.0", Summary: "Returns a set's member count."},
	},
	{
		Name: "smembers", Arity: 2, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      members,
		Docs: command.Docs{
			Syntax: "key",
			Since:  "1.0.0", Complexity: "O(N) for N members",
			Summary:    "Returns every member of a set. Use SSCAN for large sets.",
			Tips:       []string{"nondeterministic_output_order"},
			Difference: memberOrderNote,
		},
	},
	{
		Name: "sscan", Arity: -3, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      scan,
		Cost:     command.ElementScanCost,
		Docs: command.Docs{
			Syntax: "key cursor [MATCH pattern] [COUNT count]",
			Since:  "2.8.0", Complexity: "O(N) for a count of N",
			Summary: "Returns one page of a set's members, and the cursor for the next page.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "spop", Arity: -2, Format: format, Group: "set",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      pop,
		Docs: command.Docs{
			Syntax: "key [count]",
			Since:  "1.0.0", Complexity: "O(N) for N members",
			Summary: "Removes and returns random members of a set, one by default.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "srandmember", Arity: -2, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      randomMember,
		Cost:     command.RandomElementsCost,
		Docs: command.Docs{
			Syntax: "key [count]",
			Since:  "1.0.0", Complexity: "O(N) for N members",
			Summary: "Returns distinct random members of a set, one by default. A negative count allows duplicates.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "sinter", Arity: -2, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.AllKeys(1, command.KeyRO|command.KeyAccess),
		Run:      inter,
		Cost:     visits(interVisits).from(1),
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "1.0.0", Complexity: "O(N*M) for M sets and N members in the smallest",
			Summary:    "Computes the intersection of sets.",
			Tips:       []string{"nondeterministic_output_order"},
			Difference: command.AcrossSlots + " " + memberOrderNote,
		},
	},
	{
		Name: "sintercard", Arity: -3, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: command.KeyRO | command.KeyAccess, Begin: 1, Step: 1, ByCount: true}},
		Run:      interCount,
		Cost:     interCountCost,
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] [LIMIT limit]",
			Since:  "7.0.0", Complexity: "O(N*M) for M sets and N members in the smallest",
			Summary:    "Counts the members in the intersection of sets, stopping at LIMIT.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "sinterstore", Arity: -3, Format: format, Group: "set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs(command.KeyRW | command.KeyUpdate),
		Run:      interStore, Length: interLength,
		Cost: visits(interVisits).from(2),
		Docs: command.Docs{
			Syntax: "destination key [key ...]",
			Since:  "1.0.0", Complexity: "O(N*M) for M sets and N members in the smallest",
			Summary:    "Stores the result of SINTER in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "sunion", Arity: -2, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.AllKeys(1, command.KeyRO|command.KeyAccess),
		Run:      union,
		Cost:     unionCost,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "1.0.0", Complexity: "O(N) for N members in all sets",
			Summary:    "Computes the union of sets.",
			Tips:       []string{"nondeterministic_output_order"},
			Difference: command.AcrossSlots + " " + memberOrderNote,
		},
	},
	{
		Name: "sunionstore", Arity: -3, Format: format, Group: "set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs(command.KeyOW | command.KeyUpdate),
		Run:      unionStore, Length: unionLength,
		Cost: visits(unionVisits).from(2),
		Docs: command.Docs{
			Syntax: "destination key [key ...]",
			Since:  "1.0.0", Complexity: "O(N) for N members in all sets",
			Summary:    "Stores the result of SUNION in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "sdiff", Arity: -2, Format: format, Group: "set",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.AllKeys(1, command.KeyRO|command.KeyAccess),
		Run:      diff,
		Cost:     visits(diffVisits).from(1),
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "1.0.0", Complexity: "O(N*M) for M sets and N members in the first",
			Summary:    "Returns the members of the first set that are in none of the others.",
			Tips:       []string{"nondeterministic_output_order"},
			Difference: command.AcrossSlots + " " + memberOrderNote,
		},
	},
	{
		Name: "sdiffstore", Arity: -3, Format: format, Group: "set",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: storeKeySpecs(command.KeyOW | command.KeyUpdate),
		Run:      diffStore, Length: diffLength,
		Cost: visits(diffVisits).from(2),
		Docs: command.Docs{
			Syntax: "destination key [key ...]",
			Since:  "1.0.0", Complexity: "O(N*M) for M sets and N members in the first",
			Summary:    "Stores the result of SDIFF in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
}

// storeKeySpecs describes a destination key at argument 1, followed by the source keys.
func storeKeySpecs(destination command.KeyFlags) []command.KeySpec {
	return []command.KeySpec{
		{Flags: destination, Begin: 1, Step: 1},
		{Flags: command.KeyRO | command.KeyAccess, Begin: 2, Last: -1, Step: 1},
	}
}
