package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"
)

// Listen wraps the peer port's listener so that it accepts both TLS and plaintext connections, distinguished by their
// first byte. An http.Server on it sees the difference in Request.TLS. Connections that do not complete the handshake
// within a few seconds are dropped.
func Listen(l net.Listener, config *tls.Config, logger *slog.Logger) net.Listener {
	s := &tlsSniffer{Listener: l, config: config, logger: logger, ready: make(chan accepted)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	go s.run()
	return s
}

// negotiateTimeout bounds the time from accepting a connection to the end of the TLS handshake.
const negotiateTimeout = 5 * time.Second

// recordTypeHandshake is the first byte of a TLS connection. HTTP begins with a letter.
const recordTypeHandshake = 0x16

type tlsSniffer struct {
	net.Listener
	config     *tls.Config
	logger     *slog.Logger
	logLimiter logLimiter
	ready      chan accepted
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
}

type accepted struct {
	conn net.Conn
	err  error
}

// Accept implements net.Listener.
func (s *tlsSniffer) Accept() (net.Conn, error) {
	select {
	case a := <-s.ready:
		return a.conn, a.err
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (s *tlsSniffer) Close() error {
	s.cancel()
	return s.Listener.Close()
}

// run accepts connections and negotiates each on its own goroutine. Accept errors are passed to the server, which
// decides whether to retry.
func (s *tlsSniffer) run() {
	for s.ctx.Err() == nil {
		conn, err := s.Listener.Accept()
		if err != nil {
			s.deliver(accepted{err: err})
			continue
		}
		go s.serveConn(conn)
	}
}

// deliver passes a connection or error to Accept, unless the listener is closed.
func (s *tlsSniffer) deliver(a accepted) {
	select {
	case s.ready <- a:
	case <-s.ctx.Done():
		if a.conn != nil {
			a.conn.Close()
		}
	}
}

func (s *tlsSniffer) serveConn(conn net.Conn) {
	stop := context.AfterFunc(s.ctx, func() { conn.Close() })
	negotiated, err := s.negotiate(conn)
	if !stop() || err != nil {
		conn.Close()
		if due, suppressed := s.logLimiter.allow("handshake"); err != nil && due && s.ctx.Err() == nil && !errors.Is(err, errNoData) {
			s.logger.Warn("rejected a connection on the peer port", "address", conn.RemoteAddr(), "reason", err, "unreported", suppressed)
		}
		return
	}
	s.deliver(accepted{conn: negotiated})
}

// errNoData means that the client sent nothing, as port probes do.
var errNoData = errors.New("the client sent no data")

func (s *tlsSniffer) negotiate(conn net.Conn) (net.Conn, error) {
	if err := conn.SetDeadline(time.Now().Add(negotiateTimeout)); err != nil {
		return nil, err
	}
	first := make([]byte, 1)
	if _, err := conn.Read(first); err != nil {
		return nil, errNoData
	}
	var negotiated net.Conn = &peekedConn{Conn: conn, first: first}
	if first[0] == recordTypeHandshake {
		secure := tls.Server(negotiated, s.config)
		if err := secure.HandshakeContext(s.ctx); err != nil {
			return nil, err
		}
		negotiated = secure
	}
	return negotiated, conn.SetDeadline(time.Time{})
}

// peekedConn is a connection whose first byte has already been read.
type peekedConn struct {
	net.Conn
	first []byte // nil once returned by Read
}

// Read implements net.Conn.
func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.first) > 0 && len(p) > 0 {
		p[0], c.first = c.first[0], nil
		return 1, nil
	}
	return c.Conn.Read(p)
}

// NetConn returns the underlying connection.
func (c *peekedConn) NetConn() net.Conn { return c.Conn }
