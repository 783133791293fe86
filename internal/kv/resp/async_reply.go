package resp

import "github.com/ringkv/ringkv/internal/kv/command"

// replyAsync produces the current command's reply on another goroutine, which, unlike a handler, may block. r is the
// handler's reply. It returns false inside EXEC, which builds all of its replies at once.
func (c *conn) replyAsync(r *command.Reply, answer func(r *command.Reply)) bool {
	if c.driver == nil { // see executeForScript
		answer(r)
		return true
	}
	if c.isInExec(r) {
		return false
	}
	c.replaceReply(answer)
	return true
}

// replaceReply produces the reply to the most recent command on another goroutine.
func (c *conn) replaceReply(answer func(r *command.Reply)) {
	g := &c.group
	own := c.calls[g.size-1]
	// The command's own call completes when the handler returns. It gets no reply and is not counted; a new call
	// replaces it.
	later := c.resetCall(g.size, own.Spec, own.Args)
	g.size++
	own.Spec = nil
	if !g.started {
		c.applyReplyMode(later)
	} else if own.Out.Proto == noReply {
		later.Out.Proto = noReply
	}
	later.OnComplete = func(*command.Call) { c.driver.resume(c) }
	go func() {
		answer(&later.Out)
		later.Finish()
	}()
}
