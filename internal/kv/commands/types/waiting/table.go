// Package waiting implements the blocking list and sorted set commands. Each wraps a nonblocking command and adds a
// timeout. Package replica implements the blocking itself. The handlers here never block: as in MULTI, they reply null
// if there is nothing to pop.
package waiting

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// format is the first batch format that supports lists and sorted sets.
const format = formats.Collections

const (
	popKeyFlags = command.KeyRW | command.KeyAccess | command.KeyDelete

	crossSlotNote = "Keys can be in any slots, except on the cluster port."
)

var (
	// keysBeforeTimeout treats every argument but the last as a key.
	keysBeforeTimeout = []command.KeySpec{{Flags: popKeyFlags, Begin: 1, Last: -2, Step: 1}}
	countedKeys       = []command.KeySpec{{Flags: popKeyFlags, Begin: 2, Step: 1, ByCount: true}}
	moveKeys          = []command.KeySpec{
		{Flags: popKeyFlags, Begin: 1, Step: 1}, {Flags: command.KeyRW | command.KeyInsert, Begin: 2, Step: 1},
	}
)

// Commands lists the blocking commands.
var Commands = []*command.Spec{
	{
		Name: "blpop", Arity: -3, Format: format, Group: "list",
		Flags: command.Write | command.Blocking, Category: command.CategoryList | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: keysBeforeTimeout,
		Run:           popFirst("lpop"),
		BlockingHooks: command.BlockingHooks{Wait: lastTimeout, Awaits: store.List},
		Docs: command.Docs{
			Syntax: "key [key ...] timeout",
			Since:  "2.0.0", Complexity: "O(N) for N keys",
			Summary:    "Blocking LPOP on the first non-empty list. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: crossSlotNote,
		},
	},
	{
		Name: "brpop", Arity: -3, Format: format, Group: "list",
		Flags: command.Write | command.Blocking, Category: command.CategoryList | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: keysBeforeTimeout,
		Run:           popFirst("rpop"),
		BlockingHooks: command.BlockingHooks{Wait: lastTimeout, Awaits: store.List},
		Docs: command.Docs{
			Syntax: "key [key ...] timeout",
			Since:  "2.0.0", Complexity: "O(N) for N keys",
			Summary:    "Blocking RPOP on the first non-empty list. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: crossSlotNote,
		},
	},
	{
		Name: "blmpop", Arity: -5, Format: format, Group: "list",
		Flags: command.Write | command.Blocking, Category: command.CategoryList | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: countedKeys,
		Run:           popMany("lmpop"),
		BlockingHooks: command.BlockingHooks{Wait: firstTimeout, Awaits: store.List},
		Docs: command.Docs{
			Syntax: "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
			Since:  "7.0.0", Complexity: "O(N+M) for N keys and M elements",
			Summary:    "Blocking LMPOP. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: crossSlotNote,
		},
	},
	{
		Name: "blmove", Arity: 6, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM | command.Blocking, Category: command.CategoryList | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: moveKeys,
		Run:           move("lmove"),
		BlockingHooks: command.BlockingHooks{Wait: lastTimeout, Awaits: store.List, NonBlockingArgs: nonblockingArgs("LMOVE")},
		Docs: command.Docs{
			Syntax:     "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
			Since:      "6.2.0",
			Summary:    "Blocking LMOVE. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "brpoplpush", Arity: 4, Format: format, Group: "list",
		Flags: command.Write | command.DenyOOM | command.Blocking, Category: command.CategoryList | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: moveKeys,
		Run:           move("rpoplpush"),
		BlockingHooks: command.BlockingHooks{Wait: lastTimeout, Awaits: store.List, NonBlockingArgs: nonblockingArgs("RPOPLPUSH")},
		Docs: command.Docs{
			Syntax: "source destination timeout",
			Since:  "2.2.0", Deprecated: command.Deprecation{Since: "6.2.0", Instead: "BLMOVE with RIGHT and LEFT"},
			Summary:    "Blocking RPOPLPUSH. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "bzpopmin", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.Write | command.Fast | command.Blocking, Category: command.CategorySortedSet | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: keysBeforeTimeout,
		Run:           popFirst("zpopmin"),
		BlockingHooks: command.BlockingHooks{Wait: lastTimeout, Awaits: store.SortedSet},
		Docs: command.Docs{
			Syntax: "key [key ...] timeout",
			Since:  "5.0.0", Complexity: "O(log(N)) for N members",
			Summary:    "Blocking ZPOPMIN on the first non-empty sorted set. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: crossSlotNote,
		},
	},
	{
		Name: "bzpopmax", Arity: -3, Format: format, Group: "sorted-set",
		Flags: command.Write | command.Fast | command.Blocking, Category: command.CategorySortedSet | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: keysBeforeTimeout,
		Run:           popFirst("zpopmax"),
		BlockingHooks: command.BlockingHooks{Wait: lastTimeout, Awaits: store.SortedSet},
		Docs: command.Docs{
			Syntax: "key [key ...] timeout",
			Since:  "5.0.0", Complexity: "O(log(N)) for N members",
			Summary:    "Blocking ZPOPMAX on the first non-empty sorted set. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: crossSlotNote,
		},
	},
	{
		Name: "bzmpop", Arity: -5, Format: format, Group: "sorted-set",
		Flags: command.Write | command.Blocking, Category: command.CategorySortedSet | command.CategoryBlocking,
		Scope: command.Key, KeySpecs: countedKeys,
		Run:           popMany("zmpop"),
		BlockingHooks: command.BlockingHooks{Wait: firstTimeout, Awaits: store.SortedSet},
		Docs: command.Docs{
			Syntax: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
			Since:  "7.0.0", Complexity: "O(K+M*log(N)) for K keys and M members popped from a sorted set of N",
			Summary:    "Blocking ZMPOP. Waits up to timeout seconds, or indefinitely if timeout is 0.",
			Difference: crossSlotNote,
		},
	},
}
