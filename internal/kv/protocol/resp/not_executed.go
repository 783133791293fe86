package resp

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Client libraries for standalone Redis do not handle CLUSTERDOWN. redis-py, for example, treats it as an application
// error, which makes job queue workers exit. They all know LOADING, which means that the server is up but not yet
// serving: redis-py treats it as a lost connection, go-redis retries the command as it does for CLUSTERDOWN, and others
// pass either error to the application.
//
// Some libraries then resend the whole pipeline, so LOADING is used only if the client sent a single command or
// transaction.

var (
	clusterDownPrefix = []byte("-" + command.ClusterDown + " ")
	loadingPrefix     = []byte("-" + command.NotLoaded + " ")
)

// standaloneReply prefixes a CLUSTERDOWN error with LOADING if it is safe for the client to retry.
func (c *conn) standaloneReply(reply []byte) []byte {
	if !bytes.HasPrefix(reply, clusterDownPrefix) || c.port.cluster || !c.isLoneCall() {
		return reply
	}
	return append(loadingPrefix[:len(loadingPrefix):len(loadingPrefix)], reply[1:]...)
}

// isLoneCall reports whether the current group is a single command or transaction, as opposed to a part of a pipeline.
func (c *conn) isLoneCall() bool {
	return c.submitted <= 1 && c.group.next == nil && c.parser.isEmpty() && !c.hasInputAhead() && !c.stop.isActive
}
