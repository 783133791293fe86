package twophase

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// These commands gather values on one node for calls that need them together, and write the results back:
//
//	RINGKV.PACK key [key ...]          exports the values; see store.Store.Export
//	RINGKV.PUT values key [key ...]    imports the values, and deletes the keys that are not among them

var errGatherTooLarge = "ERR these keys are in different partitions and their values exceed " + strconv.Itoa(command.MaxGatheredBytes>>20) +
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
		if bytes > command.MaxGatheredBytes {
			r.Error(errGatherTooLarge)
			return
		}
		if !r.SkipsUnread(bytes) {
			r.Bulk(c.Store.Export(live))
		}
	},
}

var putSpec = &command.Spec{
	Name: "ringkv.put", Arity: -3, Format: formats.Transactions, Flags: command.Write | command.DenyOOM | command.Internal | command.Nestable,
	Scope: command.Key, KeySpecs: []command.KeySpec{{Flags: command.KeyOW | command.KeyUpdate, Begin: 2, Last: -1, Step: 1}},
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		revision := c.Store.Revision()
		if err := c.Store.Import(args[1]); err != nil {
			r.Error("ERR " + err.Error())
			return
		}
		for _, key := range args[2:] {
			if it, found := c.Store.Head(key); found && it.Version <= revision {
				c.Store.Delete(key)
			}
		}
		r.OK()
	},
}
