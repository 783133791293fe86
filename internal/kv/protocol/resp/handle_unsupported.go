package resp

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// rejectWith returns a handler that rejects an unsupported command with the given reason.
func rejectWith(reason string) handler {
	return func(_ *conn, _ [][]byte, r *command.Reply) { r.Error("ERR " + reason) }
}

const (
	msgNoShutdown    = "SHUTDOWN is not allowed: stop a node with kubectl, or send SIGTERM to its process"
	msgNoReplication = "replication to Redis is not supported: nodes replicate only within their cluster. To export the data, use " +
		"redis-cli --rdb FILE"
	msgNoModules = "loading modules is not supported: use Lua scripts or functions"
	msgUseImport = "The cluster manages its own replicas. To follow a Redis server, use kvctl import --follow"
)
