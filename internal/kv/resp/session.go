package resp

import (
	"io"
	"net"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// Session is a connection that its owner drives, without a socket or a goroutine. It lets the simulation send pipelines
// through the code that real clients use, repeatably. That holds for data commands, transactions and scripts; some
// server commands start goroutines. One goroutine uses a session at a time.
type Session struct {
	conn   *conn
	wake   func()
	input  []byte // not parsed yet
	needs  need
	closed bool
}

// NewSession opens a session on the plain port. Replies are written to out, which must take them whole. wake is called
// when the backend has completed calls: the owner must then call Proceed, but not from within wake.
func (s *Server) NewSession(out io.Writer, wake func()) *Session {
	c := newConn(s, noSocket{})
	session := &Session{conn: c, wake: wake, needs: needInput}
	c.driver, c.wire, c.inline = session, writerWire{out}, true
	s.running.Add(1)
	return session
}

// Send gives the session bytes from its client, and serves them as far as possible.
func (s *Session) Send(input []byte) {
	s.input = append(s.input, input...)
	s.Proceed()
}

// Proceed serves what can be served now. It may be called at any time.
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

// Close is the client hanging up. Commands that it has sent may still be executed.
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

// writerWire is a wire that has nothing to close.
type writerWire struct{ io.Writer }

// CloseWrite implements wire.
func (writerWire) CloseWrite() error { return nil }

// Close implements wire.
func (writerWire) Close() error { return nil }

// noSocket has only the addresses that newConn asks for.
type noSocket struct{ net.Conn }

// LocalAddr implements net.Conn.
func (noSocket) LocalAddr() net.Addr { return &net.TCPAddr{} }

// RemoteAddr implements net.Conn.
func (noSocket) RemoteAddr() net.Addr { return &net.TCPAddr{} }
