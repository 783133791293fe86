// Package hyperloglog implements the HyperLogLog commands, which estimate the number of distinct elements without
// storing them. A HyperLogLog is a string in the Redis format, so GET, DUMP and backups need no special handling.
package hyperloglog

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// format is the first batch format that supports these commands.
const format = formats.Collections

// Commands lists the HyperLogLog commands.
var Commands = []*command.Spec{
	{
		Name: "pfadd", Arity: -2, Format: format, Group: "hyperloglog",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      add,
		Length:   func(_ *store.Store, args [][]byte) (key []byte, length int64) { return args[1], denseBytes },
		Docs: command.Docs{
			Syntax: "key [element [element ...]]",
			Since:  "2.8.9", Complexity: "O(1) for each element",
			Summary: "Adds elements to a HyperLogLog. Returns 1 if the estimate may have changed.",
		},
	},
	{
		Name: "pfcount", Arity: -2, Format: format, Group: "hyperloglog",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.AllKeys(1, command.KeyRO|command.KeyAccess),
		Run:      count,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "2.8.9", Complexity: "O(N) for N keys",
			Summary:    "Estimates the number of distinct elements in one or more HyperLogLogs, with a standard error of 0.81%.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "pfmerge", Arity: -2, Format: format, Group: "hyperloglog",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyRW | command.KeyAccess | command.KeyInsert, Begin: 1, Step: 1},
			{Flags: command.KeyRO | command.KeyAccess, Begin: 2, Last: -1, Step: 1},
		},
		Run:    merge,
		Length: func(_ *store.Store, args [][]byte) (key []byte, length int64) { return args[1], denseBytes },
		Docs: command.Docs{
			Syntax: "destkey [sourcekey [sourcekey ...]]",
			Since:  "2.8.9", Complexity: "O(N) for N keys",
			Summary:    "Merges HyperLogLogs into a destination key.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "pfdebug", Arity: 3, Format: format, Group: "hyperloglog",
		Flags: command.Write | command.DenyOOM | command.Admin, Scope: command.Key,
		KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyAccess|command.KeyUpdate),
		Run:      debug,
		Length:   func(_ *store.Store, args [][]byte) (key []byte, length int64) { return args[2], denseBytes },
		Docs: command.Docs{
			Syntax: "subcommand key",
			Since:  "2.8.9", Complexity: "O(1)",
			Summary: "Inspects a HyperLogLog's representation (ENCODING, DECODE, GETREG) or converts it to the dense encoding (TODENSE).",
		},
	},
	{
		Name: "pfselftest", Arity: 1, Group: "hyperloglog",
		Flags: command.Admin,
		Docs: command.Docs{
			Since: "2.8.9", Complexity: "A few milliseconds",
			Summary: "Checks the accuracy of the HyperLogLog implementation on generated data.",
		},
	},
}
