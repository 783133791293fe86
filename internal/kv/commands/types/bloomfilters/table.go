// Package bloomfilters implements the BF commands, on top of keyspace.Bloom.
//
// The behavior follows the documentation of Redis 8 and what its clients expect.
package bloomfilters

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	format = formats.BloomFilters
	group  = "bf"

	grows   = command.Write | command.DenyOOM
	reads   = command.KeyRO | command.KeyAccess
	inserts = command.KeyRW | command.KeyInsert

	oneItem   = "O(F) for F sub-filters"
	manyItems = "O(N*F) for N items and F sub-filters"
)

// errorBytes is the memory for an item that a full filter answers with an error, while the reply grows.
const errorBytes = 300

// Commands lists the Bloom filter commands. Since is a version of Redis's Bloom module.
var Commands = []*command.Spec{
	{
		Name: "bf.reserve", Arity: -4, Format: format, Group: group, Flags: grows | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: reserve, Length: reserveLength,
		Docs: command.Docs{
			Syntax: "key error_rate capacity [EXPANSION expansion] [NONSCALING]", Since: "1.0.0",
			Summary:    "Creates an empty Bloom filter for a number of items and a rate of false positives.",
			Difference: "A filter can have 64 MiB. Its memory must be available, but is allocated as items arrive.",
		},
	},
	{
		Name: "bf.add", Arity: 3, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: add.run, Length: add.length, Allocation: add.allocation,
		Docs: command.Docs{
			Syntax: "key item", Since: "1.0.0", Complexity: oneItem,
			Summary: "Adds an item to a Bloom filter, which it creates if necessary. Returns whether the item is new.",
		},
	},
	{
		Name: "bf.madd", Arity: -3, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: mAdd.run, Length: mAdd.length, Allocation: mAdd.allocation,
		Cost: command.CostPerArgument(errorBytes),
		Docs: command.Docs{Syntax: "key item [item ...]", Since: "1.0.0", Complexity: manyItems, Summary: "BF.ADD for several items."},
	},
	{
		Name: "bf.insert", Arity: -4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: insert.run, Length: insert.length, Allocation: insert.allocation,
		Cost: command.CostPerArgument(errorBytes),
		Docs: command.Docs{
			Syntax: "key [CAPACITY capacity] [ERROR error_rate] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]",
			Since:  "1.0.0", Complexity: manyItems,
			Summary: "BF.MADD with the parameters for a filter that does not exist yet. NOCREATE requires that it exists.",
		},
	},
	{
		Name: "bf.exists", Arity: 3, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: exists,
		Docs: command.Docs{
			Syntax: "key item", Since: "1.0.0", Complexity: oneItem,
			Summary: "Returns whether an item may have been added to a Bloom filter.",
		},
	},
	{
		Name: "bf.mexists", Arity: -3, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: mExists,
		Docs: command.Docs{Syntax: "key item [item ...]", Since: "1.0.0", Complexity: manyItems, Summary: "BF.EXISTS for several items."},
	},
	{
		Name: "bf.card", Arity: 2, Format: format, Group: group, Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: card,
		Docs: command.Docs{Syntax: "key", Since: "2.4.4", Summary: "Returns the number of items that a Bloom filter has accepted as new."},
	},
	{
		Name: "bf.info", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: info,
		Docs: command.Docs{
			Syntax: "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]", Since: "1.0.0",
			Summary:    "Describes a Bloom filter.",
			Difference: "SIZE measures ringkv's encoding, with all blocks allocated.",
		},
	},
}
