package keys

import (
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// unchargedDumpBytes is the size of a value up to which its payload is not charged to the memory budget while it is built.
const unchargedDumpBytes = 64 << 10

// DUMP key
func dump(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[1])
	if !it.Exists() {
		r.Null()
		return
	}
	if it.Kind != store.String && c.ShouldOffload(int(it.Collection().Trees[0].Count)) {
		return
	}
	size := min(c.Store.SizeOf(args[1], it), command.MaxReplyBytes)
	if size > unchargedDumpBytes {
		if c.ShouldOffload(math.MaxInt) {
			return
		}
		if work := 2 * size; !r.ReserveWork(work, work) { // the payload, and the buffers from which it grows
			r.Error("OOM not enough memory to serialize the value: try again later")
			return
		}
		defer r.ReleaseWork()
	}
	payload := appendDump(c, args[1], it, c.Scratch())
	if len(payload) > command.MaxReplyBytes {
		r.Error(errDumpTooLarge)
		return
	}
	r.Bulk(payload)
	c.KeepScratch(payload)
}

var errDumpTooLarge = fmt.Sprintf("ERR the payload would have more than %d MiB: read the elements in parts instead, "+
	"with HSCAN, LRANGE, SSCAN, XRANGE or ZSCAN", command.MaxReplyBytes>>20)

// appendDump appends the DUMP payload of an item. It stops early once the payload exceeds the reply size limit.
func appendDump(c *command.Context, key []byte, it store.Item, dst []byte) []byte {
	return rdb.End(valuetype.Of(it.Kind).AppendRDB(dst, c, key, it, command.MaxReplyBytes), len(dst))
}
