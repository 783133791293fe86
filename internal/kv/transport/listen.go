package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"
)

// Listen makes a listener of the peer port take connections with TLS and without: the first
// byte tells them apart. An http.Server on it finds out about TLS from Request.TLS. Whoever
// does not get through the handshake within a few seconds is not heard of.
func Listen(l net.Listener, config *tls.Config, logger *slog.Logger) net.Listener {
	s := &sorter{Listener: l, config: config, logger: logger, sorted: make(chan accepted)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	go s.run()
	return s
}

// greetingTimeout bounds the time from connecting to the end of the handshake.
const greetingTimeout = 5 * time.Second

// recordTypeHandshake is the first byte of TLS. HTTP begins with a letter.
const recordTypeHandshake = 0x16

type sorter struct {
	net.Listener
	config     *tls.Config
	logger     *slog.Logger
	complaints complaints
	sorted     chan accepted
	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
}

type accepted struct {
	conn net.Conn
	err  error
}

// Accept implements net.Listener.
func (s *sorter) Accept() (net.Conn, error) {
	select {
	case a := <-s.sorted:
		return a.conn, a.err
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (s *sorter) Close() error {
	s.cancel()
	return s.Listener.Close()
}

// run accepts connections, each of which greets on a goroutine of its own. Errors are the
// server's: it knows which ones pass.
func (s *sorter) run() {
	for s.ctx.Err() == nil {
		conn, err := s.Listener.Accept()
		if err != nil {
			s.hand(accepted{err: err})
			continue
		}
		go s.sort(conn)
	}
}

// hand gives the server a connection or an error, if it still wants one.
func (s *sorter) hand(a accepted) {
	select {
	case s.sorted <- a:
	case <-s.ctx.Done():
		if a.conn != nil {
			a.conn.Close()
		}
	}
}

func (s *sorter) sort(conn net.Conn) {
	stop := context.AfterFunc(s.ctx, func() { conn.Close() })
	greeted, err := s.greet(conn)
	if !stop() || err != nil {
		conn.Close()
		if due, held := s.complaints.due("handshake"); err != nil && due && s.ctx.Err() == nil && !errors.Is(err, errSilent) {
			s.logger.Warn("rejected a connection on the peer port", "address", conn.RemoteAddr(), "reason", err, "unreported", held)
		}
		return
	}
	s.hand(accepted{conn: greeted})
}

// errSilent: nothing was said. Probes of a port do that.
var errSilent = errors.New("the client sent no data")

func (s *sorter) greet(conn net.Conn) (net.Conn, error) {
	if err := conn.SetDeadline(time.Now().Add(greetingTimeout)); err != nil {
		return nil, err
	}
	first := make([]byte, 1)
	if _, err := conn.Read(first); err != nil {
		return nil, errSilent
	}
	var greeted net.Conn = &begun{Conn: conn, first: first}
	if first[0] == recordTypeHandshake {
		secure := tls.Server(greeted, s.config)
		if err := secure.HandshakeContext(s.ctx); err != nil {
			return nil, err
		}
		greeted = secure
	}
	return greeted, conn.SetDeadline(time.Time{})
}

// begun is a connection of which the first byte was read.
type begun struct {
	net.Conn
	first []byte // not given to a reader yet
}

// Read implements net.Conn.
func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) > 0 && len(p) > 0 {
		p[0], b.first = b.first[0], nil
		return 1, nil
	}
	return b.Conn.Read(p)
}

// NetConn returns the connection below.
func (b *begun) NetConn() net.Conn { return b.Conn }
