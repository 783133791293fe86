package command

import "strconv"

// A script may call commands that describe a server, such as INFO and PUBSUB NUMSUB. Replicas would answer them differently,
// so they are never executed while a log entry is applied. There the script does nothing and replies ErrNeedsServer. The
// client's node then runs it as it runs a cross-partition script: once, on a locked copy of its keys, with only the effects
// going into the log. The node answers each inquiry between two attempts, when it holds no locks.

// ErrNeedsServer is the reply of such a script where the client's node cannot take it over.
const ErrNeedsServer = "ERR Script attempted to call a server command, such as INFO or PUBSUB: " +
	"use the standard port and, inside MULTI, pass the command name to redis.call as a literal"

const maxInquiries = 100

// Inquirer executes a command of Connection scope for a client's script. It may block, and any goroutine may call it.
type Inquirer func(spec *Spec, args [][]byte, r *Reply)

// Inquiries are the server commands that the scripts of one call have asked for, with their replies. The zero value is empty.
type Inquiries struct {
	replies map[string]*Reply // by protocol version and arguments
	open    []*Call
}

// AreOpen reports whether an inquiry has no reply yet.
func (q *Inquiries) AreOpen() bool { return q != nil && len(q.open) > 0 }

// Answer has the client's server answer the open inquiries.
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

// Inquire adds the reply to a command that describes the server. If that is not known here, or not yet, it returns false:
// the script must then undo what it did.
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
