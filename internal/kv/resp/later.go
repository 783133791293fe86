package resp

import "github.com/ringkv/ringkv/internal/kv/command"

// answerLater lets the command that a handler is answering have its reply from another
// goroutine, which may wait as a handler may not. r is the handler's. It returns false where that
// is impossible: inside of EXEC, which makes all its replies at once.
func (c *conn) answerLater(r *command.Reply, answer func(r *command.Reply)) bool {
	if c.driver == nil { // see inquire
		answer(r)
		return true
	}
	if c.isPart(r) {
		return false
	}
	c.replace(answer)
	return true
}

// replace has another goroutine make the reply to the command that was answered last.
func (c *conn) replace(answer func(r *command.Reply)) {
	g := &c.group
	own := c.calls[g.size-1]
	// The command's own call is complete when the handler returns. It stays without a reply and
	// is not counted; the next one takes its place.
	later := c.call(g.size, own.Spec, own.Args)
	g.size++
	own.Spec = nil
	if !g.begun {
		c.endCommand(later)
	} else if own.Out.Proto == noReply {
		later.Out.Proto = noReply
	}
	later.OnComplete = func(*command.Call) { c.driver.resume(c) }
	go func() {
		answer(&later.Out)
		later.Finish()
	}()
}
