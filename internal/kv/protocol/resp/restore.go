package resp

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

var (
	restoreSpec          = catalog.Commands.Lookup([]byte("restore"))
	restoreLibrariesSpec = catalog.Commands.Lookup([]byte("function")).Subcommand([]byte("restore"))
)

// convertPayload replaces the payload of a RESTORE if replicas could not apply it; see rdb.ConvertPayload. It also decompresses the
// payload of a FUNCTION RESTORE, so that the limits on requests and on data see its real size. On failure it sets c.rejection.
func (c *conn) convertPayload(spec *command.Spec, args [][]byte) (ok bool) {
	switch spec {
	case restoreSpec:
		return c.replacePayload(&args[3], rdb.ConversionBytes(args[3]), rdb.ConvertPayload)
	case restoreLibrariesSpec:
		decompress := func(payload []byte) ([]byte, error) { return rdb.DecompressLibraries(payload), nil }
		return c.replacePayload(&args[2], rdb.LibraryConversionBytes(args[2]), decompress)
	}
	return true
}

// replacePayload replaces a payload with the result of convert, unless that is nil. The conversion needs workingBytes of memory.
func (c *conn) replacePayload(payload *[]byte, workingBytes int64, convert func([]byte) ([]byte, error)) (ok bool) {
	if !c.reserveForPayload(workingBytes) {
		return false
	}
	converted, err := convert(*payload)
	c.requests.queue.Release(workingBytes)
	if err != nil {
		c.rejection.Error("ERR Bad data format: " + err.Error())
		return false
	}
	if converted == nil {
		return true
	}
	limit := c.server.options.MaxBulkBytes
	if len(converted) > limit {
		c.rejection.Error(fmt.Sprintf("ERR the payload has %d bytes as text, and a value may have %d: divide it into several",
			len(converted), limit))
		return false
	}
	// A short payload can become a long one, for which the connection has reserved nothing. A transaction charges what it queues.
	if len(converted) > maxRetainedInput && c.multi == nil {
		if !c.reserveForPayload(int64(len(converted))) {
			return false
		}
		c.group.sealed = true
	}
	*payload = converted
	return true
}

// reserveForPayload charges memory to the connection's requests. On failure it sets c.rejection.
func (c *conn) reserveForPayload(bytes int64) (ok bool) {
	hold := &c.requests.queue
	if bytes > 0 && !hold.TryOverdraw(bytes) {
		c.rejection.Error("OOM " + hold.Budget().Refuse(bytes).Error())
		return false
	}
	return true
}
