// Package lists implements the list commands. Their blocking variants are in package waiting.
package lists

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// format is the first batch format that supports lists.
const format = formats.Collections

// Commands lists the list commands.
var Commands = []*command.Spec{
	{
		Name: "lpush", Arity: -3, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      lPush,
		Docs: command.Docs{
			Syntax: "key element [element ...]",
			Since:  "1.0.0", Complexity: "O(N) for N elements",
			Summary: "Inserts elements at the head of a list one by one, so the last argument becomes the head. Returns the new length.",
		},
	},
	{
		Name: "rpush", Arity: -3, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      rPush,
		Docs: command.Docs{
			Syntax: "key element [element ...]",
			Since:  "1.0.0", Complexity: "O(N) for N elements",
			Summary: "Appends elements to the tail of a list. Returns the new length.",
		},
	},
	{
		Name: "lpushx", Arity: -3, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      lPushX,
		Docs: command.Docs{
			Syntax: "key element [element ...]",
			Since:  "2.2.0", Complexity: "O(N) for N elements",
			Summary: "LPUSH, only if the list exists.",
		},
	},
	{
		Name: "rpushx", Arity: -3, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      rPushX,
		Docs: command.Docs{
			Syntax: "key element [element ...]",
			Since:  "2.2.0", Complexity: "O(N) for N elements",
			Summary: "RPUSH, only if the list exists.",
		},
	},
	{
		Name: "lpop", Arity: -2, Format: format, Group: "list",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      lPop,
		Docs: command.Docs{
			Syntax: "key [count]",
			Since:  "1.0.0", Complexity: "O(N) for N elements",
			Summary: "Removes and returns elements from the head of a list, one by default.",
		},
	},
	{
		Name: "rpop", Arity: -2, Format: format, Group: "list",
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      rPop,
		Docs: command.Docs{
			Syntax: "key [count]",
			Since:  "1.0.0", Complexity: "O(N) for N elements",
			Summary: "Removes and returns elements from the tail of a list, one by default.",
		},
	},
	{
		Name: "lmpop", Arity: -4, Format: format, Group: "list",
		Flags: command.Write, Scope: command.Key,
		KeySpecs:            []command.KeySpec{{Flags: command.KeyRW | command.KeyAccess | command.KeyDelete, Begin: 1, Step: 1, ByCount: true}},
		Run:                 lMPop,
		CrossPartitionHooks: command.CrossPartitionHooks{Phases: lMPopPhases},
		Docs: command.Docs{
			Syntax: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
			Since:  "7.0.0", Complexity: "O(N+M) for N keys and M elements",
			Summary:    "Pops elements from the first non-empty list.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "lmove", Arity: 5, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs:            moveKeys,
		Run:                 lMove,
		CrossPartitionHooks: command.CrossPartitionHooks{Phases: lMovePhases},
		Docs: command.Docs{
			Syntax:     "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
			Since:      "6.2.0",
			Summary:    "Moves an element from either end of a list to either end of the same or another list, and returns it.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "rpoplpush", Arity: 3, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs:            moveKeys,
		Run:                 rPopLPush,
		CrossPartitionHooks: command.CrossPartitionHooks{Phases: rPopLPushPhases},
		Docs: command.Docs{
			Syntax: "source destination",
			Since:  "1.2.0", Deprecated: command.Deprecation{Since: "6.2.0", Instead: "LMOVE with RIGHT and LEFT"},
			Summary:    "Moves the tail element of a list to the head of another list, and returns it.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "llen", Arity: 2, Format: format, Group: "list",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      lLen,
		Docs:     command.Docs{Syntax: "key", Since: "1.0.0", Summary: "Returns a list's element count."},
	},
	{
		Name: "lindex", Arity: 3, Format: format, Group: "list",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      lIndex,
		Docs: command.Docs{
			Syntax: "key index",
			Since:  "1.0.0", Complexity: "O(log(N)) for a list of N elements, at any index",
			Summary: "Returns the element at an index: 0 is the first, -1 the last.",
		},
	},
	{
		Name: "lrange", Arity: 4, Format: format, Group: "list",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      lRange,
		Docs: command.Docs{
			Syntax: "key start stop",
			Since:  "1.0.0", Complexity: "O(log(N)+M) for M elements returned from a list of N",
			Summary:    "Returns the elements between two indexes, inclusive.",
			Difference: replyLimitNote,
		},
	},
	{
		Name: "lpos", Arity: -3, Format: format, Group: "list",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      lPos,
		Docs: command.Docs{
			Syntax: "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
			Since:  "6.0.6", Complexity: "O(N) for N elements before the last match",
			Summary: "Finds the index of one or more occurrences of an element, searching from either end.",
		},
	},
	{
		Name: "lset", Arity: 4, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      lSet,
		Docs: command.Docs{
			Syntax: "key index element",
			Since:  "1.0.0", Complexity: "O(log(N)) for a list of N elements, at any index",
			Summary:    "Replaces the element at an index.",
			Difference: "An index that does not fit in 32 bits is out of range; Redis truncates it and changes a different element.",
		},
	},
	{
		Name: "linsert", Arity: 5, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      lInsert,
		Docs: command.Docs{
			Syntax: "key <BEFORE | AFTER> pivot element",
			Since:  "2.2.0", Complexity: "O(N) for N elements before the pivot",
			Summary: "Inserts an element before or after the first occurrence of the pivot. Returns the new length, or -1 if the pivot is not " +
				"found.",
		},
	},
	{
		Name: "lrem", Arity: 4, Format: format, Group: "list",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      lRem,
		Docs: command.Docs{
			Syntax: "key count element",
			Since:  "1.0.0", Complexity: "O(N) for a list of N elements",
			Summary: "Removes the first count occurrences of an element (the last if count is negative, all if it is 0). Returns the number " +
				"removed.",
		},
	},
	{
		Name: "ltrim", Arity: 4, Format: format, Group: "list",
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      lTrim,
		Docs: command.Docs{
			Syntax: "key start stop",
			Since:  "1.0.0", Complexity: "O(N) for N elements removed or kept, whichever is fewer",
			Summary: "Trims a list to the elements between two indexes, inclusive.",
		},
	},
}

var moveKeys = command.SourceAndDestination(command.KeyRW|command.KeyAccess|command.KeyDelete, command.KeyRW|command.KeyInsert)

// replyLimitNote documents the reply size limit, which Redis does not have.
var replyLimitNote = fmt.Sprintf("Replies are limited to %d MiB.", command.MaxReplyBytes>>20)
