package main

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// consoleProxy forwards browser connections to a node. It sticks to one node until that node fails, because a console
// login is valid on only one node.
type consoleProxy struct {
	target target.Target

	mu      sync.Mutex // also held while picking a node
	address string
	attempt int
}

// serve accepts connections until ctx is done.
func (p *consoleProxy) serve(ctx context.Context, from net.Listener) error {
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
			node, err := p.dial(ctx)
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
func (p *consoleProxy) dial(ctx context.Context) (conn net.Conn, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	dialer := net.Dialer{Timeout: time.Second}
	for range 5 {
		if p.address == "" {
			if p.address, err = httpAddress(ctx, p.target, p.attempt); err != nil {
				return nil, err
			}
			p.attempt++
		}
		if conn, err = dialer.DialContext(ctx, "tcp", p.address); err == nil {
			return conn, nil
		}
		p.address = ""
	}
	return nil, err
}
