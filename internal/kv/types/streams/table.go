// Package streams implements the stream and consumer group commands. Blocking is implemented in packages node and
// replica.
package streams

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// format is the first batch format that supports streams.
const format = formats.Streams

var (
	nondeterministic = []string{"nondeterministic_output"}

	replyLimitNote    = fmt.Sprintf("Replies are limited to %d MiB.", command.MaxReplyBytes>>20)
	truncatedReadNote = fmt.Sprintf("A reply is truncated at about %d MiB; continue from its last ID.", maxReadBytes>>20)
	trimNote          = fmt.Sprintf("With ~, entries are trimmed in multiples of stream-node-max-entries (100 by default), as in Redis. "+
		"An entry is limited to %d MiB.", maxEntryBytes>>20)
)

// keysAfterStreams returns the key spec for the keys after the STREAMS keyword, which are followed by an equal number
// of IDs.
func keysAfterStreams() []command.KeySpec {
	return []command.KeySpec{{
		Flags: command.KeyRO | command.KeyAccess, Begin: 1, Last: -1, Step: 1, After: "STREAMS", Paired: true, Advertised: true,
		Skip: map[string]int{"COUNT": 1, "BLOCK": 1, "GROUP": 2},
	}}
}

// Commands lists the stream commands.
var Commands = []*command.Spec{
	{
		Name: "xadd", Syntax: "key [NOMKSTREAM] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
		Arity: -5, Format: format,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: []command.KeySpec{{
			Flags: command.KeyRW | command.KeyUpdate, Begin: 1, Step: 1,
			Notes: "UPDATE instead of INSERT because of the optional trimming feature",
		}},
		Run:   xAdd,
		Group: "stream", Since: "5.0.0", Complexity: "O(1), plus O(N) for N entries trimmed",
		Summary: "Appends an entry to a stream, creating the stream if needed, and returns the entry's ID. Optionally trims the " +
			"oldest entries.",
		Tips:       nondeterministic,
		Difference: trimNote,
	},
	{
		Name: "xtrim", Syntax: "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count]", Arity: -4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xTrim,
		Group:    "stream", Since: "5.0.0", Complexity: "O(N) for N entries trimmed",
		Summary:    "Trims a stream's oldest entries to a maximum length or a minimum ID. Returns the number removed.",
		Tips:       nondeterministic,
		Difference: trimNote,
	},
	{
		Name: "xdel", Syntax: "key id [id ...]", Arity: -3, Format: format,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xDel,
		Group:    "stream", Since: "5.0.0", Complexity: "O(log(N)) for each ID",
		Summary: "Deletes entries by ID and returns the number deleted. An empty stream is not deleted.",
	},
	{
		Name: "xlen", Syntax: "key", Arity: 2, Format: format,
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      xLen,
		Group:    "stream", Since: "5.0.0",
		Summary: "Returns a stream's entry count.",
	},
	{
		Name: "xrange", Syntax: "key start end [COUNT count]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      xRange,
		Group:    "stream", Since: "5.0.0", Complexity: "O(log(N)+M) for M entries returned from a stream of N",
		Summary:    "Returns the entries between two IDs. Use - for the lowest ID, + for the highest, and a ( prefix to exclude an ID.",
		Difference: replyLimitNote,
	},
	{
		Name: "xrevrange", Syntax: "key end start [COUNT count]", Arity: -4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      xRevRange,
		Group:    "stream", Since: "5.0.0", Complexity: "O(log(N)+M) for M entries returned from a stream of N",
		Summary:    "XRANGE in reverse order, newest entry first.",
		Difference: replyLimitNote,
	},
	{
		Name: "xread", Syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]", Arity: -4, Format: format,
		Flags: command.ReadOnly | command.Blocking, Category: command.CategoryStream | command.CategoryBlocking, Scope: command.Keys, Merge: command.MergeFound,
		KeySpecs: keysAfterStreams(),
		Run:      xRead, BlockTimeout: BlockTimeout,
		Group: "stream", Since: "5.0.0", Complexity: "O(log(N)+M) for M entries returned from a stream of N",
		Summary: "Returns the entries after a given ID from each stream. $ means the current last ID, and + returns the last entry. " +
			"BLOCK waits for new entries, indefinitely if 0.",
		Difference: "Keys can be in any slots, except on the cluster port. " + truncatedReadNote,
	},
	{
		Name: "xreadgroup", Syntax: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]",
		Arity: -7, Format: format,
		Flags: command.Write | command.Blocking, Category: command.CategoryStream | command.CategoryBlocking, Scope: command.Keys, Merge: command.MergeFound,
		KeySpecs: keysAfterStreams(),
		Run:      xReadGroup, BlockTimeout: BlockTimeout, Wait: BlockTimeout, Awaits: store.Stream,
		Group: "stream", Since: "5.0.0", Complexity: "O(M*log(N)) for M entries returned from a stream of N",
		Summary: "With the ID >, delivers entries that the consumer group has not yet received. With any other ID, returns the " +
			"consumer's pending entries after that ID.",
		Difference: "Keys can be in any slots, except on the cluster port. A client blocked on keys in several partitions receives " +
			"entries from only one partition. " +
			truncatedReadNote,
	},
	{
		Name: "xack", Syntax: "key group id [id ...]", Arity: -4, Format: format,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xAck,
		Group:    "stream", Since: "5.0.0", Complexity: "O(log(N)) for each ID",
		Summary: "Acknowledges entries for a consumer group. Returns the number that were pending.",
	},
	{
		Name: "xpending", Syntax: "key group [[IDLE min-idle-time] start end count [consumer]]", Arity: -3, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      xPending,
		Group:    "stream", Since: "5.0.0", Complexity: "O(log(N)+M) for M entries scanned",
		Summary: "Returns a consumer group's pending (delivered but unacknowledged) entries, as a summary or individually with " +
			"their consumers.",
		Tips: nondeterministic,
	},
	{
		Name: "xclaim", Syntax: "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
		Arity: -6, Format: format,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xClaim,
		Group:    "stream", Since: "5.0.0", Complexity: "O(log(N)) for each ID",
		Summary:    "Transfers pending entries that have been idle for at least min-idle-time to a consumer.",
		Tips:       nondeterministic,
		Difference: truncatedReadNote,
	},
	{
		Name: "xautoclaim", Syntax: "key group consumer min-idle-time start [COUNT count] [JUSTID]", Arity: -6, Format: format,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      xAutoClaim,
		Group:    "stream", Since: "6.2.0", Complexity: "O(M*log(N)) for M entries scanned",
		Summary:    "Scans pending entries from a start ID and claims the idle ones, like XCLAIM. Returns the cursor for the next call.",
		Tips:       nondeterministic,
		Difference: truncatedReadNote,
	},
	{
		Name: "xsetid", Syntax: "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]", Arity: -3, Format: format,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      xSetID,
		Group:    "stream", Since: "5.0.0",
		Summary: "Sets a stream's last ID, which new entries must exceed. Intended for tools that copy streams.",
	},
	{
		Name: "xgroup", Arity: -2,
		Group: "stream", Since: "5.0.0",
		Summary: "Manages consumer groups.",
		Subcommands: []*command.Spec{
			{
				Name: "create", Syntax: "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]", Arity: -5, Format: format,
				Flags: command.Write | command.DenyOOM, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyInsert),
				Run:      createGroup,
				Since:    "5.0.0",
				Summary:  "Creates a consumer group that receives the entries after an ID. $ means the current last ID.",
			},
			{
				Name: "setid", Syntax: "key group <id | $> [ENTRIESREAD entries-read]", Arity: -5, Format: format,
				Flags: command.Write, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyUpdate),
				Run:      setGroupID,
				Since:    "5.0.0",
				Summary:  "Changes the ID after which a consumer group continues reading.",
			},
			{
				Name: "destroy", Syntax: "key group", Arity: 4, Format: format,
				Flags: command.Write, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyDelete),
				Run:      destroyGroup,
				Since:    "5.0.0", Complexity: "O(N) for N pending entries",
				Summary: "Deletes a consumer group, even if it has pending entries.",
			},
			{
				Name: "createconsumer", Syntax: "key group consumer", Arity: 5, Format: format,
				Flags: command.Write | command.DenyOOM, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyInsert),
				Run:      createConsumer,
				Since:    "6.2.0",
				Summary:  "Adds a consumer to a group. XREADGROUP also creates consumers automatically.",
			},
			{
				Name: "delconsumer", Syntax: "key group consumer", Arity: 5, Format: format,
				Flags: command.Write, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRW|command.KeyDelete),
				Run:      deleteConsumer,
				Since:    "5.0.0",
				Summary:  "Deletes a consumer and discards its pending entries. Returns the number discarded.",
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale, Category: command.CategoryStream,
				Since:   "5.0.0",
				Summary: "Describes each subcommand.",
			},
		},
	},
	{
		Name: "xinfo", Arity: -2,
		Group: "stream", Since: "5.0.0",
		Summary: "Inspects streams, consumer groups and consumers.",
		Subcommands: []*command.Spec{
			{
				Name: "stream", Syntax: "key [FULL [COUNT count]]", Arity: -3, Format: format,
				Flags: command.ReadOnly, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs:   command.KeyAt(2, command.KeyRO|command.KeyAccess),
				Run:        infoStream,
				Since:      "5.0.0",
				Summary:    "Returns a stream's length and IDs. FULL adds its entries and the state of its consumer groups.",
				Difference: "The radix tree key and node counts approximate those of Redis.",
			},
			{
				Name: "groups", Syntax: "key", Arity: 3, Format: format,
				Flags: command.ReadOnly, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRO|command.KeyAccess),
				Run:      infoGroups,
				Since:    "5.0.0",
				Summary:  "Lists a stream's consumer groups with their lag.",
			},
			{
				Name: "consumers", Syntax: "key group", Arity: 4, Format: format,
				Flags: command.ReadOnly, Scope: command.Key, Category: command.CategoryStream,
				KeySpecs: command.KeyAt(2, command.KeyRO|command.KeyAccess),
				Run:      infoConsumers,
				Since:    "5.0.0",
				Summary:  "Lists a group's consumers with their pending count and idle time.",
				Tips:     nondeterministic,
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale, Category: command.CategoryStream,
				Since:   "5.0.0",
				Summary: "Describes each subcommand.",
			},
		},
	},
	probeSpec, lastSpec, tailSpec,
}
