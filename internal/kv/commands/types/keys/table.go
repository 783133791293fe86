// Package keys implements the commands that operate on keys of any type.
package keys

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// readableKeysNote documents how commands that list keys differ from Redis.
const readableKeysNote = "Returns only keys that the user has permission to read."

var (
	nondeterministic = []string{"nondeterministic_output"}
	memoryTips       = []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"}
)

// Commands lists the commands that operate on keys of any type.
var Commands = []*command.Spec{
	{
		Name: "del", Arity: -2, Group: "generic",
		Flags: command.Write, Scope: command.Keys, Merge: command.MergeSum,
		KeySpecs: command.AllKeys(1, command.KeyRM|command.KeyDelete),
		Run:      del,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "1.0.0", Complexity: "O(N) for N keys",
			Summary:    "Deletes keys and returns the number deleted.",
			Tips:       []string{"request_policy:multi_shard", "response_policy:agg_sum"},
			Difference: command.EachPartition,
		},
	},
	{
		Name: "unlink", Arity: -2, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Keys, Merge: command.MergeSum,
		KeySpecs: command.AllKeys(1, command.KeyRM|command.KeyDelete),
		Run:      del,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "4.0.0", Complexity: "O(N) for N keys",
			Summary:    "Same as DEL. Neither command blocks other clients.",
			Tips:       []string{"request_policy:multi_shard", "response_policy:agg_sum"},
			Difference: command.EachPartition,
		},
	},
	{
		Name: "exists", Arity: -2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Keys, Merge: command.MergeSum,
		KeySpecs: command.AllKeys(1, command.KeyRO),
		Run:      exists,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "1.0.0", Complexity: "O(N) for N keys",
			Summary:    "Counts the given keys that exist. A key listed twice counts twice.",
			Tips:       []string{"request_policy:multi_shard", "response_policy:agg_sum"},
			Difference: command.EachPartition,
		},
	},
	{
		Name: "touch", Arity: -2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Keys, Merge: command.MergeSum,
		KeySpecs: command.AllKeys(1, command.KeyRO),
		Run:      exists,
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "3.2.1", Complexity: "O(N) for N keys",
			Summary:    "Counts the given keys that exist, like EXISTS.",
			Tips:       []string{"request_policy:multi_shard", "response_policy:agg_sum"},
			Difference: command.EachPartition,
		},
	},
	{
		Name: "type", Arity: 2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      typeOf,
		Docs:     command.Docs{Syntax: "key", Since: "1.0.0", Summary: "Returns a key's data type, or none if the key is missing."},
	},
	{
		Name: "expire", Arity: -3, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      expire,
		Docs:     command.Docs{Syntax: "key seconds [NX | XX | GT | LT]", Since: "1.0.0", Summary: "Sets a TTL in seconds on a key."},
	},
	{
		Name: "pexpire", Arity: -3, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      pExpire,
		Docs:     command.Docs{Syntax: "key milliseconds [NX | XX | GT | LT]", Since: "2.6.0", Summary: "Sets a TTL in milliseconds on a key."},
	},
	{
		Name: "expireat", Arity: -3, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      expireAt,
		Docs: command.Docs{
			Syntax:  "key unix-time-seconds [NX | XX | GT | LT]",
			Since:   "1.2.0",
			Summary: "Expires a key at a Unix time in seconds.",
		},
	},
	{
		Name: "pexpireat", Arity: -3, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      pExpireAt,
		Docs: command.Docs{
			Syntax:  "key unix-time-milliseconds [NX | XX | GT | LT]",
			Since:   "2.6.0",
			Summary: "Expires a key at a Unix time in milliseconds.",
		},
	},
	{
		Name: "ttl", Arity: 2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      ttl,
		Docs: command.Docs{
			Syntax:  "key",
			Since:   "1.0.0",
			Summary: "Returns a key's remaining TTL in seconds, or -1 if it has no TTL, or -2 if it is missing.",
			Tips:    nondeterministic,
		},
	},
	{
		Name: "pttl", Arity: 2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      pTTL,
		Docs: command.Docs{
			Syntax:  "key",
			Since:   "2.6.0",
			Summary: "Returns a key's remaining TTL in milliseconds, or -1 if it has no TTL, or -2 if it is missing.",
			Tips:    nondeterministic,
		},
	},
	{
		Name: "expiretime", Arity: 2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      expireTimeOf,
		Docs: command.Docs{
			Syntax:  "key",
			Since:   "7.0.0",
			Summary: "Returns a key's expiration as a Unix time in seconds, or -1 if it has no TTL, or -2 if it is missing.",
		},
	},
	{
		Name: "pexpiretime", Arity: 2, Group: "generic",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      pExpireTimeOf,
		Docs: command.Docs{
			Syntax:  "key",
			Since:   "7.0.0",
			Summary: "Returns a key's expiration as a Unix time in milliseconds, or -1 if it has no TTL, or -2 if it is missing.",
		},
	},
	{
		Name: "persist", Arity: 2, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      persist,
		Docs:     command.Docs{Syntax: "key", Since: "2.2.0", Summary: "Removes a key's TTL."},
	},
	{
		Name: "rename", Arity: 3, Group: "generic",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.SourceAndDestination(command.KeyRW|command.KeyAccess|command.KeyDelete, command.KeyOW|command.KeyUpdate),
		Run:      rename,
		Docs: command.Docs{
			Syntax: "key newkey",
			Since:  "1.0.0", Complexity: "O(N) for a value of N bytes",
			Summary:    "Renames a key, replacing any existing key with the new name.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "renamenx", Arity: 3, Group: "generic",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.SourceAndDestination(command.KeyRW|command.KeyAccess|command.KeyDelete, command.KeyOW|command.KeyInsert),
		Run:      renameNX,
		Docs: command.Docs{
			Syntax: "key newkey",
			Since:  "1.0.0", Complexity: "O(N) for a value of N bytes",
			Summary:    "Renames a key only if the new name is not in use.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "copy", Arity: -3, Group: "generic",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.SourceAndDestination(command.KeyRO|command.KeyAccess, command.KeyOW|command.KeyUpdate),
		Run:      copyKey, Length: copyLength, OtherDatabase: copyDatabase, OptionFormat: copyFormat,
		Docs: command.Docs{
			Syntax: "source destination [DB destination-db] [REPLACE]",
			Since:  "6.2.0", Complexity: "O(N) for a value of N bytes",
			Summary:    "Copies a key's value and TTL to another key.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "dump", Arity: 2, Group: "generic",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      dump,
		Docs: command.Docs{
			Syntax: "key",
			Since:  "2.6.0", Complexity: "O(N) for a value of N bytes",
			Summary: "Serializes a value in the Redis binary format, for RESTORE in ringkv or Redis.",
			Tips:    nondeterministic,
			Difference: "The payload is uncompressed and uses the Redis 7.0 format, so Redis 7.0 or later can restore it (7.4 or later for hashes " +
				"with field TTLs). It is limited to 120 MiB.",
		},
	},
	{
		Name: "restore", Arity: -4, Group: "generic",
		Flags: command.Write | command.DenyOOM, Category: command.CategoryKeyspace | command.CategoryDangerous, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyOW | command.KeyUpdate),
		Run:      restore, Length: restoreLength, LegacyLength: legacyRestoreLength, OptionFormat: restoreFormat,
		Cost: restoreCost,
		Docs: command.Docs{
			Syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
			Since:  "2.6.0", Complexity: "O(N) for a value of N bytes",
			Summary: "Creates a key from a DUMP payload.",
			Difference: "Accepts payloads of any version. Module types other than JSON and ringkv's own Bloom filters fail with " +
				"'Bad data format'. IDLETIME and FREQ have no effect, because key usage is not replicated.",
		},
	},
	{
		Name: "object", Arity: -2, Group: "generic",
		Docs: command.Docs{Since: "2.2.3", Summary: "Inspects how a value is stored."},
		Subcommands: []*command.Spec{
			{
				Name: "encoding", Arity: 3,
				Flags: command.ReadOnly, Scope: command.Key,
				KeySpecs: command.KeyAt(2, command.KeyRO),
				Run:      objectEncoding,
				Docs: command.Docs{
					Syntax:  "key",
					Since:   "2.2.3",
					Summary: "Returns the encoding that Redis would use for the value.",
					Tips:    nondeterministic,
					Difference: "Reports the encoding that Redis would choose for a newly set value, whereas Redis reports raw after an in-place " +
						"change. Settings such as hash-max-listpack-entries apply immediately; in Redis they apply when the value next changes.",
				},
			},
			{
				Name: "freq", Arity: 3,
				Flags: command.ReadOnly, Scope: command.Key,
				KeySpecs: command.KeyAt(2, command.KeyRO),
				Run:      objectFreq,
				Docs: command.Docs{
					Syntax:  "key",
					Since:   "4.0.0",
					Summary: "Returns a key's access frequency, if its database has an LFU eviction policy.",
					Difference: "The count exceeds 3 only for keys that this node's clients use often, and only outside scripts and transactions. " +
						"It is not available in scripts and transactions that write.",
					Tips: nondeterministic,
				},
			},
			{
				Name: "idletime", Arity: 3,
				Flags: command.ReadOnly, Scope: command.Key,
				KeySpecs: command.KeyAt(2, command.KeyRO),
				Run:      objectIdleTime,
				Docs: command.Docs{
					Syntax:     "key",
					Since:      "2.2.3",
					Summary:    "Returns the seconds since a key was last accessed.",
					Tips:       nondeterministic,
					Difference: "An error, as in Redis with an LFU policy: access times are not recorded.",
				},
			},
			{
				Name: "refcount", Arity: 3,
				Flags: command.ReadOnly, Scope: command.Key,
				KeySpecs: command.KeyAt(2, command.KeyRO),
				Run:      objectRefCount,
				Docs: command.Docs{
					Syntax:     "key",
					Since:      "2.2.3",
					Summary:    "Returns a value's reference count.",
					Tips:       nondeterministic,
					Difference: "Reports the count that Redis would for a newly set value.",
				},
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale,
				Docs:  command.Docs{Since: "6.2.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "memory", Arity: -2, Group: "server",
		Docs: command.Docs{Since: "4.0.0", Summary: "Reports the memory usage of a node and its keys."},
		Subcommands: []*command.Spec{
			{
				Name: "usage", Arity: -3,
				Flags: command.ReadOnly, Scope: command.Key,
				KeySpecs: command.KeyAt(2, command.KeyRO),
				Run:      memoryUsage,
				Docs: command.Docs{
					Syntax:     "key [SAMPLES count]",
					Since:      "4.0.0",
					Summary:    "Returns the memory used by a key and its value, in bytes.",
					Difference: "Measures ringkv's own memory layout, on one replica.",
				},
			},
			{
				Name: "stats", Arity: 2,
				Docs: command.Docs{
					Since:      "4.0.0",
					Summary:    "Returns a breakdown of this node's memory usage.",
					Tips:       memoryTips,
					Difference: "Allocator figures come from the Go runtime. Fields that do not apply, such as the replication backlog, are 0.",
				},
			},
			{
				Name: "doctor", Arity: 2,
				Docs: command.Docs{
					Since:      "4.0.0",
					Summary:    "Returns a human-readable report on this node's memory.",
					Tips:       memoryTips,
					Difference: "The report's text differs from Redis.",
				},
			},
			{
				Name: "malloc-stats", Arity: 2,
				Docs: command.Docs{
					Since: "4.0.0", Complexity: "Depends on the allocator",
					Summary:    "Returns the memory allocator's statistics.",
					Tips:       memoryTips,
					Difference: "The statistics come from the Go runtime.",
				},
			},
			{
				Name: "purge", Arity: 2,
				Docs: command.Docs{
					Since: "4.0.0", Complexity: "O(N) for N objects in memory",
					Summary:    "Releases free memory to the operating system.",
					Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
					Difference: "Returns immediately and releases the memory in the background.",
				},
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale,
				Docs:  command.Docs{Since: "4.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "randomkey", Arity: 1, Group: "generic",
		Flags: command.ReadOnly | command.DatabaseWide, Scope: command.Partitions, Merge: command.MergeRandom,
		Run: randomKey,
		Docs: command.Docs{
			Since: "1.0.0", Complexity: "O(P) for P partitions",
			Summary:    "Returns the name of a randomly chosen key.",
			Tips:       []string{"request_policy:all_shards", "response_policy:special", "nondeterministic_output"},
			Difference: readableKeysNote + " If only a tiny fraction of the keys is readable, it may find none.",
		},
	},
	{
		Name: "scan", Arity: -2, Group: "generic",
		Flags: command.ReadOnly | command.DatabaseWide, Scope: command.OnePartition,
		Run: scan,
		Docs: command.Docs{
			Syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
			Since:  "2.8.0", Complexity: "O(1) per call, O(N) for a full scan of N keys",
			Summary: "Returns one page of key names. Start with cursor 0 and repeat until the returned cursor is 0.",
			Tips:    []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
			Difference: "Key order differs from Redis. A key that exists throughout the scan is returned exactly once, even if leaders " +
				"change or replicas move. It can be repeated if partitions split or merge. A cursor that SCAN did not return may be rejected. " +
				readableKeysNote,
		},
	},
	{
		Name: "keys", Arity: 2, Group: "generic",
		Flags: command.ReadOnly | command.DatabaseWide, Category: command.CategoryKeyspace | command.CategoryDangerous,
		Scope: command.Partitions, Merge: command.MergeConcat,
		Run: keys,
		Docs: command.Docs{
			Syntax: "pattern",
			Since:  "1.0.0", Complexity: "O(N) for N keys in the cluster",
			Summary: "Returns all keys in the database that match a pattern, in one reply. Use SCAN on large databases to avoid delaying other " +
				"clients.",
			Tips:       []string{"request_policy:all_shards", "nondeterministic_output_order"},
			Difference: readableKeysNote,
		},
	},
	{
		Name: "dbsize", Arity: 1, Group: "server",
		Flags: command.ReadOnly | command.Fast | command.DatabaseWide, Category: command.CategoryKeyspace, Scope: command.Partitions,
		Merge: command.MergeSum,
		Run:   dbSize,
		Docs: command.Docs{
			Since: "1.0.0", Complexity: "O(P) for P partitions",
			Summary: "Returns the database's key count.",
			Tips:    []string{"request_policy:all_shards", "response_policy:agg_sum"},
		},
	},
	{
		Name: "flushall", Arity: -1, Group: "server",
		Flags: command.Write | command.Atomic, Category: command.CategoryKeyspace | command.CategoryDangerous,
		Scope: command.Partitions, Merge: command.MergeOK,
		Run: flushAll,
		Docs: command.Docs{
			Syntax:  "[ASYNC | SYNC]",
			Since:   "1.0.0",
			Summary: "Deletes every key in every database.",
			Tips:    []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Difference: "On the cluster port, it is atomic only within each partition. SYNC and ASYNC behave the same. Requires write permission " +
				"on all keys (~*).",
		},
	},
	{
		Name: "flushdb", Arity: -1, Group: "server",
		Flags: command.Write | command.Atomic | command.DatabaseWide, Category: command.CategoryKeyspace | command.CategoryDangerous,
		Scope: command.Partitions, Merge: command.MergeOK,
		Run: flushDatabase,
		Docs: command.Docs{
			Syntax: "[ASYNC | SYNC]",
			Since:  "1.0.0", Complexity: "O(N) for N keys",
			Summary: "Deletes every key in the selected database.",
			Tips:    []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Difference: "On the cluster port, it is atomic only within each partition. SYNC and ASYNC behave the same. Requires write permission " +
				"on all keys (~*).",
		},
	},
	{
		Name: "swapdb", Arity: 3, Group: "server",
		Flags: command.Write | command.Fast, Category: command.CategoryKeyspace | command.CategoryDangerous, Scope: command.Partitions,
		Merge: command.MergeOK,
		Run:   cannotSwap,
		Docs: command.Docs{
			Syntax: "index1 index2",
			Since:  "4.0.0", Complexity: "O(N) for N keys",
			Summary:    "Swaps the contents of two databases.",
			Difference: "Copies the keys, so it needs memory for a second copy. Requires write permission on all keys (~*).",
		},
	},
	// RINGKV.FLUSHDB [ASYNC | SYNC] replaces FLUSHDB in database 0 once all nodes support multiple databases. Older
	// versions would delete the other databases too.
	{
		Name: "ringkv.flushdb", Arity: -1, Format: formats.Databases,
		Flags: command.Write | command.Atomic | command.Internal, Scope: command.Partitions, Merge: command.MergeOK,
		Run:        flushDatabase,
		ClientArgs: func(args [][]byte) [][]byte { return append([][]byte{[]byte("flushdb")}, args[1:]...) },
	},
	// RINGKV.EXPIRE key [key ...] is proposed by the partition's leader.
	{
		Name: "ringkv.expire", Arity: -2,
		Flags: command.Write | command.Internal, Scope: command.Keys, Merge: command.MergeSum,
		KeySpecs: command.AllKeys(1, command.KeyRM|command.KeyDelete),
		Run:      deleteExpired,
	},
	// RINGKV.TRIMREQUESTS, RINGKV.RESETTIME and RINGKV.EVICT are also proposed by the leader.
	{
		Name: "ringkv.trimrequests", Arity: 2, Format: formats.RequestsByTime,
		Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeOK,
		Run: trimRequests,
	},
	{
		Name: command.ResetTimeName, Arity: 2, Format: formats.TimeReset,
		Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeOK,
		Run: resetTime,
	},
	{
		Name: evictName, Arity: -firstVictimAt, Format: formats.Eviction,
		Flags: command.Write | command.Internal, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: command.KeyRM | command.KeyDelete, Begin: firstVictimAt, Last: -1, Step: 1}},
		Run:      evict,
	},
}
