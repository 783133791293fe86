// Package strings implements the string, counter and bitmap commands.
package strings

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// Commands lists the string and bitmap commands.
var Commands = slices.Concat(stringCommands, bitmapCommands)

// maxLengthNote documents how commands that extend a value differ from Redis.
const maxLengthNote = "Values are limited to 64 MiB, like arguments; Redis allows 512 MiB."

var stringCommands = []*command.Spec{
	{
		Name: "get", Syntax: "key", Arity: 2,
		Flags: command.ReadOnly | command.Fast | command.CountsHits, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      get,
		Group:    "string", Since: "1.0.0",
		Summary: "Returns a key's value.",
	},
	{
		Name: "set",
		Syntax: "key value [NX | XX | IFEQ comparison-value] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | " +
			"KEEPTTL]",
		Arity: -3,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: setKeySpecs,
		Run:      set,
		Group:    "string", Since: "1.0.0",
		Summary: "Stores a value, replacing any existing value of any type. Options add a condition, set an expiration or return " +
			"the old value.",
		Difference: "Also accepts IFEQ, as in Valkey 8.1.",
	},
	{
		Name: "getex", Syntax: "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]", Arity: -2,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate, Begin: 1, Step: 1, Notes: "RW and UPDATE because it changes the TTL"},
		},
		Run:   getEx,
		Group: "string", Since: "6.2.0",
		Summary: "Returns a key's value and updates its expiration.",
	},
	{
		Name: "getdel", Syntax: "key", Arity: 2,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      getDel,
		Group:    "string", Since: "6.2.0",
		Summary: "Returns a value and deletes its key.",
	},
	{
		Name: "getset", Syntax: "key value", Arity: 3,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      getSet,
		Group:    "string", Since: "1.0.0", Deprecated: command.Deprecation{Since: "6.2.0", Instead: "SET with GET"},
		Summary: "Stores a value and returns the one it replaces.",
	},
	{
		Name: "setnx", Syntax: "key value", Arity: 3,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyInsert),
		Run:      setNX,
		Group:    "string", Since: "1.0.0", Deprecated: command.Deprecation{Since: "2.6.12", Instead: "SET with NX"},
		Summary: "Stores a value if the key does not exist yet.",
	},
	{
		Name: "setex", Syntax: "key seconds value", Arity: 4,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyUpdate),
		Run:      setEx,
		Group:    "string", Since: "2.0.0", Deprecated: command.Deprecation{Since: "2.6.12", Instead: "SET with EX"},
		Summary: "Stores a value with a TTL in seconds.",
	},
	{
		Name: "psetex", Syntax: "key milliseconds value", Arity: 4,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyUpdate),
		Run:      pSetEx,
		Group:    "string", Since: "2.6.0", Deprecated: command.Deprecation{Since: "2.6.12", Instead: "SET with PX"},
		Summary: "Stores a value with a TTL in milliseconds.",
	},
	{
		Name: "mget", Syntax: "key [key ...]", Arity: -2,
		Flags: command.ReadOnly | command.Fast | command.CountsHits, Scope: command.Keys, Merge: command.MergeByKey,
		KeySpecs: command.AllKeys(1, command.KeyRO|command.KeyAccess),
		Run:      mGet,
		Group:    "string", Since: "1.0.0", Complexity: "O(N) for N keys",
		Summary:    "Returns the values of several keys, with null for each missing key.",
		Tips:       []string{"request_policy:multi_shard"},
		Difference: command.EachPartition,
	},
	{
		Name: "mset", Syntax: "key value [key value ...]", Arity: -3,
		Flags: command.Write | command.DenyOOM | command.Atomic, Scope: command.Keys, Merge: command.MergeOK,
		KeySpecs: command.AllKeys(2, command.KeyOW|command.KeyUpdate),
		Run:      mSet,
		Group:    "string", Since: "1.0.1", Complexity: "O(N) for N keys",
		Summary:    "Stores values under several keys.",
		Tips:       []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
		Difference: command.AcrossSlots,
	},
	{
		Name: "msetnx", Syntax: "key value [key value ...]", Arity: -3,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.AllKeys(2, command.KeyOW|command.KeyInsert),
		Run:      mSetNX,
		Group:    "string", Since: "1.0.1", Complexity: "O(N) for N keys",
		Summary:    "Stores values under several keys, only if none of the keys exists.",
		Difference: command.AcrossSlots,
	},
	{
		Name:   "msetex",
		Syntax: "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
		Arity:  -4,
		Flags:  command.Write | command.DenyOOM, Scope: command.Keys, Merge: command.MergeMin,
		KeySpecs: msetexKeySpecs, KeysInterdependent: msetexIsConditional,
		Run:   mSetEx,
		Group: "string", Since: "8.4.0", Complexity: "O(N) for N keys",
		Summary:    "Stores values under several keys with a shared expiration.",
		Tips:       []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
		Difference: "As in Redis 8.4. Without NX or XX, the keys can be in different slots, and the write is atomic within each partition.",
	},
	{
		Name: "delifeq", Syntax: "key value", Arity: 3,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRM | command.KeyAccess | command.KeyDelete),
		Run:      delIfEq,
		Group:    "string", Since: "9.0.0",
		Summary:    "Deletes a key only if it has the given value. Use it to release a lock safely.",
		Difference: "As in Valkey 9.",
	},
	{
		Name: "lcs", Syntax: "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]", Arity: -3,
		Flags: command.ReadOnly | command.Heavy, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: command.KeyRO | command.KeyAccess, Begin: 1, Last: 1, Step: 1}},
		Run:      lcs,
		Group:    "string", Since: "7.0.0", Complexity: "O(N*M) for values of N and M bytes",
		Summary:    "Returns the longest common subsequence of two values.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "strlen", Syntax: "key", Arity: 2,
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      strLen,
		Group:    "string", Since: "2.2.0",
		Summary: "Returns a value's length in bytes.",
	},
	{
		Name: "append", Syntax: "key value", Arity: 3,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      appendValue,
		Group:    "string", Since: "2.0.0", Complexity: "O(N) for a resulting value of N bytes",
		Summary:    "Appends bytes to a value.",
		Difference: maxLengthNote,
	},
	{
		Name: "getrange", Syntax: "key start end", Arity: 4,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getRange,
		Group:    "string", Since: "2.4.0", Complexity: "O(N) for N bytes returned",
		Summary: "Returns the substring between two byte offsets, inclusive.",
	},
	{
		Name: "substr", Syntax: "key start end", Arity: 4,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getRange,
		Group:    "string", Since: "1.0.0", Complexity: "O(N) for N bytes returned", Deprecated: command.Deprecation{Since: "2.0.0", Instead: "GETRANGE"},
		Summary: "Deprecated alias of GETRANGE.",
	},
	{
		Name: "setrange", Syntax: "key offset value", Arity: 4,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      setRange, Length: setRangeLength,
		Group: "string", Since: "2.2.0", Complexity: "O(N) for a resulting value of N bytes",
		Summary:    "Overwrites part of a value starting at an offset, padding with zero bytes if needed.",
		Difference: maxLengthNote,
	},
	{
		Name: "incr", Syntax: "key", Arity: 2,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incr,
		Group:    "string", Since: "1.0.0",
		Summary: "Increments an integer by 1. A missing key counts as 0.",
	},
	{
		Name: "decr", Syntax: "key", Arity: 2,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      decr,
		Group:    "string", Since: "1.0.0",
		Summary: "Decrements an integer by 1. A missing key counts as 0.",
	},
	{
		Name: "incrby", Syntax: "key increment", Arity: 3,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrBy,
		Group:    "string", Since: "1.0.0",
		Summary: "Increments an integer by the given amount. A missing key counts as 0.",
	},
	{
		Name: "decrby", Syntax: "key decrement", Arity: 3,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      decrBy,
		Group:    "string", Since: "1.0.0",
		Summary: "Decrements an integer by the given amount. A missing key counts as 0.",
	},
	{
		Name: "incrbyfloat", Syntax: "key increment", Arity: 3,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrByFloat,
		Group:    "string", Since: "2.6.0",
		Summary: "Increments a floating-point number by the given amount. A missing key counts as 0.",
	},
}

// setKeySpecs varies the key flags of SET: the GET and IFEQ options both reveal the value, so they need read access.
var setKeySpecs = []command.KeySpec{{
	Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate | command.KeyVariableFlags, Begin: 1, Step: 1,
	Notes: "RW and ACCESS due to the optional `GET` argument",
	FlagsFor: func(args [][]byte) command.KeyFlags {
		for _, arg := range args[3:] {
			if command.Is(arg, "GET") || command.Is(arg, "IFEQ") {
				return command.KeyRW | command.KeyAccess | command.KeyUpdate
			}
		}
		return command.KeyOW | command.KeyUpdate
	},
}}

// msetexKeySpecs describes the keys of MSETEX, which follow numkeys.
var msetexKeySpecs = []command.KeySpec{{Flags: command.KeyOW | command.KeyUpdate, Begin: 1, ByCount: true, Step: 2}}
