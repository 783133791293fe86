package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
)

// A script may call commands that describe the server, such as INFO and PUBSUB NUMSUB. Replicas would answer such
// server queries differently, so they are never executed while a log entry is applied; the script has no effect there
// and replies ErrNeedsServer. The client's node then runs it like a cross-partition script: once, on a locked copy of
// its keys, with only the effects written to the log. The node answers each query between attempts, while it holds no
// locks.

// ErrNeedsServer is the reply of such a script when the client's node cannot run it itself. That includes one that uses the reply of
// PUBLISH. Nodes recognize the text, so it cannot change.
const ErrNeedsServer = "ERR Script attempted to call a server command, such as INFO or PUBSUB: " +
	"use the standard port and, inside MULTI, pass the command name to redis.call as a literal"

const maxServerQueries = 100

// ServerQueryFunc executes a command of Connection scope for a client's script. It may block, and any goroutine may call it.
type ServerQueryFunc func(spec *Spec, args [][]byte, r *Reply)

// ServerQueries holds the server commands issued by the scripts of one call, and their replies. The zero value is empty.
type ServerQueries struct {
	replies map[string]*Reply // by protocol version and arguments
	pending []*Call
}

// HasPending reports whether any query is still unanswered.
func (q *ServerQueries) HasPending() bool { return q != nil && len(q.pending) > 0 }

// Answer executes the pending queries on the client's server.
func (q *ServerQueries) Answer(client *Client) {
	for _, call := range q.pending {
		if client == nil || client.ServerQuery == nil {
			call.Out.Error("ERR '" + call.Spec.FullName + "' is available only in scripts run by a Redis client")
		} else {
			client.ServerQuery(call.Spec, call.Args, &call.Out)
		}
	}
	q.pending = nil
}

// QueryServer appends the reply to a server query. It returns false if the reply is not available, or not yet; the script
// must then be rolled back.
func (c *Context) QueryServer(spec *Spec, args [][]byte, r *Reply) bool {
	q := c.ServerQueries
	if q == nil {
		return false
	}
	key := string(batch.AppendCommand([]byte{r.Proto}, args))
	if reply, asked := q.replies[key]; asked {
		r.Buf = append(r.Buf, reply.Buf...)
		return len(reply.Buf) > 0
	}
	if len(q.replies) == maxServerQueries {
		r.Error("ERR a script can make at most " + strconv.Itoa(maxServerQueries) + " distinct calls to server commands such as INFO: " +
			"combine them into fewer calls")
		return true
	}
	copied := batch.Of([]byte(key[1:]))
	args, _ = copied.Next(nil)
	call := NewCall(spec, args, r.Proto)
	if q.replies == nil {
		q.replies = map[string]*Reply{}
	}
	q.replies[key], q.pending = &call.Out, append(q.pending, call)
	return false
}
