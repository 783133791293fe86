package resp

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

var restoreSpec = catalog.Commands.Lookup([]byte("restore"))

// convertPayload replaces the payload of a RESTORE if replicas could not apply it; see rdb.ConvertPayload. On failure it sets c.rejection.
func (c *conn) convertPayload(args [][]byte) (ok bool) {
	converted, err := rdb.ConvertPayload(args[3])
	if err != nil {
		c.rejection.Error("ERR Bad data format: " + err.Error())
		return false
	}
	if converted == nil {
		return true
	}
	limit := c.server.options.MaxBulkBytes
	if len(converted) > limit {
		c.rejection.Error(fmt.Sprintf("ERR the document has %d bytes as text, and a value may have %d: divide it among several keys",
			len(converted), limit))
		return false
	}
	// A short payload can become a long one, for which the connection has reserved nothing. A transaction charges what it queues.
	if len(converted) > maxRetainedInput && c.multi == nil {
		hold, size := &c.requests.queue, int64(len(converted))
		if !hold.TryOverdraw(size) {
			c.rejection.Error("OOM " + hold.Budget().Refuse(size).Error())
			return false
		}
		c.group.sealed = true
	}
	args[3] = converted
	return true
}
