package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// blackholeDialer creates connections that can silently discard data in either direction, like a network that drops
// packets.
type blackholeDialer struct {
	mu          sync.Mutex
	dropSend    bool // drop data from the dialer
	dropReceive bool // drop data to the dialer
	dialing     error
	conns       map[*blackholeConn]bool
	attempts    int
}

func newBlackholeDialer() *blackholeDialer { return &blackholeDialer{conns: map[*blackholeConn]bool{}} }

func (c *blackholeDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.mu.Lock()
	c.attempts++
	err := c.dialing
	c.mu.Unlock()
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	cut := &blackholeConn{Conn: conn, cutter: c}
	c.conns[cut] = true
	return cut, nil
}

// setDrop enables or disables dropping in each direction, for current and future connections.
func (c *blackholeDialer) setDrop(sending, receiving bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropSend, c.dropReceive = sending, receiving
}

// refuseDials makes dialing fail with err, or work again with nil.
func (c *blackholeDialer) refuseDials(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dialing = err
}

// closeAll breaks all connections.
func (c *blackholeDialer) closeAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.conns {
		conn.Close()
		delete(c.conns, conn)
	}
}

// blackholeConn is a connection from a blackholeDialer. Once a direction has lost bytes it stays dead, since TCP never
// delivers data after a gap.
type blackholeConn struct {
	net.Conn
	cutter      *blackholeDialer
	deadSending atomic.Bool
	deadGetting atomic.Bool
}

func (c *blackholeConn) Write(b []byte) (int, error) {
	c.cutter.mu.Lock()
	cut := c.cutter.dropSend
	c.cutter.mu.Unlock()
	if cut {
		c.deadSending.Store(true)
	}
	if c.deadSending.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// Read discards incoming data while its direction is dropped, until the read deadline expires or this side closes.
func (c *blackholeConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		c.cutter.mu.Lock()
		cut := c.cutter.dropReceive
		c.cutter.mu.Unlock()
		if cut {
			c.deadGetting.Store(true)
		}
		switch {
		case !c.deadGetting.Load() || errors.Is(err, net.ErrClosed) || err != nil && isTimeout(err):
			return n, err
		case err != nil:
			time.Sleep(time.Millisecond) // the FIN is dropped too, so wait for the deadline
		}
	}
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}
