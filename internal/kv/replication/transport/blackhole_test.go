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

func (d *blackholeDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.mu.Lock()
	d.attempts++
	err := d.dialing
	d.mu.Unlock()
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	cut := &blackholeConn{Conn: conn, cutter: d}
	d.conns[cut] = true
	return cut, nil
}

// setDrop enables or disables dropping in each direction, for current and future connections.
func (d *blackholeDialer) setDrop(sending, receiving bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropSend, d.dropReceive = sending, receiving
}

// refuseDials makes dialing fail with err, or work again with nil.
func (d *blackholeDialer) refuseDials(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dialing = err
}

// closeAll breaks all connections.
func (d *blackholeDialer) closeAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for conn := range d.conns {
		conn.Close()
		delete(d.conns, conn)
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
