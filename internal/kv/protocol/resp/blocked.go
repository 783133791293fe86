package resp

import (
	"bytes"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A client is blocked while a blocking command, such as BLPOP, waits for data. The command forms a group of its own: as
// in Redis, earlier commands are answered first, and later ones are not parsed until it finishes. They are dropped if the
// connection ends first.

// Reasons for unblocking a client early.
const (
	unblockTimeout uint32 = iota
	unblockError
	unblockForbidden // the user has lost permission for the command
)

// submitBlocking submits a command that may block.
func (c *conn) submitBlocking(spec *command.Spec, args [][]byte) {
	c.unblockReason.Store(unblockTimeout)
	w := &blockingCommand{spec: spec, args: make([][]byte, len(args)), done: make(chan struct{})}
	for i, a := range args {
		w.args[i] = bytes.Clone(a)
	}
	c.blocking.Store(w)
	c.submitStep(spec, args, step{spec: spec, done: c.finishBlocking, forbidden: func() bool { return c.denies(spec, args) }})
}

// blockingCommand is a client's pending blocking command. Any goroutine may read it.
type blockingCommand struct {
	spec *command.Spec
	args [][]byte
	done chan struct{} // closed once the command has finished and been counted
}

// countBlockingKeys returns the number of keys that clients are blocked on, and how many of those unblock a client when
// deleted.
func countBlockingKeys(clients []*conn) (all, onNoKey int) {
	seen := map[string]bool{}
	for _, c := range clients {
		w := c.blocking.Load()
		if w == nil || !c.client.IsBlocked() {
			continue
		}
		for _, k := range w.spec.KeyArgs(w.args) {
			key := string(w.args[k.Index])
			seen[key] = seen[key] || w.spec.Awaits == store.Stream // deleting a stream unblocks its readers
		}
	}
	for _, wakesOnDelete := range seen {
		if wakesOnDelete {
			onNoKey++
		}
	}
	return len(seen), onNoKey
}

// finishBlocking finalizes the reply to a blocking command.
func (c *conn) finishBlocking(r *command.Reply) {
	w := c.blocking.Swap(nil)
	c.group.finishedBlocking = w
	c.readAt = time.Now() // time spent blocked does not count as latency
	c.groupStart = c.readAt
	switch {
	case c.client.IsDisconnected() && (r.IsNull() || command.IsTimeout(r.Buf)):
		r.Reset() // the command never finished, so the ones behind it must not run
		c.closing = true
	case !r.IsNull():
	case c.unblockReason.Load() == unblockForbidden && c.refreshUser() && c.denies(w.spec, w.args):
		r.Buf = append(r.Buf[:0], c.rejection.Buf...)
	case c.unblockReason.Load() == unblockError:
		r.Reset()
		r.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	case c.server.draining.Load():
		r.Reset() // the client would mistake a null reply for a timeout, which it may not have set
		c.closing = true
	}
}

// unblockIfForbidden unblocks the client if its user may no longer execute the blocking command. Any goroutine may call
// it.
func (c *conn) unblockIfForbidden() {
	w, user := c.blocking.Load(), c.currentUser()
	if w == nil || user == nil || checkPermissions(user, 0, w.spec, w.args) == nil {
		return
	}
	c.unblockReason.Store(unblockForbidden)
	c.client.Unblock()
}

// hasBlockingCommand reports whether the current group is a blocking command.
func (c *conn) hasBlockingCommand() bool {
	spec := c.group.lastStep().spec
	return spec != nil && spec.Flags&command.Blocking != 0
}

// maxUnblockWait bounds how long CLIENT UNBLOCK waits for the target's command to block, and then again for it to
// finish.
const maxUnblockWait = 100 * time.Millisecond

// CLIENT UNBLOCK client-id [TIMEOUT | ERROR]
func clientUnblock(c *conn, args [][]byte, r *command.Reply) {
	reason := unblockTimeout
	switch {
	case len(args) == 3 || len(args) == 4 && is(args[3], "TIMEOUT"):
	case len(args) == 4 && is(args[3], "ERROR"):
		reason = unblockError
	default:
		r.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		return
	}
	id, ok := intArg(args[2], command.ErrNotInteger, r)
	if !ok {
		return
	}
	o := c.server.openConn(uint64(id))
	if o == nil {
		r.Int(0)
		return
	}
	w := o.blocking.Load()
	c.group.sealed = true
	if w == nil || !c.replyAsync(r, func(r *command.Reply) { r.Int(o.unblock(reason, w)) }) {
		r.Int(o.unblock(reason, nil))
	}
}

// unblock unblocks the client and returns 1, or returns 0 if it is not blocked. If w is not nil, it also waits for w to
// finish.
func (c *conn) unblock(reason uint32, w *blockingCommand) int64 {
	if w != nil && !c.waitUntilBlocked(w) || w == nil && !c.client.IsBlocked() {
		return 0
	}
	c.unblockReason.Store(reason)
	c.client.Unblock()
	if w != nil {
		select {
		case <-w.done:
		case <-time.After(maxUnblockWait):
		}
	}
	return 1
}

// waitUntilBlocked waits briefly for w to block and reports whether it did. A command is visible to other clients as
// soon as it is submitted, but it blocks only after the leader has checked its keys.
func (c *conn) waitUntilBlocked(w *blockingCommand) bool {
	for end := time.Now().Add(maxUnblockWait); !c.client.IsBlocked() && time.Now().Before(end); {
		select {
		case <-w.done:
			return false
		case <-time.After(time.Millisecond):
		}
	}
	return c.client.IsBlocked()
}
