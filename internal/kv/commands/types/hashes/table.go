// Package hashes implements the hash commands, including per-field expiration.
package hashes

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// format is the first batch format that supports hashes.
const format = formats.Collections

// replyLimitNote documents the reply size limit, which Redis does not have.
var replyLimitNote = "Replies are limited to " + strconv.Itoa(command.MaxReplyBytes>>20) + " MiB; use HSCAN for larger hashes."

// fieldOrderNote documents how commands that return all fields differ from Redis.
var fieldOrderNote = "Fields are returned in insertion order while the hash is at most 1 KiB; Redis keeps that order for up to " +
	"512 fields of 64 bytes. " + replyLimitNote

const (
	redis74Note = "As in Redis 7.4."
	redis80Note = "As in Redis 8.0."
)

const (
	// allocFlags is for writes that may need memory, and writeFlags for other writes.
	allocFlags = command.Write | command.DenyOOM | command.Fast
	writeFlags = command.Write | command.Fast
	readFlags  = command.ReadOnly | command.Fast
)

// Commands lists the hash commands.
var Commands = []*command.Spec{
	{
		Name: "hset", Arity: -4, Format: format, Group: "hash",
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      set,
		Docs: command.Docs{
			Syntax: "key field value [field value ...]",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Sets fields of a hash. Returns the number of new fields.",
		},
	},
	{
		Name: "hsetnx", Arity: 4, Format: format, Group: "hash",
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      setNX,
		Docs:     command.Docs{Syntax: "key field value", Since: "2.0.0", Summary: "Sets a field only if it does not exist."},
	},
	{
		Name: "hget", Arity: 3, Format: format, Group: "hash",
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      get,
		Docs:     command.Docs{Syntax: "key field", Since: "2.0.0", Summary: "Returns a field's value."},
	},
	{
		Name: "hmset", Arity: -4, Format: format, Group: "hash",
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      mSet,
		Docs: command.Docs{
			Syntax: "key field value [field value ...]",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Deprecated: command.Deprecation{Since: "4.0.0", Instead: "HSET with several fields"},
			Summary:    "Like HSET, but returns OK.",
		},
	},
	{
		Name: "hmget", Arity: -3, Format: format, Group: "hash",
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      mGet,
		Docs: command.Docs{
			Syntax: "key field [field ...]",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Summary:    "Returns the values of several fields, with null for each missing field.",
			Difference: replyLimitNote,
		},
	},
	{
		Name: "hincrby", Arity: 4, Format: format, Group: "hash",
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrBy,
		Docs: command.Docs{
			Syntax:  "key field increment",
			Since:   "2.0.0",
			Summary: "Increments the integer in a field. A missing field counts as 0.",
		},
	},
	{
		Name: "hincrbyfloat", Arity: 4, Format: format, Group: "hash",
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrByFloat,
		Docs: command.Docs{
			Syntax:  "key field increment",
			Since:   "2.6.0",
			Summary: "Increments the floating-point number in a field. A missing field counts as 0.",
		},
	},
	{
		Name: "hdel", Arity: -3, Format: format, Group: "hash",
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      del,
		Docs: command.Docs{
			Syntax: "key field [field ...]",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Deletes fields and returns the number deleted. Deleting the last field deletes the key.",
		},
	},
	{
		Name: "hlen", Arity: 2, Format: format, Group: "hash",
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      count,
		Docs:     command.Docs{Syntax: "key", Since: "2.0.0", Summary: "Returns a hash's field count."},
	},
	{
		Name: "hstrlen", Arity: 3, Format: format, Group: "hash",
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      valueLength,
		Docs:     command.Docs{Syntax: "key field", Since: "3.2.0", Summary: "Returns the length in bytes of a field's value."},
	},
	{
		Name: "hkeys", Arity: 2, Format: format, Group: "hash",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      names,
		Docs: command.Docs{
			Syntax: "key",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Summary:    "Returns all field names.",
			Tips:       unordered,
			Difference: fieldOrderNote,
		},
	},
	{
		Name: "hvals", Arity: 2, Format: format, Group: "hash",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      values,
		Docs: command.Docs{
			Syntax: "key",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Summary:    "Returns all field values.",
			Tips:       unordered,
			Difference: fieldOrderNote,
		},
	},
	{
		Name: "hgetall", Arity: 2, Format: format, Group: "hash",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getAll,
		Docs: command.Docs{
			Syntax: "key",
			Since:  "2.0.0", Complexity: "O(N) for N fields",
			Summary:    "Returns every field with its value.",
			Tips:       unordered,
			Difference: fieldOrderNote,
		},
	},
	{
		Name: "hexists", Arity: 3, Format: format, Group: "hash",
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      exists,
		Docs:     command.Docs{Syntax: "key field", Since: "2.0.0", Summary: "Returns 1 if the field exists, and 0 otherwise."},
	},
	{
		Name: "hrandfield", Arity: -2, Format: format, Group: "hash",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      randomField,
		Cost:     command.RandomElementsCost,
		Docs: command.Docs{
			Syntax: "key [count [WITHVALUES]]",
			Since:  "6.2.0", Complexity: "O(N) for N fields returned",
			Summary:    "Returns distinct random fields, one by default. A negative count allows duplicates.",
			Tips:       []string{"nondeterministic_output"},
			Difference: replyLimitNote,
		},
	},
	{
		Name: "hscan", Arity: -3, Format: format, Group: "hash",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      scan,
		Cost:     command.ElementScanCost,
		Docs: command.Docs{
			Syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
			Since:  "2.8.0", Complexity: "O(1) per call, O(N) for a full scan of N fields",
			Summary:    "Returns one page of fields and values. Start with cursor 0 and repeat until the returned cursor is 0.",
			Tips:       []string{"nondeterministic_output"},
			Difference: "Also accepts NOVALUES, as in Redis 7.4. A field that exists throughout the scan is returned exactly once.",
		},
	},
	expireSpec("hexpire", "seconds", expire, "Sets a TTL in seconds on fields."),
	expireSpec("hpexpire", "milliseconds", pExpire, "Sets a TTL in milliseconds on fields."),
	expireSpec("hexpireat", "unix-time-seconds", expireAt, "Expires fields at a Unix time in seconds."),
	expireSpec("hpexpireat", "unix-time-milliseconds", pExpireAt, "Expires fields at a Unix time in milliseconds."),
	{
		Name: "hpersist", Arity: -5, Format: format, Group: "hash",
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      persist,
		Docs: command.Docs{
			Syntax: "key " + fieldsSyntax,
			Since:  "7.4.0", Complexity: "O(N) for N fields",
			Summary:    "Removes the TTL from fields.",
			Difference: redis74Note,
		},
	},
	ttlSpec("httl", ttl, "Returns each field's remaining TTL in seconds"),
	ttlSpec("hpttl", pTTL, "Returns each field's remaining TTL in milliseconds"),
	ttlSpec("hexpiretime", expireTime, "Returns each field's expiration as a Unix time in seconds"),
	ttlSpec("hpexpiretime", pExpireTime, "Returns each field's expiration as a Unix time in milliseconds"),
	{
		Name: "hgetdel", Arity: -5, Format: format, Group: "hash",
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      getDel, Cost: valuesCost,
		Docs: command.Docs{
			Syntax: "key " + fieldsSyntax,
			Since:  "8.0.0", Complexity: "O(N) for N fields",
			Summary:    "Returns the values of fields and deletes the fields.",
			Difference: redis80Note,
		},
	},
	{
		Name: "hgetex", Arity: -5, Format: format, Group: "hash",
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate, Begin: 1, Step: 1, Notes: "RW and UPDATE because it changes the TTL"},
		},
		Run: getEx, Cost: valuesCost,
		Docs: command.Docs{
			Syntax: "key [" + expirySyntax + " | PERSIST] " + fieldsSyntax,
			Since:  "8.0.0", Complexity: "O(N) for N fields",
			Summary:    "Returns the values of fields and updates their expiration.",
			Difference: redis80Note,
		},
	},
	{
		Name: "hsetex", Arity: -6, Format: format, Group: "hash",
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      setEx, OptionFormat: setExFormat,
		Docs: command.Docs{
			Syntax: "key [NX | XX] [FNX | FXX] " +
				"[" + expirySyntax + " | KEEPTTL] FIELDS numfields field value [field value ...]",
			Since: "8.0.0", Complexity: "O(N) for N fields",
			Summary:    "Sets fields with an expiration, optionally only if none of them exists (FNX) or all of them do (FXX).",
			Difference: redis80Note,
		},
	},
}

var unordered = []string{"nondeterministic_output_order"}

const (
	fieldsSyntax = "FIELDS numfields field [field ...]"
	expirySyntax = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds"
)

// expireSpec returns the spec of a command that sets the expiration of fields.
func expireSpec(name, time string, run handler, summary string) *command.Spec {
	return &command.Spec{
		Name: name, Arity: -6, Format: format, Group: "hash",
		Flags: writeFlags | command.LegacyDenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      run,
		Docs: command.Docs{
			Syntax: "key " + time + " [NX | XX | GT | LT] " + fieldsSyntax,
			Since:  "7.4.0", Complexity: "O(N) for N fields",
			Summary: summary + " Returns, per field, 1 on success, 0 if the condition is not met, 2 if the time is in the past, or -2 if " +
				"the field is missing.",
			Difference: redis74Note,
		},
	}
}

// ttlSpec returns the spec of a command that reads the expiration of fields.
func ttlSpec(name string, run handler, summary string) *command.Spec {
	return &command.Spec{
		Name: name, Arity: -5, Format: format, Group: "hash",
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      run,
		Docs: command.Docs{
			Syntax: "key " + fieldsSyntax,
			Since:  "7.4.0", Complexity: "O(N) for N fields",
			Summary:    summary + ", or -1 if the field has no TTL, or -2 if it is missing.",
			Difference: redis74Note,
		},
	}
}

type handler = func(c *command.Context, args [][]byte, r *command.Reply)
