package command

import "strconv"

// A script may call commands that describe the server, such as INFO and PUBSUB NUMSUB. Replicas would answer such
// server queries differently, so they are never executed while a log entry is applied; the script has no effect there
// and replies ErrNeedsServer. The client's node then runs it like a cross-partition script: once, on a locked copy of
// its keys, with only the effects written to the log. The node answers each query between attempts, while it holds no
// locks.

// ErrNeedsServer is the reply of such a script when the client's node cannot run it itself.
const ErrNeedsServer = "ERR Script attempted to call a server command, such as INFO or PUBSUB: " +
	"use the standard port and, inside MULTI, pass the command name to redis.call as a literal"

const maxInquiries = 100

// Inquirer executes a command of Connection scope for a client's script. It may block, and any goroutine may call it.
type Inquirer func(spec *Spec, args [][]byte, r *Reply)

// Inquiries holds the server commands issued by the scripts of one call, and their replies. The zero value is empty.
type Inquiries struct {
	replies map[string]*Reply // by protocol version and arguments
	open    []*Call
}

// AreOpen reports whether any query is still unanswered.
func (q *Inquiries) AreOpen() bool { return q != nil && len(q.open) > 0 }

// Answer executes the pending queries on the client's server.
func (q *Inquiries) Answer(client *Client) {
	for _, call := range q.open {
		if client == nil || client.Inquirer == nil {
			call.Out.Error("ERR '" + call.Spec.FullName + "' is available only in scripts run by a Redis client")
		} else {
			client.Inquirer(call.Spec, call.Args, &call.Out)
		}
	}
	q.open = nil
}

// Inquire appends the reply to a server query. It returns false if the reply is not available, or not yet; the script
// must then be rolled back.
func (c *Context) Inquire(spec *Spec, args [][]byte, r *Reply) bool {
	q := c.inquiries
	if q == nil {
		return false
	}
	key := string(AppendCommand([]byte{r.Proto}, args))
	if reply, asked := q.replies[key]; asked {
		r.Buf = append(r.Buf, reply.Buf...)
		return len(reply.Buf) > 0
	}
	if len(q.replies) == maxInquiries {
		r.Error("ERR a script can make at most " + strconv.Itoa(maxInquiries) + " distinct calls to server commands such as INFO: " +
			"combine them into fewer calls")
		return true
	}
	copied := Batch{rest: []byte(key[1:])}
	args, _ = copied.Next(nil)
	call := NewCall(spec, args, r.Proto)
	if q.replies == nil {
		q.replies = map[string]*Reply{}
	}
	q.replies[key], q.open = &call.Out, append(q.open, call)
	return false
}
