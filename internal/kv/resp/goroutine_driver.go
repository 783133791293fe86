package resp

import (
	"errors"
	"net"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// goroutineDriver runs one connection on a dedicated goroutine. It is used for TLS, and on platforms without event
// loops.
type goroutineDriver struct {
	server  *Server
	socket  net.Conn
	resumed chan struct{} // signaled by resume
}

// newGoroutineDriver attaches a new driver to c. The caller must start run.
func newGoroutineDriver(c *conn, socket net.Conn) *goroutineDriver {
	a := &goroutineDriver{server: c.server, socket: socket, resumed: make(chan struct{}, 1)}
	c.driver, c.socket = a, blockingSocket{socket}
	return a
}

// submit implements driver.
func (d *goroutineDriver) submit(calls []*command.Call) { d.server.options.Backend.Submit(calls) }

// resume implements driver.
func (d *goroutineDriver) resume(*conn) {
	select {
	case d.resumed <- struct{}{}:
	default:
	}
}

// interrupt implements driver.
func (d *goroutineDriver) interrupt(c *conn) {
	d.resume(c)
	_ = d.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
}

// run serves the connection until it ends.
func (d *goroutineDriver) run(c *conn) {
	defer d.socket.Close()
	grace := time.NewTimer(flushGrace)
	defer grace.Stop()
	for next := needInput; next != needClose; {
		switch next {
		case needCalls:
			grace.Reset(flushGrace)
			select {
			case <-d.resumed:
			case <-grace.C:
				if hungUp(d.socket) {
					c.client.Disconnect()
				} else if c.hasBlockingCommand() && len(c.out) == 0 {
					d.waitForResume(c)
				}
			}
			next = c.proceed()
		default: // needInput; writes block, so needWritable never occurs
			c.awaitingInput.Store(true)
			n, err := d.socket.Read(c.parser.readBuffer())
			c.awaitingInput.Store(false)
			switch {
			case n > 0 || err == nil:
				next = c.onRead(n)
			case errors.Is(err, os.ErrDeadlineExceeded) && d.socket.SetReadDeadline(time.Time{}) == nil:
				next = c.proceed() // woken by interrupt
			default:
				return
			}
		}
	}
}

// waitForResume waits for a blocking command, possibly for days. A second goroutine waits for the client to disconnect,
// because thousands of idle goroutines are cheaper than polling thousands of sockets.
func (d *goroutineDriver) waitForResume(c *conn) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if untilHungUp(d.socket) {
			c.client.Disconnect()
		}
	}()
	<-d.resumed
	_ = d.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
	<-ended
	_ = d.socket.SetReadDeadline(time.Time{})
	if d.server.draining.Load() {
		d.interrupt(c)
	}
}

// blockingSocket is a clientSocket whose writes block.
type blockingSocket struct{ net.Conn }

// CloseWrite implements wire.
func (s blockingSocket) CloseWrite() error {
	if half, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}
