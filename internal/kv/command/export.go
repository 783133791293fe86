package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/formats"
)

// These commands gather values on one node for calls that need them together, and write the results back:
//
//	RINGKV.PACK key [key ...]          exports the values; see store.Store.Export
//	RINGKV.PUT values key [key ...]    imports the values, and deletes the keys that are not among them

// MaxGatheredBytes limits the total size of the values that a cross-partition call can gather.
const MaxGatheredBytes = 32 << 20

var errGatherTooLarge = "ERR these keys are in different partitions and their values exceed " + strconv.Itoa(MaxGatheredBytes>>20) +
	" MiB in total: give the keys the same {hash tag}, or use a single-partition database (SELECT 1)"

var packSpec = &Spec{
	Name: "ringkv.pack", Arity: -2, Format: formats.Transactions, Flags: ReadOnly | Internal | Nestable, Scope: Keys, KeySpecs: AllKeys(1, KeyRO), Merge: MergeConcat,
	Run: func(c *Context, args [][]byte, r *Reply) {
		// Expiry is evaluated here, at the current time. The commands run with their transaction's start time, which
		// may be earlier.
		bytes, live := int64(0), make([][]byte, 0, len(args)-1)
		for _, key := range args[1:] {
			if it := c.Item(key); it.Exists() {
				bytes, live = bytes+c.Store.SizeOf(key, it), append(live, key)
			}
		}
		if bytes > MaxGatheredBytes {
			r.Error(errGatherTooLarge)
			return
		}
		if !r.skipsUnread(bytes) {
			r.Bulk(c.Store.Export(live))
		}
	},
}

var putSpec = &Spec{
	Name: "ringkv.put", Arity: -3, Format: formats.Transactions, Flags: Write | DenyOOM | Internal | Nestable, Scope: Key,
	KeySpecs: []KeySpec{{Flags: KeyOW | KeyUpdate, Begin: 2, Last: -1, Step: 1}},
	Run: func(c *Context, args [][]byte, r *Reply) {
		revision := c.Store.Revision()
		if err := c.Store.Import(args[1]); err != nil {
			r.Error("ERR " + err.Error())
			return
		}
		for _, key := range args[2:] {
			if it, found := c.Store.Get(key); found && it.Version <= revision {
				c.Store.Delete(key)
			}
		}
		r.OK()
	},
}
