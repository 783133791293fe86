package resp

import (
	"io"
	"net"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// Session is a connection without a socket or a goroutine, driven by its owner. It lets the simulation send pipelines
// deterministically through the code that serves real clients. That holds for data commands, transactions and scripts;
// some server commands start goroutines. A Session is not safe for concurrent use.
type Session struct {
	conn   *conn
	wake   func()
	input  []byte // not parsed yet
	needs  need
	closed bool
}

// NewSession opens a session on the plain port. Replies are written to out, which must not return short writes. wake is
// called when the backend has completed calls; the owner must then call Proceed, but not from within wake.
func (s *Server) NewSession(out io.Writer, wake func()) *Session {
	c := newConn(s, noSocket{})
	session := &Session{conn: c, wake: wake, needs: needInput}
	c.driver, c.wire, c.inline = session, writerWire{out}, true
	s.running.Add(1)
	return session
}

// Send passes client input to the session and serves as much of it as possible.
func (s *Session) Send(input []byte) {
	s.input = append(s.input, input...)
	s.Proceed()
}

// Proceed serves commands until it would block. It may be called at any time.
func (s *Session) Proceed() {
	if s.needs == needEnd {
		return
	}
	if s.needs != needInput {
		s.needs = s.conn.proceed()
	}
	for s.needs == needInput && len(s.input) > 0 {
		n := copy(s.conn.parser.room(), s.input)
		s.input = s.input[n:]
		s.needs = s.conn.heard(n)
	}
	if s.needs == needEnd || s.needs == needInput && s.closed {
		s.needs = needEnd
		s.conn.server.left(s.conn)
	}
}

// Close disconnects the client. Commands that it has sent may still be executed.
func (s *Session) Close() {
	s.closed = true
	s.conn.client.Leave()
	s.Proceed()
}

// submit implements driver.
func (s *Session) submit(calls []*command.Call) { s.conn.server.options.Backend.Submit(calls) }

// resume implements driver.
func (s *Session) resume(*conn) { s.wake() }

// stir implements driver.
func (s *Session) stir(*conn) { s.wake() }

// writerSocket adapts an io.Writer to clientSocket.
type writerWire struct{ io.Writer }

// CloseWrite implements wire.
func (writerWire) CloseWrite() error { return nil }

// Close implements wire.
func (writerWire) Close() error { return nil }

// addrOnlyConn is a net.Conn that provides only the addresses that newConn needs.
type noSocket struct{ net.Conn }

// LocalAddr implements net.Conn.
func (noSocket) LocalAddr() net.Addr { return &net.TCPAddr{} }

// RemoteAddr implements net.Conn.
func (noSocket) RemoteAddr() net.Addr { return &net.TCPAddr{} }
