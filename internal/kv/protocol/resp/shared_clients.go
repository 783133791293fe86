package resp

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// isSharedClient reports whether CLIENT LIST shows a connection on the other nodes too. Job queues find their workers by their names.
func isSharedClient(c *conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.attrs.name != "" && !c.port.cluster
}

// seesSharedClients is false for a cluster client, which asks every node itself.
func (c *conn) seesSharedClients() bool {
	return !c.port.cluster && c.server.options.PubSub != nil
}

// replyWithSharedClients completes a CLIENT LIST, given the lines of this node.
func (c *conn) replyWithSharedClients(args [][]byte, own []byte, r *command.Reply) {
	answer := func(r *command.Reply) {
		others := c.server.options.PubSub.QuerySubscribers(append([][]byte{[]byte(clientsQuery)}, args...))
		r.Verbatim(string(own) + string(slices.Concat(others...)))
	}
	if !c.replyAsync(r, answer) {
		c.replyAfterExec(r, answer)
	}
}

func (s *Server) listSharedClients(args [][]byte) []byte {
	wanted := clientListFilter(args, new(command.Reply))
	return s.describeClients(func(c *conn) bool { return wanted != nil && wanted(c) && isSharedClient(c) })
}
