package respcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Link is a lazily established connection to one server. It is not safe for concurrent use.
type Link struct {
	// Server is the address that the cluster advertises.
	Server string
	// Reply is the reply being processed.
	Reply respclient.Reply
	// Unordered says that commands for different keys may take effect in any order. The cluster port assumes that anyway.
	Unordered bool

	address string // the address to dial
	login   respclient.Login
	conn    *respclient.Conn
}

// NewLink returns a link to a server at an address.
func NewLink(address string, l respclient.Login) *Link {
	return &Link{Server: address, address: address, login: l}
}

// Link returns a new link to a server, given its advertised address.
func (r *Routes) Link(server string) *Link {
	return &Link{Server: server, address: r.DialAddress(server), login: r.options.Login}
}

// Exchange sends n encoded commands and calls onReply for each reply, in order. After an error the connection is
// closed, and unanswered commands may or may not have been executed.
func (l *Link) Exchange(ctx context.Context, timeout time.Duration, commands []byte, n int, onReply func()) error {
	err := l.try(ctx, timeout, commands, n, onReply)
	if err != nil {
		l.Close()
	}
	return err
}

func (l *Link) try(ctx context.Context, timeout time.Duration, commands []byte, n int, onReply func()) error {
	if l.conn == nil {
		conn, err := respclient.DialAs(ctx, l.address, l.login)
		if err != nil {
			return err
		}
		l.conn = conn
		if l.Unordered {
			limited, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			if err := conn.DisableOrdering(limited); err != nil {
				return err
			}
		}
	}
	// Stop waiting for replies when ctx is done. The callback may run after the link has dropped the connection, so it
	// captures conn.
	conn := l.conn
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if err := l.conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := l.conn.Write(commands); err != nil {
		return err
	}
	for range n {
		if err := l.conn.Read(&l.Reply); err != nil {
			return fmt.Errorf("%s: %w", l.address, err)
		}
		onReply()
	}
	return nil
}

// Close closes the connection. The next Exchange reconnects.
func (l *Link) Close() {
	if l.conn != nil {
		_ = l.conn.Close() // the connection is being discarded
		l.conn = nil
	}
}
