// Package hashes implements the hash commands, including per-field expiration.
package hashes

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
)

// format is the first batch format that supports hashes.
const format = formats.Collections

// replyLimitNote documents the reply size limit, which Redis does not have.
var replyLimitNote = "Replies are limited to " + strconv.Itoa(command.MaxReplyBytes>>20) + " MiB; use HSCAN for larger hashes."

// fieldOrderNote documents how commands that return all fields differ from Redis.
var fieldOrderNote = "Fields are returned in insertion order while the hash is at most 1 KiB; Redis keeps that order for up to 512 fields " +
	"of 64 bytes. " + replyLimitNote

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
		Name: "hset", Syntax: "key field value [field value ...]", Arity: -4, Format: format,
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      set,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Summary: "Sets fields of a hash. Returns the number of new fields.",
	},
	{
		Name: "hsetnx", Syntax: "key field value", Arity: 4, Format: format,
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      setNX,
		Group:    "hash", Since: "2.0.0",
		Summary: "Sets a field only if it does not exist.",
	},
	{
		Name: "hget", Syntax: "key field", Arity: 3, Format: format,
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      get,
		Group:    "hash", Since: "2.0.0",
		Summary: "Returns a field's value.",
	},
	{
		Name: "hmset", Syntax: "key field value [field value ...]", Arity: -4, Format: format,
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      mSet,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Deprecated: command.Deprecation{Since: "4.0.0", Instead: "HSET with several fields"},
		Summary:    "Like HSET, but returns OK.",
	},
	{
		Name: "hmget", Syntax: "key field [field ...]", Arity: -3, Format: format,
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      mGet,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Summary:    "Returns the values of several fields, with null for each missing field.",
		Difference: replyLimitNote,
	},
	{
		Name: "hincrby", Syntax: "key field increment", Arity: 4, Format: format,
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrBy,
		Group:    "hash", Since: "2.0.0",
		Summary: "Increments the integer in a field. A missing field counts as 0.",
	},
	{
		Name: "hincrbyfloat", Syntax: "key field increment", Arity: 4, Format: format,
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      incrByFloat,
		Group:    "hash", Since: "2.6.0",
		Summary: "Increments the floating-point number in a field. A missing field counts as 0.",
	},
	{
		Name: "hdel", Syntax: "key field [field ...]", Arity: -3, Format: format,
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      del,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Summary: "Deletes fields and returns the number deleted. Deleting the last field deletes the key.",
	},
	{
		Name: "hlen", Syntax: "key", Arity: 2, Format: format,
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      count,
		Group:    "hash", Since: "2.0.0",
		Summary: "Returns a hash's field count.",
	},
	{
		Name: "hstrlen", Syntax: "key field", Arity: 3, Format: format,
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      valueLength,
		Group:    "hash", Since: "3.2.0",
		Summary: "Returns the length in bytes of a field's value.",
	},
	{
		Name: "hkeys", Syntax: "key", Arity: 2, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      names,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Summary:    "Returns all field names.",
		Tips:       unordered,
		Difference: fieldOrderNote,
	},
	{
		Name: "hvals", Syntax: "key", Arity: 2, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      values,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Summary:    "Returns all field values.",
		Tips:       unordered,
		Difference: fieldOrderNote,
	},
	{
		Name: "hgetall", Syntax: "key", Arity: 2, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getAll,
		Group:    "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
		Summary:    "Returns every field with its value.",
		Tips:       unordered,
		Difference: fieldOrderNote,
	},
	{
		Name: "hexists", Syntax: "key field", Arity: 3, Format: format,
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      exists,
		Group:    "hash", Since: "2.0.0",
		Summary: "Returns 1 if the field exists, and 0 otherwise.",
	},
	{
		Name: "hrandfield", Syntax: "key [count [WITHVALUES]]", Arity: -2, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      randomField,
		Group:    "hash", Since: "6.2.0", Complexity: "O(N) for N fields returned",
		Summary:    "Returns distinct random fields, one by default. A negative count allows duplicates.",
		Tips:       []string{"nondeterministic_output"},
		Difference: replyLimitNote,
	},
	{
		Name: "hscan", Syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]", Arity: -3, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      scan,
		Group:    "hash", Since: "2.8.0", Complexity: "O(1) per call, O(N) for a full scan of N fields",
		Summary:    "Returns one page of fields and values. Start with cursor 0 and repeat until the returned cursor is 0.",
		Tips:       []string{"nondeterministic_output"},
		Difference: "Also accepts NOVALUES, as in Redis 7.4. A field that exists throughout the scan is returned exactly once.",
	},
	expireSpec("hexpire", "seconds", expire, "Sets a TTL in seconds on fields."),
	expireSpec("hpexpire", "milliseconds", pExpire, "Sets a TTL in milliseconds on fields."),
	expireSpec("hexpireat", "unix-time-seconds", expireAt, "Expires fields at a Unix time in seconds."),
	expireSpec("hpexpireat", "unix-time-milliseconds", pExpireAt, "Expires fields at a Unix time in milliseconds."),
	{
		Name: "hpersist", Syntax: "key " + fieldsSyntax, Arity: -5, Format: format,
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      persist,
		Group:    "hash", Since: "7.4.0", Complexity: "O(N) for N fields",
		Summary:    "Removes the TTL from fields.",
		Difference: redis74Note,
	},
	ttlSpec("httl", ttl, "Returns each field's remaining TTL in seconds"),
	ttlSpec("hpttl", pTTL, "Returns each field's remaining TTL in milliseconds"),
	ttlSpec("hexpiretime", expireTime, "Returns each field's expiration as a Unix time in seconds"),
	ttlSpec("hpexpiretime", pExpireTime, "Returns each field's expiration as a Unix time in milliseconds"),
	{
		Name: "hgetdel", Syntax: "key " + fieldsSyntax, Arity: -5, Format: format,
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      getDel,
		Group:    "hash", Since: "8.0.0", Complexity: "O(N) for N fields",
		Summary:    "Returns the values of fields and deletes the fields.",
		Difference: redis80Note,
	},
	{
		Name: "hgetex", Syntax: "key [" + expirySyntax + " | PERSIST] " + fieldsSyntax, Arity: -5, Format: format,
		Flags: writeFlags, Scope: command.Key,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate, Begin: 1, Step: 1, Notes: "RW and UPDATE because it changes the TTL"},
		},
		Run:   getEx,
		Group: "hash", Since: "8.0.0", Complexity: "O(N) for N fields",
		Summary:    "Returns the values of fields and updates their expiration.",
		Difference: redis80Note,
	},
	{
		Name: "hsetex", Syntax: "key [FNX | FXX] [" + expirySyntax + " | KEEPTTL] FIELDS numfields field value [field value ...]", Arity: -6, Format: format,
		Flags: allocFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      setEx,
		Group:    "hash", Since: "8.0.0", Complexity: "O(N) for N fields",
		Summary:    "Sets fields with an expiration, optionally only if none of them exists (FNX) or all of them do (FXX).",
		Difference: redis80Note,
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
		Name: name, Syntax: "key " + time + " [NX | XX | GT | LT] " + fieldsSyntax, Arity: -6, Format: format,
		Flags: writeFlags | command.LegacyDenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      run,
		Group:    "hash", Since: "7.4.0", Complexity: "O(N) for N fields",
		Summary: summary + " Returns, per field, 1 on success, 0 if the condition is not met, 2 if the time is in the past, or -2 if " +
			"the field is missing.",
		Difference: redis74Note,
	}
}

// ttlSpec returns the spec of a command that reads the expiration of fields.
func ttlSpec(name string, run handler, summary string) *command.Spec {
	return &command.Spec{
		Name: name, Syntax: "key " + fieldsSyntax, Arity: -5, Format: format,
		Flags: readFlags, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      run,
		Group:    "hash", Since: "7.4.0", Complexity: "O(N) for N fields",
		Summary:    summary + ", or -1 if the field has no TTL, or -2 if it is missing.",
		Difference: redis74Note,
	}
}

type handler = func(c *command.Context, args [][]byte, r *command.Reply)
