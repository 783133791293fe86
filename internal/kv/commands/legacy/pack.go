// Package legacy has the commands that only old logs contain, and that their replay needs. Nodes no longer propose them.
//
// Where an old format only changes the result of a current command, that command asks command.Context.Allows.
package legacy

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Commands lists RINGKV.PACK key [key ...], with which a transaction exported whole values before formats.Workspaces.
var Commands = []*command.Spec{packSpec}

// errPackTooLarge is the reply to a RINGKV.PACK whose values exceed command.MaxCopiedBytes.
var errPackTooLarge = "ERR these keys are in different partitions and their values exceed " + strconv.Itoa(command.MaxCopiedBytes>>20) +
	" MiB in total: give the keys the same {hash tag}, or use a single-partition database (SELECT 1)"

var packSpec = &command.Spec{
	Name: "ringkv.pack", Arity: -2, Format: formats.Transactions, Flags: command.ReadOnly | command.Internal | command.Nestable,
	Scope: command.Keys, KeySpecs: command.AllKeys(1, command.KeyRO), Merge: command.MergeConcat,
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		// Expiry is evaluated here, at the current time. The commands run with their transaction's start time, which
		// may be earlier.
		bytes, live := int64(0), make([][]byte, 0, len(args)-1)
		for _, key := range args[1:] {
			if it := c.Item(key); it.Exists() {
				bytes, live = bytes+c.Store.SizeOf(key, it), append(live, key)
			}
		}
		if bytes > command.MaxCopiedBytes {
			r.Error(errPackTooLarge)
			return
		}
		if !r.SkipsUnread(bytes) {
			r.Bulk(c.Store.Export(live))
		}
	},
}
