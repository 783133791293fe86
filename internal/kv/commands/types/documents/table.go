// Package documents implements the JSON commands, on top of package document.
//
// Most commands take a key and a path. With a JSONPath, the reply is an array with a result for each match. With a legacy path, it is a
// single result, and a path without a match is an error. A write changes all its matches or none.
//
// The behavior follows the documentation of Redis 8 and what its clients expect.
package documents

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

const (
	format = formats.Documents
	group  = "json"

	grows   = command.Write | command.DenyOOM
	shrinks = command.Write

	reads   = command.KeyRO | command.KeyAccess
	updates = command.KeyRW | command.KeyUpdate
	inserts = command.KeyRW | command.KeyInsert
	deletes = command.KeyRW | command.KeyDelete

	// perMatch is the complexity of a command that only finds its matches and changes them.
	perMatch = "O(M) for M matches"
)

// Commands lists the JSON commands. Since is a version of Redis's JSON module.
var Commands = []*command.Spec{
	{
		Name: "json.set", Arity: -4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(updates), Run: set,
		Length: addsArguments.length, LegacyLength: addsArguments.legacyLength, Multiplies: pathMultiplies,
		Cost: subtreeCost,
		Docs: command.Docs{
			Syntax: "key path value [NX | XX]", Since: "1.0.0", Complexity: "O(N) for a value of N bytes",
			Summary: "Stores a JSON document, replaces the values at a path, or adds a member to an object. NX requires that the path " +
				"has no match, and XX that it has one.",
			Difference: "FPHA is refused. Numbers keep their digits.",
		},
	},
	{
		Name: "json.mset", Arity: -4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.AllKeys(3, updates), Run: mSet,
		Length: addsTriples.length, LegacyLength: addsTriples.legacyLength, Multiplies: anyPathMultiplies,
		Cost: triplesCost,
		Docs: command.Docs{
			Syntax: "key path value [key path value ...]", Since: "2.6.0", Complexity: "O(N) for N bytes of values",
			Summary:    "JSON.SET for several keys or paths. If one fails, none has an effect.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "json.merge", Arity: 4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(updates), Run: merge,
		Length: addsArguments.length, LegacyLength: addsArguments.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{merges: true}.cost,
		Docs: command.Docs{
			Syntax: "key path value", Since: "2.6.0", Complexity: "O(N) for a patch of N bytes",
			Summary: "Applies a JSON merge patch (RFC 7396) to the values at a path.",
		},
	},
	{
		Name: "json.get", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: get,
		Docs: command.Docs{
			Syntax: "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]",
			Since:  "1.0.0", Complexity: "O(N) for a reply of N bytes",
			Summary:    "Returns the values at one or more paths as JSON text.",
			Difference: "FORMAT is refused.",
		},
	},
	{
		Name: "json.mget", Arity: -3, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Keys, Merge: command.MergeByKey,
		KeySpecs: []command.KeySpec{{Flags: reads, Begin: 1, Last: -2, Step: 1}}, Run: mGet,
		Cost: command.CostPerArgument(openBytes),
		Docs: command.Docs{
			Syntax: "key [key ...] path", Since: "1.0.0", Complexity: "O(N) for a reply of N bytes",
			Summary:    "JSON.GET of one path in several keys, with null for each key that lacks it.",
			Difference: command.EachPartition,
		},
	},
	{
		Name: "json.del", Arity: -2, Format: format, Group: group, Flags: shrinks, Scope: command.Key,
		KeySpecs: command.OneKey(deletes), Run: del,
		Cost: subtreeCost,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Deletes the values at a path, and the key if nothing is left of its document. Returns their number.",
		},
	},
	{
		Name: "json.forget", Arity: -2, Format: format, Group: group, Flags: shrinks, Scope: command.Key,
		KeySpecs: command.OneKey(deletes), Run: del,
		Cost: subtreeCost,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: perMatch,
			Summary: "The same as JSON.DEL.",
		},
	},
	{
		Name: "json.clear", Arity: -2, Format: format, Group: group, Flags: shrinks, Scope: command.Key,
		KeySpecs: command.OneKey(updates), Run: clearValues,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "2.0.0", Complexity: perMatch,
			Summary: "Empties the arrays and objects at a path, and sets the numbers to 0. Returns how many values have changed.",
		},
	},
	{
		Name: "json.type", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: typeOf,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Returns the types of the values at a path.",
		},
	},
	{
		Name: "json.toggle", Arity: 3, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(updates | command.KeyAccess), Run: toggle,
		Length: addsLetter.length, LegacyLength: addsLetter.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key path", Since: "2.0.0", Complexity: perMatch,
			Summary: "Negates the booleans at a path. Returns their new values.",
		},
	},
	{
		Name: "json.numincrby", Arity: 4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(updates | command.KeyAccess), Run: arithmetic(document.Number.Add),
		Length: addsDigits.length, LegacyLength: addsDigits.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key path value", Since: "1.0.0", Complexity: perMatch,
			Summary: "Adds to the numbers at a path. Returns their new values.",
		},
	},
	{
		Name: "json.nummultby", Arity: 4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(updates | command.KeyAccess), Run: arithmetic(document.Number.Multiply),
		Length: addsDigits.length, LegacyLength: addsDigits.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key path value", Since: "1.0.0", Complexity: perMatch,
			Summary: "Multiplies the numbers at a path. Returns their new values.",
		},
	},
	{
		Name: "json.strappend", Arity: -3, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: strAppend,
		Length: addsArguments.length, LegacyLength: addsArguments.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key [path] value", Since: "1.0.0", Complexity: "O(N) for a string of N bytes",
			Summary: "Appends a JSON string to the strings at a path. Returns their new lengths.",
		},
	},
	{
		Name: "json.strlen", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: strLen.run,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: "O(N) for a string of N bytes",
			Summary: "Returns the lengths of the strings at a path, in bytes.",
		},
	},
	{
		Name: "json.arrappend", Arity: -4, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: arrAppend,
		Length: addsArguments.length, LegacyLength: addsArguments.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key path value [value ...]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Appends values to the arrays at a path. Returns their new lengths.",
		},
	},
	{
		Name: "json.arrinsert", Arity: -5, Format: format, Group: group, Flags: grows, Scope: command.Key,
		KeySpecs: command.OneKey(inserts), Run: arrInsert,
		Length: addsArguments.length, LegacyLength: addsArguments.legacyLength, Multiplies: pathMultiplies,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key path index value [value ...]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Inserts values before an index of the arrays at a path. Returns their new lengths.",
		},
	},
	{
		Name: "json.arrindex", Arity: -4, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: arrIndex,
		Docs: command.Docs{
			Syntax: "key path value [start [stop]]", Since: "1.0.0", Complexity: "O(N) for an array of N bytes",
			Summary: "Returns the first index of a value in each array at a path, or -1. stop is exclusive, and 0 means the end.",
		},
	},
	{
		Name: "json.arrlen", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: arrLen.run,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Returns the lengths of the arrays at a path.",
		},
	},
	{
		Name: "json.arrpop", Arity: -2, Format: format, Group: group, Flags: shrinks, Scope: command.Key,
		KeySpecs: command.OneKey(deletes | command.KeyAccess), Run: arrPop,
		Cost: editing{pops: true}.cost,
		Docs: command.Docs{
			Syntax: "key [path [index]]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Removes and returns an element of each array at a path, by default the last.",
		},
	},
	{
		Name: "json.arrtrim", Arity: 5, Format: format, Group: group, Flags: shrinks, Scope: command.Key,
		KeySpecs: command.OneKey(deletes), Run: arrTrim,
		Cost: editing{}.cost,
		Docs: command.Docs{
			Syntax: "key path start stop", Since: "1.0.0", Complexity: perMatch,
			Summary: "Keeps only a range of each array at a path. Returns their new lengths.",
		},
	},
	{
		Name: "json.objkeys", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: objKeys.run,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: "O(N) for an object of N bytes",
			Summary: "Returns the names of the members of the objects at a path.",
		},
	},
	{
		Name: "json.objlen", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: objLen.run,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: perMatch,
			Summary: "Returns the numbers of members of the objects at a path.",
		},
	},
	{
		Name: "json.resp", Arity: -2, Format: format, Group: group, Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(reads), Run: resp,
		Docs: command.Docs{
			Syntax: "key [path]", Since: "1.0.0", Complexity: "O(N) for a reply of N bytes",
			Summary: "Returns the values at a path as nested replies.",
		},
	},
	{
		Name: "json.debug", Arity: -2, Format: format, Group: group,
		Docs: command.Docs{Since: "1.0.0", Summary: "Inspects how a document is stored."},
		Subcommands: []*command.Spec{
			{
				Name: "memory", Arity: -3, Format: format, Flags: command.ReadOnly, Scope: command.Key,
				KeySpecs: command.KeyAt(2, reads), Run: debugMemory,
				Docs: command.Docs{
					Syntax: "key [path]", Since: "1.0.0", Complexity: perMatch,
					Summary: "Returns the sizes of the values at a path, in bytes.",
				},
			},
			{
				Name: "help", Arity: 2, Format: format, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "1.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
}
