package respcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Link is a connection to one server, made when it is needed. One goroutine uses it at a time.
type Link struct {
	// Server is the one, as the cluster names it.
	Server string
	// Reply is the answer that is being taken.
	Reply respclient.Reply

	address string // where it is reached
	login   respclient.Login
	conn    *respclient.Conn
}

// NewLink returns a link to a server at an address.
func NewLink(address string, l respclient.Login) *Link {
	return &Link{Server: address, address: address, login: l}
}

// Link returns a new link to a server that the cluster names.
func (r *Routes) Link(server string) *Link {
	return &Link{Server: server, address: r.reach(server), login: r.options.Login}
}

// Exchange sends so many commands and calls take for each answer, in their order. After an error the
// connection is dropped, and the commands without an answer may have been executed or not.
func (l *Link) Exchange(ctx context.Context, timeout time.Duration, commands []byte, n int, take func()) error {
	err := l.try(ctx, timeout, commands, n, take)
	if err != nil {
		l.Close()
	}
	return err
}

func (l *Link) try(ctx context.Context, timeout time.Duration, commands []byte, n int, take func()) error {
	if l.conn == nil {
		conn, err := respclient.DialAs(ctx, l.address, l.login)
		if err != nil {
			return err
		}
		l.conn = conn
	}
	// The end of the context ends the wait for an answer, too. It may come when the link has dropped
	// the connection already.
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
		take()
	}
	return nil
}

// Close drops the connection; the next exchange makes a new one.
func (l *Link) Close() {
	if l.conn != nil {
		_ = l.conn.Close() // of no more use
		l.conn = nil
	}
}
