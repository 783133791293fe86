// Package lists implements the list commands. Their blocking variants are in package waiting.
package lists

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
)

// format is the first batch format that supports lists.
const format = formats.Collections

// Commands lists the list commands.
var Commands = []*command.Spec{
	{
		Name: "lpush", Syntax: "key element [element ...]", Arity: -3, Format: format,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      lPush,
		Group:    "list", Since: "1.0.0", Complexity: "O(N) for N elements",
		Summary: "Inserts elements at the head of a list one by one, so the last argument becomes the head. Returns the new length.",
	},
	{
		Name: "rpush", Syntax: "key element [element ...]", Arity: -3, Format: format,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      rPush,
		Group:    "list", Since: "1.0.0", Complexity: "O(N) for N elements",
		Summary: "Appends elements to the tail of a list. Returns the new length.",
	},
	{
		Name: "lpushx", Syntax: "key element [element ...]", Arity: -3, Format: format,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      lPushX,
		Group:    "list", Since: "2.2.0", Complexity: "O(N) for N elements",
		Summary: "LPUSH, only if the list exists.",
	},
	{
		Name: "rpushx", Syntax: "key element [element ...]", Arity: -3, Format: format,
		Flags: command.Write | command.DenyOOM | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      rPushX,
		Group:    "list", Since: "2.2.0", Complexity: "O(N) for N elements",
		Summary: "RPUSH, only if the list exists.",
	},
	{
		Name: "lpop", Syntax: "key [count]", Arity: -2, Format: format,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      lPop,
		Group:    "list", Since: "1.0.0", Complexity: "O(N) for N elements",
		Summary: "Removes and returns elements from the head of a list, one by default.",
	},
	{
		Name: "rpop", Syntax: "key [count]", Arity: -2, Format: format,
		Flags: command.Write | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyDelete),
		Run:      rPop,
		Group:    "list", Since: "1.0.0", Complexity: "O(N) for N elements",
		Summary: "Removes and returns elements from the tail of a list, one by default.",
	},
	{
		Name: "lmpop", Syntax: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", Arity: -4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: command.KeyRW | command.KeyAccess | command.KeyDelete, Begin: 1, Step: 1, ByCount: true}},
		Run:      lMPop, Phases: lMPopPhases,
		Group: "list", Since: "7.0.0", Complexity: "O(N+M) for N keys and M elements",
		Summary:    "Pops elements from the first non-empty list.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "lmove", Syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT>", Arity: 5, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: moveKeys,
		Run:      lMove, Phases: lMovePhases,
		Group: "list", Since: "6.2.0",
		Summary:    "Moves an element from either end of a list to either end of the same or another list, and returns it.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "rpoplpush", Syntax: "source destination", Arity: 3, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: moveKeys,
		Run:      rPopLPush, Phases: rPopLPushPhases,
		Group: "list", Since: "1.2.0", Deprecated: command.Deprecation{Since: "6.2.0", Instead: "LMOVE with RIGHT and LEFT"},
		Summary:    "Moves the tail element of a list to the head of another list, and returns it.",
		Difference: command.AcrossSlots,
	},
	{
		Name: "llen", Syntax: "key", Arity: 2, Format: format,
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO),
		Run:      lLen,
		Group:    "list", Since: "1.0.0",
		Summary: "Returns a list's element count.",
	},
	{
		Name: "lindex", Syntax: "key index", Arity: 3, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      lIndex,
		Group:    "list", Since: "1.0.0", Complexity: "O(log(N)) for a list of N elements, at any index",
		Summary: "Returns the element at an index: 0 is the first, -1 the last.",
	},
	{
		Name: "lrange", Syntax: "key start stop", Arity: 4, Format: format,
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      lRange,
		Group:    "list", Since: "1.0.0", Complexity: "O(log(N)+M) for M elements returned from a list of N",
		Summary:    "Returns the elements between two indexes, inclusive.",
		Difference: replyLimitNote,
	},
	{
		Name: "lpos", Syntax: "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", Arity: -3, Format: format,
		Flags: command.ReadOnly | command.Heavy, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      lPos,
		Group:    "list", Since: "6.0.6", Complexity: "O(N) for N elements before the last match",
		Summary: "Finds the index of one or more occurrences of an element, searching from either end.",
	},
	{
		Name: "lset", Syntax: "key index element", Arity: 4, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      lSet,
		Group:    "list", Since: "1.0.0", Complexity: "O(log(N)) for a list of N elements, at any index",
		Summary:    "Replaces the element at an index.",
		Difference: "An index that does not fit in 32 bits is out of range; Redis truncates it and changes a different element.",
	},
	{
		Name: "linsert", Syntax: "key <BEFORE | AFTER> pivot element", Arity: 5, Format: format,
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyInsert),
		Run:      lInsert,
		Group:    "list", Since: "2.2.0", Complexity: "O(N) for N elements before the pivot",
		Summary: "Inserts an element before or after the first occurrence of the pivot. Returns the new length, or -1 if the pivot " +
			"is not found.",
	},
	{
		Name: "lrem", Syntax: "key count element", Arity: 4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      lRem,
		Group:    "list", Since: "1.0.0", Complexity: "O(N) for a list of N elements",
		Summary: "Removes the first count occurrences of an element (the last if count is negative, all if it is 0). Returns the " +
			"number removed.",
	},
	{
		Name: "ltrim", Syntax: "key start stop", Arity: 4, Format: format,
		Flags: command.Write, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyDelete),
		Run:      lTrim,
		Group:    "list", Since: "1.0.0", Complexity: "O(N) for N elements removed or kept, whichever is fewer",
		Summary: "Trims a list to the elements between two indexes, inclusive.",
	},
}

var moveKeys = command.SourceAndDestination(command.KeyRW|command.KeyAccess|command.KeyDelete, command.KeyRW|command.KeyInsert)

// replyLimitNote documents the reply size limit, which Redis does not have.
var replyLimitNote = fmt.Sprintf("Replies are limited to %d MiB.", command.MaxReplyBytes>>20)
