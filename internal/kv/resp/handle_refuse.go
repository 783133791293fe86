package resp

import (
	"github.com/ringkv/ringkv/internal/kv/command"
)

// rejectWith returns a handler that rejects an unsupported command with the given reason.
func refuseWith(why string) handler {
	return func(_ *conn, _ [][]byte, r *command.Reply) { r.Error("ERR " + why) }
}

const (
	whyShutdown = "SHUTDOWN is not allowed: stop a node with kubectl, or send SIGTERM to its process"
	whySync     = "replication to Redis is not supported: nodes replicate only within their cluster. To export the data, use " +
		"redis-cli --rdb FILE"
	whyModule = "modules are not supported"
)

// MODULE LIST
func moduleList(_ *conn, _ [][]byte, r *command.Reply) { r.Array(0) }
