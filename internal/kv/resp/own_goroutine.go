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
type ownGoroutine struct {
	server *Server
	socket net.Conn
	news   chan struct{} // signaled by resume
}

// newGoroutineDriver attaches a new driver to c. The caller must start run.
func newOwnGoroutine(c *conn, socket net.Conn) *ownGoroutine {
	a := &ownGoroutine{server: c.server, socket: socket, news: make(chan struct{}, 1)}
	c.driver, c.wire = a, socketWire{socket}
	return a
}

// submit implements driver.
func (a *ownGoroutine) submit(calls []*command.Call) { a.server.options.Backend.Submit(calls) }

// resume implements driver.
func (a *ownGoroutine) resume(*conn) {
	select {
	case a.news <- struct{}{}:
	default:
	}
}

// stir implements driver.
func (a *ownGoroutine) stir(c *conn) {
	a.resume(c)
	_ = a.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
}

// run serves the connection until it ends.
func (a *ownGoroutine) run(c *conn) {
	defer a.socket.Close()
	grace := time.NewTimer(flushGrace)
	defer grace.Stop()
	for next := needInput; next != needEnd; {
		switch next {
		case needCalls:
			grace.Reset(flushGrace)
			select {
			case <-a.news:
			case <-grace.C:
				if hungUp(a.socket) {
					c.client.Leave()
				} else if c.waits() && len(c.out) == 0 {
					a.awaitNews(c)
				}
			}
			next = c.proceed()
		default: // needInput; writes block, so needWritable never occurs
			c.waiting.Store(true)
			n, err := a.socket.Read(c.parser.room())
			c.waiting.Store(false)
			switch {
			case n > 0 || err == nil:
				next = c.heard(n)
			case errors.Is(err, os.ErrDeadlineExceeded) && a.socket.SetReadDeadline(time.Time{}) == nil:
				next = c.proceed() // woken by interrupt
			default:
				return
			}
		}
	}
}

// waitForResume waits for a blocking command, possibly for days. A second goroutine waits for the client to disconnect,
// because thousands of idle goroutines are cheaper than polling thousands of sockets.
func (a *ownGoroutine) awaitNews(c *conn) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if untilHungUp(a.socket) {
			c.client.Leave()
		}
	}()
	<-a.news
	_ = a.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
	<-ended
	_ = a.socket.SetReadDeadline(time.Time{})
	if a.server.draining.Load() {
		a.stir(c)
	}
}

// blockingSocket is a clientSocket whose writes block.
type socketWire struct{ net.Conn }

// CloseWrite implements wire.
func (w socketWire) CloseWrite() error {
	if half, ok := w.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}
