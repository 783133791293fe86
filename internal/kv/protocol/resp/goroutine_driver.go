package resp

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// goroutineDriver runs one connection on a dedicated goroutine. It is used for TLS, and on platforms without event
// loops.
type goroutineDriver struct {
	server       *Server
	socket       net.Conn
	resumed      chan struct{} // signaled by resume
	readingAhead atomic.Bool   // resume must interrupt a read
	inputEnded   bool          // reading ahead has reached the end of the input
	hasHungUp    bool
	grace        *time.Timer
}

// newGoroutineDriver attaches a new driver to c. The caller must start run.
func newGoroutineDriver(c *conn, socket net.Conn) *goroutineDriver {
	d := &goroutineDriver{server: c.server, socket: socket, resumed: make(chan struct{}, 1), grace: time.NewTimer(flushGrace)}
	c.driver, c.socket = d, newAsyncSocket(socket, func() { d.resume(c) })
	return d
}

// submit implements driver.
func (d *goroutineDriver) submit(calls []*command.Call) { d.server.options.Backend.Submit(calls) }

// resume implements driver.
func (d *goroutineDriver) resume(*conn) {
	select {
	case d.resumed <- struct{}{}:
	default:
	}
	if d.readingAhead.Load() {
		d.interruptRead()
	}
}

// interrupt implements driver.
func (d *goroutineDriver) interrupt(c *conn) {
	d.resume(c)
	d.interruptRead()
}

func (d *goroutineDriver) interruptRead() {
	_ = d.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
}

// wasInterrupted reports whether a read failed because of interruptRead. If so, it allows further reads.
func (d *goroutineDriver) wasInterrupted(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) && d.socket.SetReadDeadline(time.Time{}) == nil
}

// run serves the connection until it ends.
func (d *goroutineDriver) run(c *conn) {
	defer c.close()
	for next := needInput; next != needClose; {
		switch {
		case next != needInput:
			next = d.wait(c, next)
		case c.hasInputAhead():
			next = c.serveInputAhead()
		default:
			next = d.read(c)
		}
	}
}

// read waits for input and serves it.
func (d *goroutineDriver) read(c *conn) need {
	c.awaitingInput.Store(true)
	n, err := d.socket.Read(c.parser.readBuffer())
	c.awaitingInput.Store(false)
	// If this process was stopped, the client may have given up on the input long ago.
	if n > 0 && time.Since(c.readAt) >= minPipeTimeout && hungUp(d.socket) {
		d.hangUp(c, silenceOf(d.socket))
	}
	switch {
	case n > 0 || err == nil:
		return c.onRead(n)
	case d.wasInterrupted(err):
		return c.proceed()
	}
	return c.onInputEnd()
}

// wait waits for calls or for the socket to become writable. Completed replies are flushed after flushGrace.
func (d *goroutineDriver) wait(c *conn, next need) need {
	if flushed := next == needWritable || len(c.out) == 0; flushed && !d.inputEnded {
		if buf := c.readAheadBuffer(); buf != nil {
			return c.onReadAhead(d.readAhead(c, buf))
		}
	}
	d.grace.Reset(flushGrace)
	select {
	case <-d.resumed:
	case <-d.grace.C:
		if hungUp(d.socket) {
			d.hangUp(c, time.Since(c.groupStart))
		}
		if next == needCalls {
			c.limitGrace()
		}
	}
	return c.proceed()
}

// readAhead waits for input or for resume. If the client is blocked, that may take days.
func (d *goroutineDriver) readAhead(c *conn, buf []byte) int {
	d.readingAhead.Store(true)
	defer d.readingAhead.Store(false)
	select {
	case <-d.resumed:
		return 0
	default:
	}
	n, err := d.socket.Read(buf)
	if err != nil && !d.wasInterrupted(err) {
		d.inputEnded = true
		d.hangUp(c, time.Since(c.groupStart))
	}
	return n
}

// hangUp calls onHangUp once. While the connection is being served, the driver measures the silence itself: TLS may end with a message of
// its own, which the kernel counts as data.
func (d *goroutineDriver) hangUp(c *conn, silence time.Duration) {
	if !d.hasHungUp {
		d.hasHungUp = true
		c.onHangUp(silence)
	}
}
