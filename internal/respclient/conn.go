package respclient

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"
)

// dialTimeout bounds connecting, in addition to the caller's context.
const dialTimeout = 2 * time.Second

// Conn is a connection to one server. It is not safe for concurrent use.
type Conn struct {
	conn  net.Conn
	in    *bufio.Reader
	out   []byte
	reply Reply
}

// Dial connects to address (host:port).
func Dial(ctx context.Context, address string) (*Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return NewConn(conn), nil
}

// NewConn wraps an established connection, such as a TLS connection.
func NewConn(conn net.Conn) *Conn {
	return &Conn{conn: conn, in: bufio.NewReaderSize(conn, 64<<10)}
}

// Close closes the connection. Any goroutine may call it; a pending read then fails.
func (c *Conn) Close() error { return c.conn.Close() }

// Do sends one command and returns its reply, which is valid until the next call. For an error reply it also returns a
// ServerError. After any other error the command may or may not have been executed, and the connection must not be
// reused.
func (c *Conn) Do(ctx context.Context, words ...string) (*Reply, error) {
	stop := context.AfterFunc(ctx, func() { _ = c.conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	c.out = AppendCommand(c.out[:0], words...)
	if err := c.Write(c.out); err != nil {
		return nil, c.wrapError(ctx, err)
	}
	if err := c.Read(&c.reply); err != nil {
		return nil, c.wrapError(ctx, err)
	}
	return &c.reply, c.reply.Err()
}

// IsIdle reports whether a TCP connection is open and has no unsolicited data. It does not wait.
func (c *Conn) IsIdle() bool {
	socket, ok := c.conn.(syscall.Conn)
	if !ok || c.in.Buffered() > 0 {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	var peekErr error
	err = raw.Read(func(fd uintptr) bool {
		_, _, peekErr = syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
		return true
	})
	return err == nil && errors.Is(peekErr, syscall.EAGAIN)
}

// DisableOrdering lets the connection's pipelined commands for different partitions run concurrently. It is not an error if the
// server does not know CLIENT NO-ORDER or the user may not run it, because the commands are then only slower.
func (c *Conn) DisableOrdering(ctx context.Context) error {
	_, err := c.Do(ctx, "CLIENT", "NO-ORDER", "ON")
	if _, refused := errors.AsType[ServerError](err); refused {
		return nil
	}
	return err
}

// wrapError adds the server's address to err, and substitutes the context's error if ctx has ended.
func (c *Conn) wrapError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return fmt.Errorf("%s: %w", c.conn.RemoteAddr(), err)
}

// SetDeadline sets the deadline for reads and writes. The zero time means no deadline.
func (c *Conn) SetDeadline(t time.Time) error { return c.conn.SetDeadline(t) }

// Write sends encoded commands (see AppendCommand) in a single write.
func (c *Conn) Write(commands []byte) error {
	_, err := c.conn.Write(commands)
	return err
}

// Read reads the next reply, reusing the memory of into.
func (c *Conn) Read(into *Reply) error { return into.Read(c.in) }

// Stream returns the underlying reader, for data that is not a RESP reply.
func (c *Conn) Stream() *bufio.Reader { return c.in }
