package resp

import "time"

// Two kinds of clients end their input before they have their replies:
//
//   - One has timed out, and may send its commands again on another connection. Those that still wait must not run.
//   - The other never waits, such as nc with a file as its input, or a client after CLIENT REPLY OFF. Its commands must run, as in Redis.
//
// The server tells them apart by how long the connection was silent before it ended:
//
//	what is unanswered            timed out after   otherwise
//	one command or transaction    minLoneTimeout    it runs, unless it waits in a queue for loneGrace
//	a pipeline                    minPipeTimeout    it runs
//	commands with replies off     never             they run
//
// A pipeline gets more time, because it can be silent while its own commands execute.
const (
	minLoneTimeout = 50 * time.Millisecond
	minPipeTimeout = 500 * time.Millisecond
	loneGrace      = 250 * time.Millisecond
)

// hangUp is what a connection knows about the end of its input.
type hangUp struct {
	// isPending is set until a group shows which kind of client has hung up. The input may still be unread at that time.
	isPending bool
	silence   time.Duration
	hasGrace  bool // the current group has until loneGrace
}

// onHangUp records that no input follows what has arrived. silence is how long neither side had sent anything before that.
func (c *conn) onHangUp(silence time.Duration) {
	c.client.Disconnect()
	c.hangUp = hangUp{isPending: true, silence: silence}
	if c.group.started && len(c.group.remote) > 0 {
		c.judgeHangUp()
	}
}

// judgeHangUp decides whether the client has timed out. The group must have calls for the backend.
func (c *conn) judgeHangUp() {
	h, calls := &c.hangUp, c.group.remote
	h.isPending = false
	switch {
	case calls[len(calls)-1].Out.Proto == noReply:
	case h.silence >= minPipeTimeout, h.silence >= minLoneTimeout && c.isLoneCall():
		c.abandonAll()
	default:
		h.hasGrace = c.isLoneCall()
	}
}

// abandonAll keeps all writes from running that have not been proposed yet, including those that are still unread.
func (c *conn) abandonAll() {
	c.stop.isActive, c.stop.isFinal = true, true
	if c.group.started {
		c.client.Abandon()
	}
}

// limitGrace withdraws a lone write that has waited too long after its client hung up. The driver calls it whenever the connection waits
// for calls.
func (c *conn) limitGrace() {
	if !c.hangUp.hasGrace {
		return
	}
	left := loneGrace - time.Since(c.groupStart)
	if left > 0 {
		c.wakeAfter(left)
		return
	}
	c.hangUp.hasGrace = false
	c.client.AbandonQueued()
}

// limitGraceAfterClose is limitGrace for a connection that has been closed, and has no driver any more.
func (c *conn) limitGraceAfterClose() {
	if c.hangUp.hasGrace {
		time.AfterFunc(loneGrace-time.Since(c.groupStart), c.client.AbandonQueued)
	}
}
