// Package strings implements the string, counter and bitmap commands.
package strings

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Commands lists the string and bitmap commands.
var Commands = slices.Concat(stringCommands, bitmapCommands)

// maxLengthNote documents how commands that extend a value differ from Redis.
const maxLengthNote = "Values are limited to 64 MiB, like arguments; Redis allows 512 MiB."

const (
	conditionSyntax = "IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest"
	conditionNote   = "A condition needs permission to read the key."
)

var stringCommands = []*command.Spec{
	{
		Name: "get", Arity: 2, Group: "string",
		Flags: command.ReadOnly | command.Fast | command.CountsHits, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      get,
		Docs:     command.Docs{Syntax: "key", Since: "1.0.0", Summary: "Returns a key's value."},
	},
	{
		Name: "set", Arity: -3, Group: "string",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: setKeySpecs,
		Run:      set, OptionFormat: setFormat,
		Docs: command.Docs{
			Syntax: "key value [NX | XX | " + conditionSyntax + "] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | " +
				"PXAT unix-time-milliseconds | KEEPTTL]",
			Since: "1.0.0",
			Summary: "Stores a value, replacing any existing value of any type. Options add a condition, set an expiration or return the old " +
				"value.",
			Difference: "Also accepts IFEQ, IFNE, IFDEQ and IFDNE, as in Redis 8.4. " + conditionNote,
		},
	},
	{
		Name: "delex", Arity: -2, Format: formats.Redis8, Group: "string",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: []command.KeySpec{{
			Flags: command.KeyRW | command.KeyDelete | command.KeyVariableFlags, Begin: 1, Step: 1,
			FlagsFor: func(args [][]byte) command.KeyFlags {
				if len(args) > 2 {
					return command.KeyRW | command.KeyAccess | command.KeyDelete
				}
				return command.KeyRM | command.KeyDelete
			},
		}},
		Run: delEx,
		Docs: command.Docs{
			Syntax: "key [" + conditionSyntax + "]",
			Since:  "8.4.0", Complexity: "O(N) for a value of N bytes",
			Summary:    "Deletes a key, optionally only if its value or digest equals or differs from the one given. Returns 1 if it was deleted.",
			Difference: conditionNote,
		},
	},
	{
		Name: "digest", Arity: 2, Format: formats.Redis8, Group: "string",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      digest,
		Docs: command.Docs{
			Syntax: "key", Since: "8.4.0", Complexity: "O(N) for a value of N bytes",
			Summary: "Returns a value's XXH3 hash as 16 hexadecimal digits, for the IFDEQ and IFDNE conditions of SET and DELEX.",
		},
	},
	{
		Name: "increx", Arity: -2, Format: formats.Redis8, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrEx,
		Docs: command.Docs{
			Syntax: "key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds | PX milliseconds | " +
				"EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
			Since: "8.8.0",
			Summary: "Adds to a counter and sets its expiration, with ENX only if it has none. A result outside the bounds changes nothing, " +
				"or is clamped with SATURATE. Returns the value and the amount added.",
		},
	},
	{
		Name: "getex", Arity: -2, Group: "string",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate, Begin: 1, Step: 1, Notes: "RW and UPDATE because it changes the TTL"},
		},
		Run: getEx,
		Docs: command.Docs{
			Syntax:  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
			Since:   "6.2.0",
			Summary: "Returns a key's value and updates its expiration.",
		},
	},
	{
		Name: "getdel", Arity: 2, Group: "string",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      getDel,
		Docs:     command.Docs{Syntax: "key", Since: "6.2.0", Summary: "Returns a value and deletes its key."},
	},
	{
		Name: "getset", Arity: 3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      getSet,
		Docs: command.Docs{
			Syntax: "key value",
			Since:  "1.0.0", Deprecated: command.Deprecation{Since: "6.2.0", Instead: "SET with GET"},
			Summary: "Stores a value and returns the one it replaces.",
		},
	},
	{
		Name: "setnx", Arity: 3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyInsert),
		Run:      setNX,
		Docs: command.Docs{
			Syntax: "key value",
			Since:  "1.0.0", Deprecated: command.Deprecation{Since: "2.6.12", Instead: "SET with NX"},
			Summary: "Stores a value if the key does not exist yet.",
		},
	},
	{
		Name: "setex", Arity: 4, Group: "string",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyUpdate),
		Run:      setEx,
		Docs: command.Docs{
			Syntax: "key seconds value",
			Since:  "2.0.0", Deprecated: command.Deprecation{Since: "2.6.12", Instead: "SET with EX"},
			Summary: "Stores a value with a TTL in seconds.",
		},
	},
	{
		Name: "psetex", Arity: 4, Group: "string",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyUpdate),
		Run:      pSetEx,
		Docs: command.Docs{
			Syntax: "key milliseconds value",
			Since:  "2.6.0", Deprecated: command.Deprecation{Since: "2.6.12", Instead: "SET with PX"},
			Summary: "Stores a value with a TTL in milliseconds.",
		},
	},
	{
		Name: "mget", Arity: -2, Group: "string",
		Flags: command.ReadOnly | command.Fast | command.CountsHits, Scope: command.Keys, Merge: command.MergeByKey,
		KeySpecs: command.AllKeys(1, command.KeyRO|command.KeyAccess),
		Run:      mGet,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "1.0.0", Complexity: "O(N) for N keys",
			Summary:    "Returns the values of several keys, with null for each missing key.",
			Tips:       []string{"request_policy:multi_shard"},
			Difference: command.EachPartition,
		},
	},
	{
		Name: "mset", Arity: -3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Atomic, Scope: command.Keys, Merge: command.MergeOK,
		KeySpecs: command.AllKeys(2, command.KeyOW|command.KeyUpdate),
		Run:      mSet,
		Docs: command.Docs{
			Syntax: "key value [key value ...]",
			Since:  "1.0.1", Complexity: "O(N) for N keys",
			Summary:    "Stores values under several keys.",
			Tips:       []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "msetnx", Arity: -3, Group: "string",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.AllKeys(2, command.KeyOW|command.KeyInsert),
		Run:      mSetNX,
		Docs: command.Docs{
			Syntax: "key value [key value ...]",
			Since:  "1.0.1", Complexity: "O(N) for N keys",
			Summary:    "Stores values under several keys, only if none of the keys exists.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "msetex", Arity: -4, Group: "string",
		Flags: command.Write | command.DenyOOM, Scope: command.Keys, Merge: command.MergeMin,
		KeySpecs:            msetexKeySpecs,
		Run:                 mSetEx,
		CrossPartitionHooks: command.CrossPartitionHooks{KeysInterdependent: msetexIsConditional},
		Docs: command.Docs{
			Syntax: "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT " +
				"unix-time-milliseconds | KEEPTTL]",
			Since: "8.4.0", Complexity: "O(N) for N keys",
			Summary:    "Stores values under several keys with a shared expiration.",
			Tips:       []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
			Difference: "As in Redis 8.4. With NX or XX, it is always atomic. " + command.EachPartition,
		},
	},
	{
		Name: "delifeq", Arity: 3, Group: "string",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRM | command.KeyAccess | command.KeyDelete),
		Run:      delIfEq,
		Docs: command.Docs{
			Syntax:     "key value",
			Since:      "9.0.0",
			Summary:    "Deletes a key only if it has the given value. Use it to release a lock safely.",
			Difference: "As in Valkey 9.",
		},
	},
	{
		Name: "lcs", Arity: -3, Group: "string",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: command.KeyRO | command.KeyAccess, Begin: 1, Last: 1, Step: 1}},
		Run:      lcs,
		Docs: command.Docs{
			Syntax: "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
			Since:  "7.0.0", Complexity: "O(N*M) for values of N and M bytes",
			Summary:    "Returns the longest common subsequence of two values.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "strlen", Arity: 2, Group: "string",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      strLen,
		Docs:     command.Docs{Syntax: "key", Since: "2.2.0", Summary: "Returns a value's length in bytes."},
	},
	{
		Name: "append", Arity: 3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      appendValue,
		Docs: command.Docs{
			Syntax: "key value",
			Since:  "2.0.0", Complexity: "O(N) for a resulting value of N bytes",
			Summary:    "Appends bytes to a value.",
			Difference: maxLengthNote,
		},
	},
	{
		Name: "getrange", Arity: 4, Group: "string",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getRange,
		Docs: command.Docs{
			Syntax: "key start end",
			Since:  "2.4.0", Complexity: "O(N) for N bytes returned",
			Summary: "Returns the substring between two byte offsets, inclusive.",
		},
	},
	{
		Name: "substr", Arity: 4, Group: "string",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getRange,
		Docs: command.Docs{
			Syntax: "key start end",
			Since:  "1.0.0", Complexity: "O(N) for N bytes returned", Deprecated: command.Deprecation{Since: "2.0.0", Instead: "GETRANGE"},
			Summary: "Deprecated alias of GETRANGE.",
		},
	},
	{
		Name: "setrange", Arity: 4, Group: "string",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      setRange, Length: setRangeLength,
		Docs: command.Docs{
			Syntax: "key offset value",
			Since:  "2.2.0", Complexity: "O(N) for a resulting value of N bytes",
			Summary:    "Overwrites part of a value starting at an offset, padding with zero bytes if needed.",
			Difference: maxLengthNote,
		},
	},
	{
		Name: "incr", Arity: 2, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incr,
		Docs:     command.Docs{Syntax: "key", Since: "1.0.0", Summary: "Increments an integer by 1. A missing key counts as 0."},
	},
	{
		Name: "decr", Arity: 2, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      decr,
		Docs:     command.Docs{Syntax: "key", Since: "1.0.0", Summary: "Decrements an integer by 1. A missing key counts as 0."},
	},
	{
		Name: "incrby", Arity: 3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrBy,
		Docs: command.Docs{
			Syntax:  "key increment",
			Since:   "1.0.0",
			Summary: "Increments an integer by the given amount. A missing key counts as 0.",
		},
	},
	{
		Name: "decrby", Arity: 3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      decrBy,
		Docs: command.Docs{
			Syntax:  "key decrement",
			Since:   "1.0.0",
			Summary: "Decrements an integer by the given amount. A missing key counts as 0.",
		},
	},
	{
		Name: "incrbyfloat", Arity: 3, Group: "string",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrByFloat,
		Docs: command.Docs{
			Syntax:  "key increment",
			Since:   "2.6.0",
			Summary: "Increments a floating-point number by the given amount. A missing key counts as 0.",
		},
	},
}

// setKeySpecs varies the key flags of SET: the GET and IFEQ options both reveal the value, so they need read access.
var setKeySpecs = []command.KeySpec{{
	Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate | command.KeyVariableFlags, Begin: 1, Step: 1,
	Notes: "RW and ACCESS due to the optional `GET` argument",
	FlagsFor: func(args [][]byte) command.KeyFlags {
		for _, arg := range args[3:] {
			if command.Is(arg, "GET") || conditionOf(arg) != 0 {
				return command.KeyRW | command.KeyAccess | command.KeyUpdate
			}
		}
		return command.KeyOW | command.KeyUpdate
	},
}}

// msetexKeySpecs describes the keys of MSETEX, which follow numkeys.
var msetexKeySpecs = []command.KeySpec{{Flags: command.KeyOW | command.KeyUpdate, Begin: 1, ByCount: true, Step: 2}}
