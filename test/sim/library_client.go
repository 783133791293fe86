package sim

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/respclient"
)

// libraryClient behaves like a Redis library with its default options. It keeps a connection to one node. When a request times out,
// it hangs up, and reports that so that the caller can send the request again.
type libraryClient struct {
	w      *world
	random *rand.Rand
	conn   *libraryConn // nil until the next request
}

// libraryConn is the client's end of a session.
type libraryConn struct {
	p       *process
	session *resp.Session
	input   []byte
	// onReply is nil while no reply is expected, and after the client has hung up.
	onReply  func(*respclient.Reply)
	isClosed bool
}

// exchangeResult is how a request has ended.
type exchangeResult struct {
	node    *process           // nil if the client could not connect
	replies []respclient.Reply // fewer than the commands, if it has hung up
}

// do sends commands as a pipeline, and calls done when all replies have arrived or the timeout has passed.
func (c *libraryClient) do(commands [][]string, timeout time.Duration, done func(exchangeResult)) {
	w := c.w
	if c.conn == nil || c.conn.p.dead {
		p := w.machines[c.random.IntN(len(w.machines))].process
		if p == nil || p.node == nil || p.dead {
			w.after(10*time.Millisecond, nil, func() { done(exchangeResult{}) })
			return
		}
		c.conn = &libraryConn{p: p}
	}
	conn := c.conn
	result := exchangeResult{node: conn.p}
	conn.onReply = func(r *respclient.Reply) {
		result.replies = append(result.replies, *r)
		if len(result.replies) == len(commands) {
			conn.onReply = nil
			w.after(0, nil, func() { done(result) })
		}
	}
	var request []byte
	for _, args := range commands {
		request = respclient.AppendCommand(request, args...)
	}
	w.after(0, conn.p, func() { conn.send(request) })
	w.after(timeout, nil, func() {
		if len(result.replies) < len(commands) {
			c.hangUp()
			done(result)
		}
	})
}

func (c *libraryClient) hangUp() {
	conn := c.conn
	c.conn, conn.onReply, conn.isClosed = nil, nil, true
	c.w.after(0, conn.p, conn.closeSession)
}

// send must run as the server's process.
func (c *libraryConn) send(request []byte) {
	if c.session == nil {
		c.session = c.p.redisServer().NewSession(c, func() { c.proceedIn(20 * time.Microsecond) })
	}
	c.session.Send(request)
	c.proceedIn(5 * time.Millisecond)
}

func (c *libraryConn) proceedIn(d time.Duration) { c.p.w.after(d, c.p, c.session.Proceed) }

// closeSession must run as the server's process.
func (c *libraryConn) closeSession() {
	if c.session == nil { // a process that was stopped resumes its events in any order
		c.p.w.after(time.Millisecond, c.p, c.closeSession)
		return
	}
	c.session.Close()
}

// Write receives replies from the server, of which the last can be incomplete.
func (c *libraryConn) Write(replies []byte) (int, error) {
	if c.isClosed || c.p.dead || c.p.m.fs.Stopped() {
		return len(replies), nil
	}
	c.p.w.addToTrace(uint64(c.p.w.now), uint64(len(replies)))
	c.input = append(c.input, replies...)
	for len(c.input) > 0 {
		unread := bytes.NewReader(c.input)
		in := bufio.NewReader(unread)
		var reply respclient.Reply
		if reply.Read(in) != nil {
			break
		}
		if c.onReply == nil {
			c.p.w.fail("%s sent an unsolicited reply: %q", c.p.m.name, c.input)
			break
		}
		c.input = c.input[len(c.input)-unread.Len()-in.Buffered():]
		c.onReply(&reply)
	}
	return len(replies), nil
}
