package resp

import (
	"bytes"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A client is blocked while a blocking command, such as BLPOP, waits for data. The command forms a group of its own: as
// in Redis, earlier commands are answered first, and later ones are not parsed until it finishes.

// Reasons for unblocking a client early.
const (
	asTimeout uint32 = iota
	asError
	asForbidden // the user has lost permission for the command
)

// submitBlocking submits a command that may block.
func (c *conn) beginWait(spec *command.Spec, args [][]byte) {
	c.unblocked.Store(asTimeout)
	w := &awaited{spec: spec, args: make([][]byte, len(args)), over: make(chan struct{})}
	for i, a := range args {
		w.args[i] = bytes.Clone(a)
	}
	c.awaited.Store(w)
	c.submitStep(spec, args, step{spec: spec, done: c.waited, forbidden: func() bool { return c.mayNot(spec, args) }})
}

// blockingCommand is a client's pending blocking command. Any goroutine may read it.
type awaited struct {
	spec *command.Spec
	args [][]byte
	over chan struct{} // closed once the command has finished and been counted
}

// countBlockingKeys returns the number of keys that clients are blocked on, and how many of those unblock a client when
// deleted.
func awaitedKeys(clients []*conn) (all, always int) {
	seen := map[string]bool{}
	for _, c := range clients {
		w := c.awaited.Load()
		if w == nil || !c.client.IsBlocked() {
			continue
		}
		for _, k := range w.spec.KeyArgs(w.args) {
			key := string(w.args[k.Index])
			seen[key] = seen[key] || w.spec.Awaits == store.Stream // deleting a stream unblocks its readers
		}
	}
	for _, hears := range seen {
		if hears {
			always++
		}
	}
	return len(seen), always
}

// finishBlocking finalizes the reply to a blocking command.
func (c *conn) waited(r *command.Reply) {
	w := c.awaited.Swap(nil)
	c.group.awaited = w
	c.began = time.Now() // time spent blocked does not count as latency
	c.groupBegan = c.began
	switch {
	case !r.IsNull():
	case c.unblocked.Load() == asForbidden && c.knowUsers() && c.mayNot(w.spec, w.args):
		r.Buf = append(r.Buf[:0], c.refusal.Buf...)
	case c.unblocked.Load() == asError:
		r.Reset()
		r.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	case c.server.draining.Load():
		r.Reset() // the client would mistake a null reply for a timeout, which it may not have set
		c.closing = true
	}
}

// unblockIfForbidden unblocks the client if its user may no longer execute the blocking command. Any goroutine may call
// it.
func (c *conn) endForbidden() {
	w, user := c.awaited.Load(), c.userNow()
	if w == nil || user == nil || user.Check(command.Asked(w.spec, w.args)) == nil {
		return
	}
	c.unblocked.Store(asForbidden)
	c.client.Unblock()
}

// hasBlockingCommand reports whether the current group is a blocking command.
func (c *conn) waits() bool {
	return c.group.step.spec != nil && c.group.step.spec.Flags&command.Blocking != 0
}

// maxUnblockWait bounds how long CLIENT UNBLOCK waits for the target's command to block, and then again for it to
// finish.
const unblockTime = 100 * time.Millisecond

// CLIENT UNBLOCK client-id [TIMEOUT | ERROR]
func clientUnblock(c *conn, args [][]byte, r *command.Reply) {
	how := asTimeout
	switch {
	case len(args) == 3 || len(args) == 4 && is(args[3], "TIMEOUT"):
	case len(args) == 4 && is(args[3], "ERROR"):
		how = asError
	default:
		r.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		return
	}
	id, ok := intArg(args[2], command.ErrNotInteger, r)
	if !ok {
		return
	}
	c.server.mu.Lock()
	o := c.server.conns[uint64(id)]
	c.server.mu.Unlock()
	if o == nil {
		r.Int(0)
		return
	}
	w := o.awaited.Load()
	c.group.alone = true
	if w == nil || !c.answerLater(r, func(r *command.Reply) { r.Int(o.unblock(how, w)) }) {
		r.Int(o.unblock(how, nil))
	}
}

// unblock unblocks the client and returns 1, or returns 0 if it is not blocked. If w is not nil, it also waits for w to
// finish.
func (c *conn) unblock(how uint32, w *awaited) int64 {
	if w != nil && !c.begins(w) || w == nil && !c.client.IsBlocked() {
		return 0
	}
	c.unblocked.Store(how)
	c.client.Unblock()
	if w != nil {
		select {
		case <-w.over:
		case <-time.After(unblockTime):
		}
	}
	return 1
}

// waitUntilBlocked waits briefly for w to block and reports whether it did. A command is visible to other clients as
// soon as it is submitted, but it blocks only after the leader has checked its keys.
func (c *conn) begins(w *awaited) bool {
	for end := time.Now().Add(unblockTime); !c.client.IsBlocked() && time.Now().Before(end); {
		select {
		case <-w.over:
			return false
		case <-time.After(time.Millisecond):
		}
	}
	return c.client.IsBlocked()
}
