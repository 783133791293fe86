package sim

import (
	"bufio"
	"bytes"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// pipeline is a connection of the Redis protocol that sends its commands at once, and waits for the last reply.
type pipeline struct {
	p    *process
	left int                     // replies
	done func(*respclient.Reply) // nil once it has been called
}

// sendPipeline calls done with the reply to the last command, or with nil after the timeout.
func (p *process) sendPipeline(commands [][]string, timeout time.Duration, done func(*respclient.Reply)) {
	c := &pipeline{p: p, left: len(commands), done: done}
	var encoded []byte
	for _, words := range commands {
		encoded = respclient.AppendCommand(encoded, words...)
	}
	p.w.after(0, p, func() {
		var proceed func()
		session := p.redisServer().NewSession(c, func() { p.w.after(20*time.Microsecond, p, proceed) })
		proceed = session.Proceed
		session.Send(encoded)
		p.w.after(timeout, p, session.Close)
	})
	p.w.after(timeout, nil, func() { c.end(nil) })
}

// Write receives replies from the server.
func (c *pipeline) Write(replies []byte) (int, error) {
	in := bufio.NewReaderSize(bytes.NewReader(replies), len(replies))
	for reply := new(respclient.Reply); !c.p.dead && !c.p.m.fs.Stopped() && c.left > 0 && reply.Read(in) == nil; {
		if c.left--; c.left == 0 {
			c.p.w.after(0, nil, func() { c.end(reply) })
		}
	}
	return len(replies), nil
}

func (c *pipeline) end(reply *respclient.Reply) {
	if done := c.done; done != nil {
		c.done = nil
		done(reply)
	}
}
