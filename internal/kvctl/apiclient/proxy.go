package apiclient

import (
	"context"
	"io"
	"net"
	"time"
)

// Proxy forwards browser connections to a node until ctx is done. It sticks to one node until that node fails, because a console
// login is valid on only one node.
func (c *Client) Proxy(ctx context.Context, from net.Listener) error {
	defer context.AfterFunc(ctx, func() { _ = from.Close() })()
	for {
		browser, err := from.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		go func() {
			defer browser.Close()
			node, err := c.dial(ctx)
			if err != nil {
				return // the browser reports the failed connection
			}
			defer node.Close()
			defer context.AfterFunc(ctx, func() { _ = node.Close() })()
			go func() {
				_, _ = io.Copy(node, browser) // when either side closes, close both
				_ = node.Close()
			}()
			_, _ = io.Copy(browser, node)
		}()
	}
}

// dial connects to the current node, failing over to another if necessary.
func (c *Client) dial(ctx context.Context) (conn net.Conn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	dialer := net.Dialer{Timeout: time.Second}
	for range 5 {
		if err := c.pickNodeLocked(ctx); err != nil {
			return nil, err
		}
		if conn, err = dialer.DialContext(ctx, "tcp", c.address); err == nil {
			return conn, nil
		}
		c.address = ""
	}
	return nil, err
}
