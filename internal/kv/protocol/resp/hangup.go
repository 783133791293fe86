package resp

import "time"

// Two kinds of clients end their input before they have their replies:
//
//   - One has timed out, and may send its commands again on another connection. Those that still wait must not run.
//   - The other never waits, such as nc with a file as its input, or a client after CLIENT REPLY OFF. Its commands must run, as in Redis.
//
// The server tells them apart by how long the client has waited. It cannot be sure, so the second kind also loses a write that waits long.

const (
	// minClientTimeout is how long a client must have waited in vain to be of the first kind.
	minClientTimeout = 50 * time.Millisecond
	// halfCloseGrace is how long a group of commands may wait for a client of the second kind.
	halfCloseGrace = 250 * time.Millisecond
)

// onHangUp records that no input follows what has arrived. silence is how long neither side had sent anything before that.
func (c *conn) onHangUp(silence time.Duration) {
	c.client.Disconnect()
	if silence >= minClientTimeout {
		c.abandonAll()
	}
}

// abandonAll keeps all writes from running that have not been proposed yet, including those that are still unread.
func (c *conn) abandonAll() {
	c.stop.isActive, c.stop.isFinal = true, true
	if c.group.started {
		c.client.Abandon()
	}
}

// limitHalfClosed abandons the current group if its client has hung up and it has waited too long. The driver calls it whenever the
// connection waits for calls.
func (c *conn) limitHalfClosed() {
	if !c.client.IsDisconnected() || c.client.IsAbandoned() {
		return
	}
	left := halfCloseGrace - time.Since(c.groupStart)
	if left > 0 {
		c.wakeAfter(left)
		return
	}
	c.client.Abandon()
}

// abandonAfterClose is limitHalfClosed for a connection that has been closed, and has no driver any more.
func (c *conn) abandonAfterClose() {
	if c.inFlight.Load() > 0 && !c.client.IsAbandoned() {
		time.AfterFunc(halfCloseGrace-time.Since(c.groupStart), c.client.Abandon)
	}
}
