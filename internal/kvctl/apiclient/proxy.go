package apiclient

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// Proxy forwards browser connections to a node until ctx is done. It sticks to one node until that node fails, because a console
// login is valid on only one node.
func Proxy(ctx context.Context, from net.Listener, to target.Target) error {
	nodes := &stickyDialer{target: to}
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
			node, err := nodes.dial(ctx)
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

// stickyDialer connects to one node until that fails.
type stickyDialer struct {
	target target.Target

	mu       sync.Mutex
	address  string // "" means pick one
	attempts int
}

func (s *stickyDialer) dial(ctx context.Context) (conn net.Conn, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	dialer := net.Dialer{Timeout: time.Second}
	for range 5 {
		if s.address == "" {
			if s.address, err = Address(ctx, s.target, s.attempts); err != nil {
				return nil, err
			}
			s.attempts++
		}
		if conn, err = dialer.DialContext(ctx, "tcp", s.address); err == nil {
			return conn, nil
		}
		s.address = ""
	}
	return nil, err
}
