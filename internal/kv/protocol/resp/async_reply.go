package resp

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// replyAsync produces the current command's reply on another goroutine, which, unlike a handler, may block. r is the
// handler's reply. It returns false inside EXEC, which builds all of its replies at once; see replyAfterExec.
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

// replaceReply produces the reply to the most recent command on another goroutine. Later commands wait for it.
func (c *conn) replaceReply(answer func(r *command.Reply)) {
	g := &c.group
	own := c.calls[g.size-1]
	// The command's own call completes when the handler returns. It gets no reply and is not counted; a new call
	// replaces it.
	later := c.resetCall(g.size, own.Spec, own.Args)
	g.size++
	own.Spec, g.sealed = nil, true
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

// lateReply is the reply to a command of a transaction that depends on other nodes.
type lateReply struct {
	offset int // position in the EXEC reply
	proto  uint8
	answer func(r *command.Reply)
}

// replyAfterExec is replyAsync inside EXEC. answer runs after all commands of the transaction, so it must have no effects.
func (c *conn) replyAfterExec(r *command.Reply, answer func(r *command.Reply)) {
	c.lateReplies = append(c.lateReplies, lateReply{len(r.Buf), r.Proto, answer})
}

// awaitLateReplies inserts the replies of replyAfterExec into the EXEC reply.
func (c *conn) awaitLateReplies(r *command.Reply) {
	if len(c.lateReplies) == 0 {
		return
	}
	missing, reply := c.lateReplies, bytes.Clone(r.Buf)
	c.lateReplies = nil
	r.Reset()
	c.replaceReply(func(r *command.Reply) {
		from := 0
		for _, m := range missing {
			part := command.Reply{Proto: m.proto}
			m.answer(&part)
			r.Buf = append(append(r.Buf, reply[from:m.offset]...), part.Buf...)
			from = m.offset
		}
		r.Buf = append(r.Buf, reply[from:]...)
	})
}
