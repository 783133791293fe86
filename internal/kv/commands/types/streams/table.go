// Package streams implements the stream and consumer group commands. Blocking is implemented in packages node/blocking and
// leader/waiters.
package streams

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// format is the first batch format that supports streams.
const format = formats.Streams

var (
	nondeterministic = []string{"nondeterministic_output"}

	replyLimitNote    = fmt.Sprintf("Replies are limited to %d MiB.", command.MaxReplyBytes>>20)
	truncatedReadNote = fmt.Sprintf("A reply is truncated at about %d MiB; continue from its last ID.", maxReadBytes>>20)
	trimNote          = fmt.Sprintf("With ~, entries are trimmed in multiples of stream-node-max-entries (100 by default). "+
		"An entry is limited to %d MiB.", maxEntryBytes>>20)
)

const (
	policySyntax = "[KEEPREF | DELREF | ACKED]"
	policyNote   = "Removed entries stay pending in consumer groups unless DELREF is given. ACKED removes only entries that every group " +
		"has read and acknowledged."
)

// keysAfterStreams returns the key spec for the keys after the STREAMS keyword, which are followed by an equal number
// of IDs.
func keysAfterStreams() []command.KeySpec {
	return []command.KeySpec{{
		Flags: command.KeyRO | command.KeyAccess, Begin: 1, Last: -1, Step: 1, After: "STREAMS", Paired: true, Advertised: true,
		// CLAIM is absent, because invalid calls in old log entries must keep their keys. Its valid arguments are never keywords.
		Skip: map[string]int{"COUNT": 1, "BLOCK": 1, "GROUP": 2},
	}}
}

// Commands lists the stream commands.
var Commands = []*command.Spec{
	{
		Name: "xadd", Arity: -5, Format: format, Group: "stream",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: []command.KeySpec{{
			Flags: command.KeyRW | command.KeyUpdate, Begin: 1, Step: 1,
			Notes: "UPDATE instead of INSERT because of the optional trimming feature",
		}},
		Run: xAdd, OptionFormat: trimFormat,
		Docs: command.Docs{
			Syntax: "key [NOMKSTREAM] " + policySyntax + " [IDMPAUTO pid | IDMP pid iid] [<MAXLEN | MINID> [= | ~] threshold " +
				"[LIMIT count]] <* | id> field value [field value ...]",
			Since: "5.0.0", Complexity: "O(1), plus O(N) for N entries trimmed",
			Summary: "Appends an entry to a stream, creating the stream if needed, and returns the entry's ID. Optionally trims the oldest " +
				"entries. With IDMP or IDMPAUTO, a producer's retry returns the first ID and adds nothing.",
			Tips:       nondeterministic,
			Difference: trimNote,
		},
	},
	{
		Name: "xtrim", Arity: -4, Format: format, Group: "stream",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xTrim, OptionFormat: trimFormat,
		Docs: command.Docs{
			Syntax: "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] " + policySyntax,
			Since:  "5.0.0", Complexity: "O(N) for N entries trimmed",
			Summary: "Trims a stream's oldest entries to a maximum length or a minimum ID. Returns the number removed. " +
				policyNote,
			Tips:       nondeterministic,
			Difference: trimNote,
		},
	},
	{
		Name: "xdel", Arity: -3, Format: format, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xDel,
		Docs: command.Docs{
			Syntax: "key id [id ...]",
			Since:  "5.0.0", Complexity: "O(log(N)) for each ID",
			Summary: "Deletes entries by ID and returns the number deleted. An empty stream is not deleted.",
		},
	},
	{
		Name: "xdelex", Arity: -5, Format: formats.Redis8, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xDelEx,
		Docs: command.Docs{
			Syntax: "key " + policySyntax + " IDS numids id [id ...]",
			Since:  "8.2.0", Complexity: "O(log(N)) for each ID and group",
			Summary: "Deletes entries by ID. For each, returns 1 if it was deleted, 2 if ACKED kept it, and -1 if it does not exist. " +
				policyNote,
		},
	},
	{
		Name: "xackdel", Arity: -6, Format: formats.Redis8, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate | command.KeyDelete),
		Run:      xAckDel,
		Docs: command.Docs{
			Syntax: "key group " + policySyntax + " IDS numids id [id ...]",
			Since:  "8.2.0", Complexity: "O(log(N)) for each ID and group",
			Summary: "Acknowledges pending entries for a consumer group and deletes them like XDELEX. Returns -1 for those not pending.",
		},
	},
	{
		Name: "xnack", Arity: -7, Format: formats.Redis8, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xNack,
		Docs: command.Docs{
			Syntax: "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
			Since:  "8.8.0", Complexity: "O(log(N)) for each ID",
			Summary: "Releases pending entries, so that any consumer can claim them at once. SILENT lowers their delivery count by one, FAIL " +
				"keeps it, and FATAL sets it to the maximum. Returns the number released.",
		},
	},
	{
		Name: "xcfgset", Arity: -2, Format: formats.Redis8, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xCfgSet,
		Docs: command.Docs{
			Syntax: "key [IDMP-DURATION idmp-duration] [IDMP-MAXSIZE idmp-maxsize]",
			Since:  "8.6.0", Complexity: "O(N) for N remembered messages",
			Summary: "Sets for how many seconds a stream remembers the messages of XADD IDMP, and how many for each producer. Both are 100 by " +
				"default. A change forgets all messages.",
			Difference: "There are no server-wide defaults to configure. Later calls of XADD IDMP free the memory of expired messages.",
		},
	},
	{
		Name: "xidmprecord", Arity: 5, Format: formats.Redis8, Group: "stream",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xIdmpRecord,
		Docs: command.Docs{
			Syntax: "key pid iid stream-id",
			Since:  "8.6.2", Complexity: "O(log(N))",
			Summary: "Remembers an existing entry as if XADD IDMP had added it. Intended for tools that copy streams.",
		},
	},
	{
		Name: "xlen", Arity: 2, Format: format, Group: "stream",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      xLen,
		Docs:     command.Docs{Syntax: "key", Since: "5.0.0", Summary: "Returns a stream's entry count."},
	},
	{
		Name: "xrange", Arity: -4, Format: format, Group: "stream",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      xRange,
		Docs: command.Docs{
			Syntax: "key start end [COUNT count]",
			Since:  "5.0.0", Complexity: "O(log(N)+M) for M entries returned from a stream of N",
			Summary:    "Returns the entries between two IDs. Use - for the lowest ID, + for the highest, and a ( prefix to exclude an ID.",
			Difference: replyLimitNote,
		},
	},
	{
		Name: "xrevrange", Arity: -4, Format: format, Group: "stream",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      xRevRange,
		Docs: command.Docs{
			Syntax: "key end start [COUNT count]",
			Since:  "5.0.0", Complexity: "O(log(N)+M) for M entries returned from a stream of N",
			Summary:    "XRANGE in reverse order, newest entry first.",
			Difference: replyLimitNote,
		},
	},
	{
		Name: "xread", Arity: -4, Format: format, Group: "stream",
		Flags: command.ReadOnly | command.Blocking, Category: command.CategoryStream | command.CategoryBlocking, Scope: command.Keys,
		Merge:               command.MergeFound,
		KeySpecs:            keysAfterStreams(),
		Run:                 xRead,
		CrossPartitionHooks: command.CrossPartitionHooks{Selects: selectsEntries},
		BlockingHooks:       command.BlockingHooks{BlockTimeout: BlockTimeout},
		Docs: command.Docs{
			Syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
			Since:  "5.0.0", Complexity: "O(log(N)+M) for M entries returned from a stream of N",
			Summary: "Returns the entries after a given ID from each stream. $ means the current last ID, and + returns the last entry. BLOCK " +
				"waits for new entries, indefinitely if 0.",
			Difference: "Keys can be in any slots, except on the cluster port. " + truncatedReadNote,
		},
	},
	{
		Name: "xreadgroup", Arity: -7, Format: format, Group: "stream",
		Flags: command.Write | command.Blocking, Category: command.CategoryStream | command.CategoryBlocking, Scope: command.Keys,
		Merge:    command.MergeFound,
		KeySpecs: keysAfterStreams(),
		Run:      xReadGroup, OptionFormat: readGroupFormat, StoresArguments: hasLongConsumerName,
		BlockingHooks:       command.BlockingHooks{Wait: BlockTimeout, BlockTimeout: BlockTimeout, Awaits: store.Stream},
		CrossPartitionHooks: command.CrossPartitionHooks{ChecksAllKeys: true, AlwaysFinds: isHistoryID},
		Cost:                readGroupCost,
		Docs: command.Docs{
			Syntax: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]",
			Since:  "5.0.0", Complexity: "O(M*log(N)) for M entries returned from a stream of N",
			Summary: "With the ID >, delivers entries that the consumer group has not yet received. With any other ID, returns the consumer's " +
				"pending entries after that ID. " +
				"CLAIM first takes over entries that are released or have been pending for min-idle-time.",
			Difference: "Keys can be in any slots, except on the cluster port. " + truncatedReadNote,
		},
	},
	{
		Name: "xack", Arity: -4, Format: format, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xAck,
		Docs: command.Docs{
			Syntax: "key group id [id ...]",
			Since:  "5.0.0", Complexity: "O(log(N)) for each ID",
			Summary: "Acknowledges entries for a consumer group. Returns the number that were pending.",
		},
	},
	{
		Name: "xpending", Arity: -3, Format: format, Group: "stream",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      xPending,
		Docs: command.Docs{
			Syntax: "key group [[IDLE min-idle-time] start end count [consumer]]",
			Since:  "5.0.0", Complexity: "O(log(N)+M) for M entries scanned",
			Summary: "Returns a consumer group's pending (delivered but unacknowledged) entries, as a summary or individually with their " +
				"consumers.",
			Tips: nondeterministic,
		},
	},
	{
		Name: "xclaim", Arity: -6, Format: format, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xClaim, StoresArguments: hasLongConsumerName,
		Cost: claimCost,
		Docs: command.Docs{
			Syntax: "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] " +
				"[LASTID lastid]",
			Since: "5.0.0", Complexity: "O(log(N)) for each ID",
			Summary:    "Transfers pending entries that have been idle for at least min-idle-time to a consumer.",
			Tips:       nondeterministic,
			Difference: truncatedReadNote,
		},
	},
	{
		Name: "xautoclaim", Arity: -6, Format: format, Group: "stream",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xAutoClaim, StoresArguments: hasLongConsumerName,
		Cost: autoClaimCost,
		Docs: command.Docs{
			Syntax: "key group consumer min-idle-time start [COUNT count] [JUSTID]",
			Since:  "6.2.0", Complexity: "O(M*log(N)) for M entries scanned",
			Summary:    "Scans pending entries from a start ID and claims the idle ones, like XCLAIM. Returns the cursor for the next call.",
			Tips:       nondeterministic,
			Difference: truncatedReadNote,
		},
	},
	{
		Name: "xsetid", Arity: -3, Format: format, Group: "stream",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xSetID,
		Docs: command.Docs{
			Syntax:  "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
			Since:   "5.0.0",
			Summary: "Sets a stream's last ID, which new entries must exceed. Intended for tools that copy streams.",
		},
	},
	{
		Name: "xgroup", Arity: -2, Group: "stream",
		Docs: command.Docs{Since: "5.0.0", Summary: "Manages consumer groups."},
		Subcommands: []*command.Spec{
			{
				Name: "create", Arity: -5, Format: format,
				Flags: command.Write | command.DenyOOM, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyInsert),
				Run:      createGroup,
				Docs: command.Docs{
					Syntax:  "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
					Since:   "5.0.0",
					Summary: "Creates a consumer group that receives the entries after an ID. $ means the current last ID.",
				},
			},
			{
				Name: "setid", Arity: -5, Format: format,
				Flags: command.Write, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyUpdate),
				Run:      setGroupID,
				Docs: command.Docs{
					Syntax:  "key group <id | $> [ENTRIESREAD entries-read]",
					Since:   "5.0.0",
					Summary: "Changes the ID after which a consumer group continues reading.",
				},
			},
			{
				Name: "destroy", Arity: 4, Format: format,
				Flags: command.Write, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyDelete),
				Run:      destroyGroup,
				Docs: command.Docs{
					Syntax: "key group",
					Since:  "5.0.0", Complexity: "O(N) for N pending entries",
					Summary: "Deletes a consumer group, even if it has pending entries.",
				},
			},
			{
				Name: "createconsumer", Arity: 5, Format: format,
				Flags: command.Write | command.DenyOOM, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyInsert),
				Run:      createConsumer,
				Docs: command.Docs{
					Syntax:  "key group consumer",
					Since:   "6.2.0",
					Summary: "Adds a consumer to a group. XREADGROUP also creates consumers automatically.",
				},
			},
			{
				Name: "delconsumer", Arity: 5, Format: format,
				Flags: command.Write, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyDelete),
				Run:      deleteConsumer,
				Docs: command.Docs{
					Syntax:  "key group consumer",
					Since:   "5.0.0",
					Summary: "Deletes a consumer and discards its pending entries. Returns the number discarded.",
				},
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale, Category: command.CategoryStream,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "xinfo", Arity: -2, Group: "stream",
		Docs: command.Docs{Since: "5.0.0", Summary: "Inspects streams, consumer groups and consumers."},
		Subcommands: []*command.Spec{
			{
				Name: "stream", Arity: -3, Format: format,
				Flags: command.ReadOnly, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRO|command.KeyAccess),
				Run:      infoStream,
				Docs: command.Docs{
					Syntax:  "key [FULL [COUNT count]]",
					Since:   "5.0.0",
					Summary: "Returns a stream's length and IDs. FULL adds its entries and the state of its consumer groups.",
					Difference: "The radix tree key and node counts approximate those of Redis. The fields for IDMP appear once the stream uses it, " +
						"and nacked-count if it is not 0.",
				},
			},
			{
				Name: "groups", Arity: 3, Format: format,
				Flags: command.ReadOnly, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRO|command.KeyAccess),
				Run:      infoGroups,
				Docs:     command.Docs{Syntax: "key", Since: "5.0.0", Summary: "Lists a stream's consumer groups with their lag."},
			},
			{
				Name: "consumers", Arity: 4, Format: format,
				Flags: command.ReadOnly, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRO|command.KeyAccess),
				Run:      infoConsumers,
				Docs: command.Docs{
					Syntax:  "key group",
					Since:   "5.0.0",
					Summary: "Lists a group's consumers with their pending count and idle time.",
					Tips:    nondeterministic,
				},
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale, Category: command.CategoryStream,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	probeSpec, lastSpec, tailSpec, messagesSpec,
}
