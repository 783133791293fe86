package resp

import (
	"io"
	"net"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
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
	c := newConn(s, addrOnlyConn{})
	session := &Session{conn: c, wake: wake, needs: needInput}
	c.driver, c.socket, c.inline = session, writerSocket{out}, true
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
	if s.needs == needClose {
		return
	}
	if s.needs != needInput {
		s.needs = s.conn.proceed()
	}
	for s.needs == needInput && len(s.input) > 0 {
		n := copy(s.conn.parser.readBuffer(), s.input)
		s.input = s.input[n:]
		s.needs = s.conn.onRead(n)
	}
	stop := &s.conn.stop
	if s.needs == needInput && stop.isActive && !stop.isFinal {
		*stop = pipelineStop{} // no input can be in transit
		s.needs = s.conn.proceed()
	}
	if s.needs == needClose || s.needs == needInput && s.closed {
		s.needs = needClose
		s.conn.server.removeConn(s.conn)
	}
}

// Close disconnects a client that has timed out. Writes that have been proposed are still executed.
func (s *Session) Close() {
	s.closed = true
	s.conn.client.Disconnect()
	s.conn.abandonAll()
	s.Proceed()
}

// submit implements driver.
func (s *Session) submit(calls []*command.Call) { s.conn.server.options.Backend.Submit(calls) }

// resume implements driver.
func (s *Session) resume(*conn) { s.wake() }

// interrupt implements driver.
func (s *Session) interrupt(*conn) { s.wake() }

// writerSocket adapts an io.Writer to clientSocket.
type writerSocket struct{ io.Writer }

// CloseWrite implements clientSocket.
func (writerSocket) CloseWrite() error { return nil }

// Close implements clientSocket.
func (writerSocket) Close() error { return nil }

// addrOnlyConn is a net.Conn that provides only the addresses that newConn needs.
type addrOnlyConn struct{ net.Conn }

// LocalAddr implements net.Conn.
func (addrOnlyConn) LocalAddr() net.Addr { return &net.TCPAddr{} }

// RemoteAddr implements net.Conn.
func (addrOnlyConn) RemoteAddr() net.Addr { return &net.TCPAddr{} }
